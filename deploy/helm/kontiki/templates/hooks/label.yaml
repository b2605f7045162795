{{- /* Pods of the chart 0.4 lack a label that a subchart's Services select. They get it before the Services change. */}}
{{- if include "kontiki.isSubchart" . }}
{{- $pods := include "kontiki.possiblePods" . | fromJsonArray }}
{{- include "kontiki.scriptHook" (dict
  "root" .
  "task" "label"
  "events" "pre-upgrade,pre-rollback"
  "weight" 40
  "retries" 2
  "args" (prepend $pods (include "kontiki.name" .))
  "rules" (list (dict "apiGroups" (list "") "resources" (list "pods") "resourceNames" $pods "verbs" (list "patch")))
) }}
{{- end }}
