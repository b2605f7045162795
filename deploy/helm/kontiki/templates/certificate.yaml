{{- if and .Values.tls.enabled .Values.tls.certManager.issuerRef }}
{{- $name := include "kontiki.name" . }}
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  {{- include "kontiki.metadata" (list . "") | nindent 2 }}
spec:
  secretName: {{ include "kontiki.tlsSecret" . }}
  duration: {{ .Values.tls.certManager.duration }}
  issuerRef:
    {{- toYaml .Values.tls.certManager.issuerRef | nindent 4 }}
  usages: [digital signature, key encipherment, server auth, client auth]
  dnsNames:
    - {{ $name }}
    - {{ $name }}.{{ .Release.Namespace }}
    - {{ $name }}.{{ .Release.Namespace }}.svc
    - {{ $name }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
    - "*.{{ include "kontiki.domain" . }}"
    # For `kubectl port-forward`.
    - localhost
    {{- range .Values.tls.certManager.extraDnsNames }}
    - {{ . | quote }}
    {{- end }}
{{- end }}
