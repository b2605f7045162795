{{/* The volumes carry this name. It ignores a subchart's alias, or existing releases would lose theirs. */}}
{{- define "kontiki.name" -}}
{{- $name := ternary .Release.Name (printf "%s-kontiki" .Release.Name) (contains "kontiki" .Release.Name) -}}
{{- .Values.fullnameOverride | default $name | trunc 48 | trimSuffix "-" -}}
{{- end -}}

{{/* The DNS domain of the members' names. */}}
{{- define "kontiki.domain" -}}
{{- include "kontiki.name" . }}-peers.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end -}}

{{- define "kontiki.scheme" -}}
{{- ternary "https" "http" .Values.tls.enabled -}}
{{- end -}}

{{/* The members' names, separated by commas. */}}
{{- define "kontiki.members" -}}
{{- range $i := until (int .Values.replicas) }}{{ if $i }},{{ end }}{{ include "kontiki.name" $ }}-{{ $i }}{{ end -}}
{{- end -}}

{{- define "kontiki.initialCluster" -}}
{{- range $i, $member := splitList "," (include "kontiki.members" .) -}}
{{ if $i }},{{ end }}{{ $member }}=http://{{ $member }}.{{ include "kontiki.domain" $ }}:2380
{{- end -}}
{{- end -}}

{{- define "kontiki.endpoints" -}}
{{- range $i, $member := splitList "," (include "kontiki.members" .) -}}
{{ if $i }},{{ end }}{{ include "kontiki.scheme" $ }}://{{ $member }}.{{ include "kontiki.domain" $ }}:2379
{{- end -}}
{{- end -}}

{{- define "kontiki.releaseLabels" -}}
app.kubernetes.io/name: kontiki
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{/*
The StatefulSet's selector, which is immutable. All clusters of a release share it. That does not confuse their
StatefulSets, which also go by the pods' names and owners. Other objects use kontiki.memberLabels.
*/}}
{{- define "kontiki.selector" -}}
{{ include "kontiki.releaseLabels" . }}
app.kubernetes.io/component: server
{{- end -}}

{{/* Not empty in a subchart, whose release may have other clusters. */}}
{{- define "kontiki.isSubchart" -}}
{{- if contains "/charts/" .Template.BasePath }}true{{ end -}}
{{- end -}}

{{/* The names of the pods at the largest size, as JSON. */}}
{{- define "kontiki.possiblePods" -}}
{{- $pods := list -}}
{{- range until 9 }}{{ $pods = append $pods (printf "%s-%d" (include "kontiki.name" $) .) }}{{ end -}}
{{- toJson $pods -}}
{{- end -}}

{{/* The members' labels, by which other objects select them. */}}
{{- define "kontiki.memberLabels" -}}
{{ include "kontiki.selector" . }}
{{- if include "kontiki.isSubchart" . }}
kontiki/cluster: {{ include "kontiki.name" . | quote }}
{{- end }}
{{- end -}}

{{- define "kontiki.memberSelector" -}}
matchLabels:
  {{- include "kontiki.memberLabels" . | nindent 2 }}
{{- end -}}

