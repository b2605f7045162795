{{- if .Values.podDisruptionBudget.enabled }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "kontiki.metadata" (list . "") | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    {{- include "kontiki.memberSelector" . | nindent 4 }}
{{- end }}
