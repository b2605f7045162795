{{- /* Writes, reads and deletes one key, and then requires every member to be healthy. */}}
{{- $key := print "helm-test/" .Release.Name }}
apiVersion: v1
kind: Pod
metadata:
  {{- $hook := include "kontiki.hookMetadata" (list . "-test" "test" 0) | fromYaml }}
  {{- merge $hook (include "kontiki.hookPodMetadata" (list . "test") | fromYaml) | toYaml | nindent 2 }}
spec:
  {{- include "kontiki.pod" . | nindent 2 }}
  automountServiceAccountToken: false
  restartPolicy: Never
  activeDeadlineSeconds: {{ int .Values.hooks.timeoutSeconds }}
  initContainers:
    {{- include "kontiki.commandContainer" (list . "put" (list "put" $key "ok" "--timeout=30s")) | nindent 4 }}
    {{- include "kontiki.commandContainer" (list . "get" (list "get" $key "--timeout=30s")) | nindent 4 }}
    {{- include "kontiki.commandContainer" (list . "del" (list "del" $key "--timeout=30s")) | nindent 4 }}
  containers:
    {{- include "kontiki.commandContainer" (list . "status" (list "status" "--timeout=30s")) | nindent 4 }}
      # A DNS cache may deny the name of a new member, or give its old address, for another 30 seconds.
      command:
        - bash
        - -c
        - until kontiki "$@"; do [ "$SECONDS" -lt 60 ] || exit 1; sleep 5; done
        - retry
  {{- with include "kontiki.tlsVolume" (list . false) }}
  volumes:
    {{- . | nindent 4 }}
  {{- end }}
