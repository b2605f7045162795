{{- /* Refuses values that contradict each other or the running cluster. values.schema.json checks each value alone. */}}
{{- $live := include "kontiki.live" . | fromJson }}
{{- $restored := include "kontiki.restored" . | fromJson }}
{{- $name := include "kontiki.name" . }}
{{- if not (regexMatch "^[a-z]([-a-z0-9]*[a-z0-9])?$" $name) }}
{{- fail (printf "%s can't be the name of a Service, which begins with a letter and has no dot. Set fullnameOverride" $name) }}
{{- end }}
{{- /* .Release is the only object that the subcharts of a release share. */}}
{{- $owner := print "kontiki/" $name }}
{{- if ne (get .Release $owner | default .Template.BasePath) .Template.BasePath }}
{{- fail (printf "%s and %s both name their cluster %s. Give each its own fullnameOverride. If one of them is installed already, it must keep the name %s, which its volumes have" (dir .Template.BasePath) (get .Release $owner | dir) $name $name) }}
{{- end }}
{{- $_ := set .Release $owner .Template.BasePath }}
{{- with .Values }}
{{- if and .tls.enabled (eq (empty .tls.existingSecret) (empty .tls.certManager.issuerRef)) }}
{{- fail "tls.enabled needs either tls.existingSecret or tls.certManager.issuerRef" }}
{{- end }}
{{- if and .tls.requireClientCertificate (not .tls.enabled) }}
{{- fail "tls.requireClientCertificate needs tls.enabled" }}
{{- end }}
{{- if and .ui.actions (not .ui.enabled) }}
{{- fail "ui.actions needs ui.enabled" }}
{{- end }}
{{- if and .metrics.prometheusRule.enabled (not .metrics.podMonitor.enabled) }}
{{- fail "metrics.prometheusRule.enabled needs metrics.podMonitor.enabled, because the rules select its job" }}
{{- end }}
{{- if and .backup.timeZone (regexMatch "^[0-9.a-z]+$" .backup.schedule) }}
{{- fail "backup.timeZone needs a cron expression in backup.schedule" }}
{{- end }}
{{- if ne (empty .restore.id) (empty .restore.file) }}
{{- fail "restore.id and restore.file go together" }}
{{- end }}
{{- if and .restore.id (not .backup.enabled) }}
{{- fail "a restore needs backup.enabled, because restore.file is in the backup volume" }}
{{- end }}
{{- if and .restore.id $.Release.IsInstall (not .backup.existingClaim) }}
{{- fail "a restore at an install needs backup.existingClaim: the volume that holds restore.file" }}
{{- end }}
{{- if and $live.restoreId (not .restore.id) }}
{{- fail (printf "this cluster was restored with restore.id=%s. Keep that value: without it the members would return to their data from before the restore" $live.restoreId) }}
{{- end }}
{{- if and $restored.id (not .restore.id) }}
{{- fail (printf "the volumes of this release were restored. Set restore.id=%s and restore.file=%s: without them the members would return to their data from before the restore. If you have deleted the volumes, delete the ConfigMap %s-restored too" $restored.id $restored.file $name) }}
{{- end }}
{{- /* A restore creates the StatefulSet again. */}}
{{- if and $live (eq $live.restoreId .restore.id) }}
{{- if and (ne (int $live.replicas) (int .replicas)) (not (and .autoMembers $live.autoMembers)) }}
{{- fail "a change of replicas needs autoMembers on the running members. Turn it on in an upgrade of its own, after `kontiki upgrade --finish`" }}
{{- end }}
{{- if and $live.volumes (ne $live.volumes (include "kontiki.volumes" $)) }}
{{- fail (printf "Kubernetes can't change the volumes of a StatefulSet, so persistence must keep %s. To enlarge the volumes, edit their claims" $live.volumes) }}
{{- end }}
{{- end }}
{{- if and .recovery.from (ne .recovery.from ($live.recoveryFrom | default "")) }}
{{- if not (has (splitList ":" .recovery.from | first) (include "kontiki.members" $ | splitList ",")) }}
{{- fail (printf "recovery.from must begin with one of %s" (include "kontiki.members" $)) }}
{{- end }}
{{- end }}
{{- end }}