{{- define "kontiki.labels" -}}
{{ include "kontiki.releaseLabels" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" }}
{{- end -}}

{{/* The metadata of an object. Takes (list $ SUFFIX). */}}
{{- define "kontiki.metadata" -}}
{{- $ := index . 0 -}}
name: {{ include "kontiki.name" $ }}{{ index . 1 }}
namespace: {{ $.Release.Namespace | quote }}
labels:
  {{- include "kontiki.labels" $ | nindent 2 }}
{{- end -}}

{{- define "kontiki.peerSecret" -}}
{{- .Values.peerSecret.existingSecret | default (printf "%s-peer" (include "kontiki.name" .)) -}}
{{- end -}}

{{- define "kontiki.rootSecret" -}}
{{- .Values.auth.existingSecret | default (printf "%s-root" (include "kontiki.name" .)) -}}
{{- end -}}

{{- define "kontiki.tlsSecret" -}}
{{- .Values.tls.existingSecret | default (printf "%s-tls" (include "kontiki.name" .)) -}}
{{- end -}}

{{- define "kontiki.backupClaim" -}}
{{- .Values.backup.existingClaim | default (printf "%s-backups" (include "kontiki.name" .)) -}}
{{- end -}}

{{/* Each restore has directories of its own, so the data and the backups from before it stay untouched. */}}
{{- define "kontiki.dataDir" -}}
/data/{{ with .Values.restore.id }}restore-{{ . }}{{ else }}kontiki{{ end }}
{{- end -}}

{{- define "kontiki.backupDir" -}}
/backups{{ with .Values.restore.id }}/restore-{{ . }}{{ end }}
{{- end -}}

{{/* An object of the namespace as JSON, or {}. Takes (list $ API_VERSION KIND NAME). */}}
{{- define "kontiki.lookup" -}}
{{- lookup (index . 1) (index . 2) (index . 0).Release.Namespace (index . 3) | toJson -}}
{{- end -}}

{{/* Empty under `helm template`. Kubernetes answers with a list even if it has no items, and Helm itself lists Secrets. */}}
{{- define "kontiki.canLookUp" -}}
{{- if ne (include "kontiki.lookup" (list . "v1" "Secret" "")) "{}" }}true{{ end -}}
{{- end -}}

{{/* The space for the kept backups of a full database and the one being written, plus a fifth. */}}
{{- define "kontiki.backupSpace" -}}
{{- divf (mul (add1 .Values.backup.keep) .Values.quotaBytes 6) 5 1073741824 | ceil | int64 }}Gi
{{- end -}}

{{/* A claim can't always grow, so it keeps its size. Under `helm template` one may exist with the size below. */}}
{{- define "kontiki.backupSize" -}}
{{- $claim := include "kontiki.lookup" (list . "v1" "PersistentVolumeClaim" (include "kontiki.backupClaim" .)) | fromJson -}}
{{- if .Values.backup.size }}{{ .Values.backup.size }}
{{- else if $claim }}{{ $claim.spec.resources.requests.storage }}
{{- else if include "kontiki.canLookUp" . }}{{ include "kontiki.backupSpace" . }}
{{- else }}10Gi
{{- end -}}
{{- end -}}

{{/* The running StatefulSet's settings as JSON. It is {} at an install, and under `helm template`. */}}
{{- define "kontiki.live" -}}
{{- with include "kontiki.lookup" (list . "apps/v1" "StatefulSet" (include "kontiki.name" .)) | fromJson -}}
{{- $annotations := .metadata.annotations | default dict -}}
{{- $volumes := list -}}
{{- range .spec.template.spec.volumes }}{{ $volumes = append $volumes .name }}{{ end -}}
{{- $spread := dict -}}
{{- range .spec.template.spec.topologySpreadConstraints }}{{ $_ := set $spread .topologyKey (ternary "AtLeastThree" .whenUnsatisfiable (hasKey . "minDomains")) }}{{ end -}}
{{- dict
  "auth.enabled" (has "kontiki-root-password" $volumes)
  "backup.enabled" (has "backups" $volumes)
  "spread.nodes" (get $spread "kubernetes.io/hostname" | default "ScheduleAnyway")
  "replicas" .spec.replicas
  "autoMembers" (has "--auto-members" (first .spec.template.spec.containers).args)
  "runAsUser" (dig "securityContext" "runAsUser" nil .spec.template.spec)
  "volumes" (get $annotations "kontiki/volumes")
  "restoreId" (get $annotations "kontiki/restore-id")
  "recoveryFrom" (get $annotations "kontiki/recovery-from")
  | toJson -}}
{{- else -}}
{}
{{- end -}}
{{- end -}}

{{/* The id and file of the last restore as JSON, also after an uninstall. It is {} under `helm template`. */}}
{{- define "kontiki.restored" -}}
{{- (include "kontiki.lookup" (list . "v1" "ConfigMap" (print (include "kontiki.name" .) "-restored")) | fromJson).data | default dict | toJson -}}
{{- end -}}

{{/* The values that Kubernetes can't change in a StatefulSet. */}}
{{- define "kontiki.volumes" -}}
{{- pick .Values.persistence "size" "storageClass" "annotations" | toJson -}}
{{- end -}}

{{/* The annotations of an object that neither Helm nor Argo CD may delete. */}}
{{- define "kontiki.keep" -}}
helm.sh/resource-policy: keep
argocd.argoproj.io/sync-options: Prune=false,Delete=false
{{- end -}}

{{/* Ids that the user has chosen stay, and so do those that own the files of a running release. */}}
{{- define "kontiki.podSecurityContext" -}}
{{- $context := .Values.podSecurityContext | default dict -}}
{{- $mode := .Values.platformAssignsIds | default "auto" -}}
{{- $hasDefaultIds := eq (list $context.runAsUser $context.runAsGroup $context.fsGroup | toJson) "[1000,1000,1000]" -}}
{{- if and (eq $mode "auto") $hasDefaultIds (.Capabilities.APIVersions.Has "security.openshift.io/v1") -}}
{{- $mode = empty (include "kontiki.live" . | fromJson).runAsUser | ternary "always" "never" -}}
{{- end -}}
{{- eq $mode "always" | ternary (omit $context "runAsUser" "runAsGroup" "fsGroup") $context | toYaml -}}
{{- end -}}

{{/* The fields that all pods share. */}}
{{- define "kontiki.pod" -}}
# Kubernetes would otherwise set variables such as KONTIKI_PORT, which the server reads as flags.
enableServiceLinks: false
securityContext:
  {{- include "kontiki.podSecurityContext" . | nindent 2 }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ . | quote }}
  {{- end }}
{{- end }}
{{- with .Values.priorityClassName }}
priorityClassName: {{ . | quote }}
{{- end }}
{{- with .Values.nodeSelector }}
nodeSelector:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.tolerations }}
tolerations:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end -}}

