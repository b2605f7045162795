{{- if .Values.networkPolicy.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "kontiki.metadata" (list . "") | nindent 2 }}
spec:
  podSelector:
    {{- include "kontiki.memberSelector" . | nindent 4 }}
  policyTypes: [Ingress]
  ingress:
    - ports:
        - port: 2380
      from:
        - podSelector:
            {{- include "kontiki.memberSelector" . | nindent 12 }}
    - ports:
        - port: 2379
      from:
        # The members, the hooks and `helm test`.
        - podSelector:
            matchLabels:
              {{- include "kontiki.releaseLabels" . | nindent 14 }}
        {{- if .Values.networkPolicy.allowSameNamespace }}
        - podSelector: {}
        {{- end }}
        {{- with .Values.networkPolicy.clients }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    {{- /* A rule with an empty `from` would admit everybody. */}}
    {{- if and .Values.metrics.podMonitor.enabled .Values.networkPolicy.scrapers }}
    - ports:
        - port: 2381
      from:
        {{- toYaml .Values.networkPolicy.scrapers | nindent 8 }}
    {{- end }}
{{- end }}
