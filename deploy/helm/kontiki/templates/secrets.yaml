{{- /*
A Secret with a random value. An upgrade reads the value back, and `helm uninstall` keeps it, as it keeps the volumes.
Takes (list $ SUFFIX KEY).
*/}}
{{- define "kontiki.generatedSecret" }}
{{- $ := index . 0 }}
{{- $key := index . 2 }}
{{- $live := lookup "v1" "Secret" $.Release.Namespace (print (include "kontiki.name" $) (index . 1)) }}
---
apiVersion: v1
kind: Secret
metadata:
  {{- include "kontiki.metadata" (list $ (index . 1)) | nindent 2 }}
  annotations:
    {{- include "kontiki.keep" $ | nindent 4 }}
type: Opaque
data:
  {{ $key }}: {{ dig "data" $key (randAlphaNum 48 | b64enc) $live | quote }}
{{- end }}

{{- if not .Values.peerSecret.existingSecret }}
{{- include "kontiki.generatedSecret" (list . "-peer" "secret") }}
{{- end }}
{{- if and .Values.auth.enabled (not .Values.auth.existingSecret) }}
{{- include "kontiki.generatedSecret" (list . "-root" "password") }}
{{- end }}
