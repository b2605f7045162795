{{- /*
Removes members before their pods go, so that a scale-down keeps the majority, and admits them again after an aborted
one. A rollback runs the hooks that were rendered for its target, so each revision has this hook.
*/}}
{{- if .Values.autoMembers }}
{{- $name := include "kontiki.name" . }}
{{- $live := include "kontiki.live" . | fromJson }}
{{- $isRecovering := and .Values.recovery.from $live (ne $live.recoveryFrom .Values.recovery.from) }}
{{- include "kontiki.scriptHook" (dict
  "root" .
  "task" "scale-down"
  "events" (ternary "pre-rollback" "pre-upgrade,pre-rollback" (not (empty $isRecovering)))
  "weight" 30
  "retries" 2
  "args" (list $name (include "kontiki.members" .) .Values.restore.id)
  "rules" (list (dict "apiGroups" (list "apps") "resources" (list "statefulsets") "resourceNames" (list $name) "verbs" (list "get")))
  "env" (include "kontiki.clientEnv" (list . (include "kontiki.endpoints" .) true))
  "mounts" (include "kontiki.tlsMount" .)
  "volumes" (include "kontiki.tlsVolume" (list . true))
) }}
{{- end }}
