{{- /* Runs before the other hooks, so that a refusal leaves the release as it is. */}}
{{- $name := include "kontiki.name" . }}
{{- $image := (include "kontiki.container" . | fromYaml).image }}
{{- $settings := dict "name" $name "replicas" (int .Values.replicas) "template" (include "kontiki.template" . | sha256sum) "image" $image "restoreId" .Values.restore.id }}
{{- $rules := list
  (dict "apiGroups" (list "apps") "resources" (list "statefulsets") "resourceNames" (list $name) "verbs" (list "get" "patch"))
  (dict "apiGroups" (list "") "resources" (list "pods") "resourceNames" (include "kontiki.possiblePods" . | fromJsonArray) "verbs" (list "get" "delete")) }}
{{- if not .Values.peerSecret.existingSecret }}
{{- $_ := set $settings "secret" (include "kontiki.peerSecret" .) }}
{{- $rules = append $rules (dict "apiGroups" (list "") "resources" (list "secrets") "resourceNames" (list $settings.secret) "verbs" (list "get")) }}
{{- end }}
{{- include "kontiki.scriptHook" (dict
  "root" .
  "task" "prepare"
  "scripts" (list "rollout" "statefulset" "pods")
  "events" "pre-upgrade,pre-rollback"
  "weight" -30
  "retries" 0
  "args" (list (toJson $settings))
  "rules" $rules
) }}
