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

{{- define "kontiki.selector" -}}
{{ include "kontiki.releaseLabels" . }}
app.kubernetes.io/component: server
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

{{/* The running StatefulSet's settings as JSON. It is {} at an install, and under `helm template`. */}}
{{- define "kontiki.live" -}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace (include "kontiki.name" .) -}}
{{- $annotations := .metadata.annotations | default dict -}}
{{- dict
  "replicas" .spec.replicas
  "autoMembers" (has "--auto-members" (first .spec.template.spec.containers).args)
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
{{- (lookup "v1" "ConfigMap" .Release.Namespace (print (include "kontiki.name" .) "-restored")).data | default dict | toJson -}}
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

{{/* The fields that all pods share. */}}
{{- define "kontiki.pod" -}}
# Kubernetes would otherwise set variables such as KONTIKI_PORT, which the server reads as flags.
enableServiceLinks: false
securityContext:
  {{- toYaml .Values.podSecurityContext | nindent 2 }}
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
