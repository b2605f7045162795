{{- /* Checks the backup and stops all members. They then start in new directories, and restore it. */}}
{{- $name := include "kontiki.name" . }}
{{- $live := include "kontiki.live" . | fromJson }}
{{- if and .Values.restore.id (ne .Values.restore.id ($live.restoreId | default "")) }}
{{- $pods := include "kontiki.possiblePods" . | fromJsonArray }}
{{- $verbs := list "get" "delete" }}
{{- include "kontiki.scriptHook" (dict
  "root" .
  "task" "restore"
  "events" "pre-install,pre-upgrade"
  "weight" 20
  "retries" 0
  "args" (concat (list $name .Values.restore.id ((include "kontiki.restored" . | fromJson).id | default .Values.restore.id) (print "/backups/" .Values.restore.file | replace "$" "$$") (include "kontiki.backupDir" .)) $pods)
  "rules" (list
    (dict "apiGroups" (list "apps") "resources" (list "statefulsets") "resourceNames" (list $name) "verbs" $verbs)
    (dict "apiGroups" (list "") "resources" (list "pods") "resourceNames" $pods "verbs" $verbs))
  "mounts" (list (dict "name" "backups" "mountPath" "/backups") | toYaml)
  "volumes" (list (dict "name" "backups" "persistentVolumeClaim" (dict "claimName" (include "kontiki.backupClaim" .))) | toYaml)
) }}
{{- end }}
