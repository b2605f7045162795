{{- /* Outlives an uninstall, as the volumes do, so that the next install knows which directory has the current data. */}}
{{- with .Values.restore.id }}
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "kontiki.metadata" (list $ "-restored") | nindent 2 }}
  annotations:
    {{- include "kontiki.keep" $ | nindent 4 }}
data:
  id: {{ . | quote }}
  file: {{ $.Values.restore.file | quote }}
{{- end }}
