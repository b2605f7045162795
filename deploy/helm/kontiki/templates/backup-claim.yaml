{{- if and .Values.backup.enabled (not .Values.backup.existingClaim) }}
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  {{- include "kontiki.metadata" (list . "-backups") | nindent 2 }}
  annotations:
    {{- include "kontiki.keep" . | nindent 4 }}
spec:
  accessModes: {{ toJson .Values.backup.accessModes }}
  {{- with .Values.backup.storageClass }}
  storageClassName: {{ . | quote }}
  {{- end }}
  resources:
    requests:
      storage: {{ include "kontiki.backupSize" . | quote }}
{{- end }}
