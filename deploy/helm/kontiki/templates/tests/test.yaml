{{- /* Writes, reads and deletes one key, and then requires every member to be healthy. */}}
{{- $key := print "helm-test/" .Release.Name }}
apiVersion: v1
kind: Pod
metadata:
  {{- include "kontiki.metadata" (list . "-test") | nindent 2 }}
    app.kubernetes.io/component: test
  annotations:
    helm.sh/hook: test
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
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
