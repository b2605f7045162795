{{- /*
Secrets with random values. An upgrade reads the values back, and `helm uninstall` keeps them, as it keeps the volumes.
`helm template` can't read them back and would replace them at each sync, so there a hook creates the missing ones.
*/}}
{{- $keys := dict }}
{{- if not .Values.peerSecret.existingSecret }}
{{- $_ := set $keys "-peer" "secret" }}
{{- end }}
{{- if and .Values.auth.enabled (not .Values.auth.existingSecret) }}
{{- $_ := set $keys "-root" "password" }}
{{- end }}
{{- $forHook := list }}
{{- range $suffix, $key := $keys }}
{{- $name := print (include "kontiki.name" $) $suffix }}
{{- $live := include "kontiki.lookup" (list $ "v1" "Secret" $name) | fromJson }}
{{- if or $live (not $.Values.hooks.createSecrets) (include "kontiki.canLookUp" $) }}
---
apiVersion: v1
kind: Secret
metadata:
  {{- include "kontiki.metadata" (list $ $suffix) | nindent 2 }}
  annotations:
    {{- include "kontiki.keep" $ | nindent 4 }}
type: Opaque
data:
  {{ $key }}: {{ dig "data" $key (randAlphaNum 48 | b64enc) $live | quote }}
{{- else }}
{{- $forHook = append $forHook (print $name "/" $key) }}
{{- end }}
{{- end }}
{{- if $forHook }}
{{- include "kontiki.scriptHook" (dict
  "root" .
  "task" "secrets"
  "events" "pre-install,pre-upgrade"
  "weight" -20
  "retries" 2
  "args" $forHook
  "rules" (list (dict "apiGroups" (list "") "resources" (list "secrets") "verbs" (list "create")))
) }}
{{- end }}
