{{- /*
Restarts one member with --recover-from. A change of the pod template could not do that, because a rolling update does
not go on while no pod is ready.
*/}}
{{- $live := include "kontiki.live" . | fromJson }}
{{- $from := .Values.recovery.from }}
{{- if and $from (ne $from ($live.recoveryFrom | default "")) }}
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "kontiki.hookMetadata" (list . "-recovery" "pre-upgrade" 9) | nindent 2 }}
data:
  from: {{ $from | quote }}
{{- $pod := dict "apiGroups" (list "") "resources" (list "pods") "resourceNames" (list (splitList ":" $from | first)) "verbs" (list "get" "delete") }}
{{- $members := include "kontiki.members" . | splitList "," }}
{{- $others := dict "apiGroups" (list "") "resources" (list "pods") "resourceNames" $members "verbs" (list "get") }}
{{- $setting := dict "apiGroups" (list "") "resources" (list "configmaps") "resourceNames" (list (print (include "kontiki.name" .) "-recovery")) "verbs" (list "delete") }}
{{- include "kontiki.scriptHook" (dict
  "root" .
  "task" "recover"
  "events" "pre-upgrade"
  "weight" 10
  "retries" 0
  "args" (concat (list $from (print (include "kontiki.name" .) "-recovery")) $members)
  "rules" (list $pod $others $setting)
) }}
{{- end }}
