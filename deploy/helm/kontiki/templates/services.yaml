apiVersion: v1
kind: Service
metadata:
  {{- include "kontiki.metadata" (list . "") | nindent 2 }}
  {{- with .Values.service.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  selector:
    {{- include "kontiki.memberLabels" . | nindent 4 }}
  ports:
    - name: client
      port: {{ int .Values.service.port }}
      targetPort: client
---
apiVersion: v1
kind: Service
metadata:
  {{- include "kontiki.metadata" (list . "-peers") | nindent 2 }}
spec:
  clusterIP: None
  # Members must connect to each other before they can become ready.
  publishNotReadyAddresses: true
  selector:
    {{- include "kontiki.memberLabels" . | nindent 4 }}
  ports:
    - name: client
      port: 2379
    - name: peer
      port: 2380
