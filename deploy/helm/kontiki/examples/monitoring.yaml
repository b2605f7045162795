# Scraping and alert rules for the Prometheus Operator, and the read-only web console.
metrics:
  podMonitor:
    enabled: true
    labels: { release: prometheus }
  prometheusRule:
    enabled: true
    labels: { release: prometheus }
networkPolicy:
  scrapers:
    - namespaceSelector:
        matchLabels: { kubernetes.io/metadata.name: monitoring }
ui:
  enabled: true
