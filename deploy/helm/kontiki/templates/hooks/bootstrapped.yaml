{{- /* Records that the cluster has started. Members read the record at each start, so no template needs `lookup`. */}}
{{- if .Values.bootstrapOnce }}
{{- $name := include "kontiki.name" . }}
{{- $marker := print $name "-has-data" }}
{{- include "kontiki.scriptHook" (dict
  "root" .
  "task" "bootstrapped"
  "events" "post-install,post-upgrade"
  "weight" -10
  "retries" 2
  "args" (list $name $marker)
  "rules" (list
    (dict "apiGroups" (list "apps") "resources" (list "statefulsets") "resourceNames" (list $name) "verbs" (list "get"))
    (dict "apiGroups" (list "") "resources" (list "configmaps") "resourceNames" (list $marker) "verbs" (list "get"))
    (dict "apiGroups" (list "") "resources" (list "configmaps") "verbs" (list "create")))
) }}
{{- end }}
