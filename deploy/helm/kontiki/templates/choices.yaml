{{- /*
Keeps `auto` from changing a running release: clients would be locked out, or pods would wait for a volume or a node.
This is no hook, because `kubectl apply` runs hooks beside the change that they should prevent.
*/}}
{{- $live := include "kontiki.live" . | fromJson }}
{{- $canLookUp := include "kontiki.canLookUp" . }}
{{- $given := dict "auth.enabled" .Values.auth.enabled "backup.enabled" .Values.backup.enabled "spread.nodes" .Values.spread.nodes }}
{{- $safe := list }}
{{- $running := list }}
{{- range $key, $value := dict "auth.enabled" "true" "backup.enabled" "true" "spread.nodes" "AtLeastThree" }}
{{- $now := get $live $key | toString }}
{{- if and (eq (get $given $key | toString) "auto") (or (not $canLookUp) (and $live (ne $now $value))) }}
{{- $safe = append $safe (print $key "=" $value) }}
{{- $running = append $running (print $key "=" $now) }}
{{- end }}
{{- end }}
{{- if and $safe $live }}
{{- fail (printf "this upgrade would change authentication, backups or placement, so choose their values. To keep the release as it is, set %s. The safer values are %s (docs/reference/helm.md)" (join "," $running) (join "," $safe)) }}
{{- else if $safe }}
{{- fail (printf "`helm template` can't read the running release, so choose the values for authentication, backups and placement. For a new release, set %s. To keep a running release as it is, set the values that it has (docs/reference/helm.md)" (join "," $safe)) }}
{{- end }}
{{- with .Values.backup }}
{{- if and (eq (toString .enabled) "auto") (not (or .storageClass .existingClaim)) }}
{{- fail "backups need a volume that all members mount. Set backup.storageClass to a class with ReadWriteMany, or backup.existingClaim. If the default class has that mode, set backup.enabled=true. For a trial without backups, set backup.enabled=false" }}
{{- end }}
{{- end }}
