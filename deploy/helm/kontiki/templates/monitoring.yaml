{{- $job := printf "%s/%s" .Release.Namespace (include "kontiki.name" .) }}
{{- with .Values.metrics.podMonitor }}
{{- if .enabled }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ include "kontiki.name" $ }}
  namespace: {{ $.Release.Namespace | quote }}
  labels:
    {{- merge (dict) .labels (include "kontiki.labels" $ | fromYaml) | toYaml | nindent 4 }}
spec:
  selector:
    {{- include "kontiki.memberSelector" $ | nindent 4 }}
  podMetricsEndpoints:
    - port: metrics
      interval: {{ .interval }}
      relabelings:
        - action: replace
          targetLabel: job
          replacement: {{ $job | quote }}
        # A member keeps its name when its address changes.
        - action: replace
          sourceLabels: [__meta_kubernetes_pod_name]
          targetLabel: instance
        # The alert rules sum over the members, so `instance` must be the only label in which they differ.
        - action: labeldrop
          regex: pod
{{- end }}
{{- end }}
{{- with .Values.metrics.prometheusRule }}
{{- if .enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "kontiki.name" $ }}
  namespace: {{ $.Release.Namespace | quote }}
  labels:
    {{- merge (dict) .labels (include "kontiki.labels" $ | fromYaml) | toYaml | nindent 4 }}
spec:
  {{- $.Files.Get "files/alerts.yml" | replace `job=~".*etcd.*"` (printf "job=%q" $job) | fromYaml | toYaml | nindent 2 }}
{{- end }}
{{- end }}
