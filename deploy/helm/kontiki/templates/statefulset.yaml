{{- $name := include "kontiki.name" . }}
{{- $template := include "kontiki.template" . }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "kontiki.metadata" (list . "") | nindent 2 }}
  annotations:
    kontiki/template: {{ sha256sum $template | quote }}
    kontiki/volumes: {{ include "kontiki.volumes" . | quote }}
    kontiki/restore-id: {{ .Values.restore.id | quote }}
    kontiki/recovery-from: {{ .Values.recovery.from | quote }}
spec:
  serviceName: {{ $name }}-peers
  replicas: {{ int .Values.replicas }}
  # The initial members wait for each other. An update still replaces one pod at a time.
  podManagementPolicy: Parallel
  updateStrategy:
    type: RollingUpdate
    rollingUpdate:
      partition: 0
  persistentVolumeClaimRetentionPolicy:
    whenDeleted: {{ .Values.persistence.whenDeleted }}
    whenScaled: {{ .Values.persistence.whenScaled }}
  selector:
    matchLabels:
      {{- include "kontiki.selector" . | nindent 6 }}
  template:
    {{- $template }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
        {{- with .Values.persistence.annotations }}
        annotations:
          {{- toYaml . | nindent 10 }}
        {{- end }}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ . | quote }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.persistence.size | quote }}
