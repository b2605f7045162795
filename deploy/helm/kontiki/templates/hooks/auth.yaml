{{- /* Images before 0.5 ignore KONTIKI_ROOT_PASSWORD_FILE, so this Job stays for any image that may be one of them. */}}
{{- $tag := .Values.image.tag | default .Chart.AppVersion }}
{{- $isCurrent := and (not .Values.image.digest) (regexMatch (printf "^v?%s($|-)" (regexQuoteMeta .Chart.AppVersion)) $tag) }}
{{- if and .Values.auth.enabled (not $isCurrent) }}
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "kontiki.hookMetadata" (list . "-auth" "post-install,post-upgrade" 0) | nindent 2 }}
spec:
  backoffLimit: 4
  activeDeadlineSeconds: {{ int .Values.hooks.timeoutSeconds }}
  template:
    metadata:
      {{- include "kontiki.hookPodMetadata" (list . "auth") | nindent 6 }}
    spec:
      {{- include "kontiki.pod" . | nindent 6 }}
      automountServiceAccountToken: false
      restartPolicy: Never
      containers:
        {{- include "kontiki.commandContainer" (list . "auth" (list "auth" "enable" "--timeout=60s")) | nindent 8 }}
      {{- with include "kontiki.tlsVolume" (list . false) }}
      volumes:
        {{- . | nindent 8 }}
      {{- end }}
{{- end }}