{{/* The fields that all containers share. */}}
{{- define "kontiki.container" -}}
{{- with .Values.image -}}
{{- $version := ternary (printf "@%s" .digest) (printf ":%s" (.tag | default $.Chart.AppVersion)) (not (empty .digest)) -}}
image: {{ print .repository $version | quote }}
imagePullPolicy: {{ .pullPolicy }}
{{- end }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  {{- toYaml .Values.securityContext | nindent 2 }}
{{- end -}}

{{/*
The variables with which the `kontiki` command reaches the cluster. Takes (list $ ENDPOINTS IS_OPTIONAL). Secrets are
optional for a hook that runs before the upgrade which creates them.
*/}}
{{- define "kontiki.clientEnv" -}}
{{- $ := index . 0 -}}
- name: KONTIKI_ENDPOINTS
  value: {{ index . 1 | quote }}
{{- if $.Values.tls.enabled }}
- name: KONTIKI_CACERT
  value: /etc/kontiki/tls/ca.crt
{{- if $.Values.tls.requireClientCertificate }}
- name: KONTIKI_CERT
  value: /etc/kontiki/tls/tls.crt
- name: KONTIKI_KEY
  value: /etc/kontiki/tls/tls.key
{{- end }}
{{- end }}
{{- if $.Values.auth.enabled }}
- name: ETCDCTL_USER
  value: root
- name: ETCDCTL_PASSWORD
  valueFrom:
    secretKeyRef:
      name: {{ include "kontiki.rootSecret" $ | quote }}
      key: password
      optional: {{ index . 2 }}
{{- end }}
{{- end -}}

{{- define "kontiki.tlsMount" -}}
{{- if .Values.tls.enabled -}}
- name: tls
  mountPath: /etc/kontiki/tls
  readOnly: true
{{- end -}}
{{- end -}}

{{/* Takes (list $ IS_OPTIONAL). */}}
{{- define "kontiki.tlsVolume" -}}
{{- $ := index . 0 -}}
{{- if $.Values.tls.enabled -}}
- name: tls
  secret:
    secretName: {{ include "kontiki.tlsSecret" $ | quote }}
    defaultMode: 0440
    optional: {{ index . 1 }}
{{- end -}}
{{- end -}}
