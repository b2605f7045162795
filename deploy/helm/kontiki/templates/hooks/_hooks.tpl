{{/* The metadata of a hook's object, which exists only while the hooks run. Takes (list $ SUFFIX EVENTS WEIGHT). */}}
{{- define "kontiki.hookMetadata" -}}
{{ include "kontiki.metadata" . }}
annotations:
  helm.sh/hook: {{ index . 2 }}
  helm.sh/hook-weight: {{ index . 3 | quote }}
  helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
{{- end -}}

{{/* The labels and annotations of a hook's pod. Takes (list $ COMPONENT). */}}
{{- define "kontiki.hookPodMetadata" -}}
{{- $ := index . 0 -}}
{{- $labels := set (include "kontiki.releaseLabels" $ | fromYaml) "app.kubernetes.io/component" (index . 1) -}}
labels:
  {{- merge $labels ($.Values.hooks.podLabels | default dict) | toYaml | nindent 2 }}
{{- with $.Values.hooks.podAnnotations }}
annotations:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end -}}

{{/*
A Job that runs a script of files/hooks, with a service account that has only the given rules.
Takes a dict: root, task, events, weight, args, rules; and optionally further scripts, and env, mounts and volumes as YAML.
*/}}
{{- define "kontiki.scriptHook" }}
{{- $ := .root }}
{{- $suffix := print "-" .task }}
{{- $name := print (include "kontiki.name" $) $suffix }}
{{- $before := include "kontiki.hookMetadata" (list $ $suffix .events (sub .weight 1)) }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- $before | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  {{- $before | nindent 2 }}
rules:
  {{- toYaml .rules | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  {{- $before | nindent 2 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ $name }}
subjects:
  - kind: ServiceAccount
    name: {{ $name }}
    namespace: {{ $.Release.Namespace | quote }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  {{- $before | nindent 2 }}
data:
  {{- range concat (list "api" .task) (.scripts | default list) }}
  {{ . }}.mjs: |
    {{- $.Files.Get (printf "files/hooks/%s.mjs" .) | nindent 4 }}
  {{- end }}
---
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "kontiki.hookMetadata" (list $ $suffix .events .weight) | nindent 2 }}
spec:
  backoffLimit: {{ .retries }}
  activeDeadlineSeconds: {{ int $.Values.hooks.timeoutSeconds }}
  template:
    metadata:
      {{- include "kontiki.hookPodMetadata" (list $ .task) | nindent 6 }}
    spec:
      {{- include "kontiki.pod" $ | nindent 6 }}
      serviceAccountName: {{ $name }}
      restartPolicy: Never
      terminationGracePeriodSeconds: 1
      containers:
        - name: {{ .task }}
          {{- include "kontiki.container" $ | nindent 10 }}
          command: [node, /hooks/{{ .task }}.mjs]
          args: {{ toJson .args }}
          env:
            - name: NODE_EXTRA_CA_CERTS
              value: /var/run/secrets/kubernetes.io/serviceaccount/ca.crt
            {{- .env | default "" | nindent 12 }}
          resources:
            {{- toYaml $.Values.hooks.resources | nindent 12 }}
          volumeMounts:
            - name: hooks
              mountPath: /hooks
            {{- .mounts | default "" | nindent 12 }}
      volumes:
        - name: hooks
          configMap:
            name: {{ $name }}
        {{- .volumes | default "" | nindent 8 }}
{{- end }}

{{/* A container that runs the `kontiki` command against the cluster. Takes (list $ NAME ARGUMENTS). */}}
{{- define "kontiki.commandContainer" -}}
{{- $ := index . 0 -}}
- name: {{ index . 1 }}
  {{- include "kontiki.container" $ | nindent 2 }}
  args: {{ index . 2 | toJson }}
  env:
    {{- include "kontiki.clientEnv" (list $ (include "kontiki.endpoints" $) false) | nindent 4 }}
  resources:
    {{- toYaml $.Values.hooks.resources | nindent 4 }}
  {{- with include "kontiki.tlsMount" $ }}
  volumeMounts:
    {{- . | nindent 4 }}
  {{- end }}
{{- end -}}
