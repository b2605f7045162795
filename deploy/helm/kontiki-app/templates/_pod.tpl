{{/* The template of the application's pods. */}}
{{- define "kontiki-app.template" -}}
{{- $env := dict "HOST" "0.0.0.0" }}
{{- range $source := list .Values.env (include "kontiki-app.derivedEnv" . | fromJson) }}
{{- range $variable, $value := $source }}{{ $_ := set $env $variable $value }}{{ end }}
{{- end -}}
metadata:
  labels:
    {{- merge (include "kontiki-app.selector" . | fromYaml) (.Values.podLabels | default dict) (include "kontiki-app.releaseLabels" . | fromYaml) | toYaml | nindent 4 }}
  annotations:
    {{- merge (dict "kubectl.kubernetes.io/default-container" "app") (.Values.podAnnotations | default dict) | toYaml | nindent 4 }}
spec:
  {{- include "kontiki-app.pod" . | nindent 2 }}
  automountServiceAccountToken: false
  {{- with .Values.serviceAccountName }}
  serviceAccountName: {{ quote . }}
  {{- end }}
  terminationGracePeriodSeconds: {{ int .Values.terminationGracePeriodSeconds }}
  {{- with .Values.affinity }}
  affinity:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  topologySpreadConstraints:
    {{- range $key, $rule := dict "topology.kubernetes.io/zone" .Values.spread.zones "kubernetes.io/hostname" (replace "auto" "AtLeastThree" .Values.spread.nodes) }}
    - topologyKey: {{ $key }}
      maxSkew: 1
      {{- if eq $rule "AtLeastThree" }}
      {{- /* With fewer machines, each takes one pod. The number does not follow `replicas`, so a resize restarts no pod. */}}
      minDomains: 3
      {{- end }}
      whenUnsatisfiable: {{ replace "AtLeastThree" "DoNotSchedule" $rule }}
      labelSelector:
        matchLabels:
          {{- include "kontiki-app.selector" $ | nindent 10 }}
    {{- end }}
  {{- $launcher := .Values.launcher | default dict }}
  {{- $start := pick .Values "command" "args" }}
  {{- with $launcher.image }}
  {{- $start = dict "command" (concat (list "/kontiki/bin/kontiki" "run") (toStrings $launcher.flags) (list "--") $.Values.command ($.Values.args | default list)) }}
  initContainers:
    - name: kontiki
      {{- include "kontiki-app.container" (list $ .) | nindent 6 }}
      command: [/kontiki/bin/node, -e, "fs.cpSync('/kontiki', '/copy', { recursive: true })"]
      resources:
        {{- toYaml $.Values.jobs.resources | nindent 8 }}
      volumeMounts:
        - name: kontiki
          mountPath: /copy
  {{- end }}
  containers:
    - name: app
      {{- include "kontiki-app.container" (list . "") | nindent 6 }}
      {{- range $key, $words := $start }}
      {{- if $words }}
      {{ $key }}: {{ include "kontiki-app.literal" $words }}
      {{- end }}
      {{- end }}
      {{- with .Values.secrets }}
      envFrom:
        {{- range . }}
        - secretRef:
            name: {{ quote . }}
        {{- end }}
      {{- end }}
      env:
        {{- range $variable, $value := $env }}
        {{- if kindIs "map" $value }}
        - name: {{ quote $variable }}
          valueFrom: {{ toJson $value }}
        {{- else if not (kindIs "invalid" $value) }}
        - name: {{ quote $variable }}
          {{- /* A number from a values file is a float, which toString would print as 1e+06. */}}
          value: {{ kindIs "string" $value | ternary $value (toJson $value) | include "kontiki-app.literal" }}
        {{- end }}
        {{- end }}
      ports:
        - name: http
          containerPort: {{ int .Values.port }}
        - name: peer
          containerPort: 7000
      {{- $paths := .Values.run | empty | ternary (dict) (dict "readyPath" "/_kontiki/ready" "livePath" "/_kontiki/live") }}
      {{- with merge $paths .Values.probes }}
      # A pod that does not listen yet may vote or migrate, so it gets much time.
      startupProbe:
        httpGet: { path: {{ quote .livePath }}, port: http }
        periodSeconds: 2
        timeoutSeconds: 5
        failureThreshold: {{ div (int .startupSeconds) 2 }}
      livenessProbe:
        httpGet: { path: {{ quote .livePath }}, port: http }
        periodSeconds: 10
        timeoutSeconds: 10
        failureThreshold: {{ div (int .livenessSeconds) 10 }}
      # A rolling update waits until the pod has caught up and votes.
      readinessProbe:
        httpGet: { path: {{ quote .readyPath }}, port: http }
        periodSeconds: 2
        timeoutSeconds: 5
      {{- end }}
      lifecycle:
        preStop:
          sleep:
            seconds: {{ int .Values.preStopSeconds }}
      resources:
        {{- toYaml .Values.resources | nindent 8 }}
      volumeMounts:
        - name: data
          mountPath: /data
        - name: tmp
          mountPath: /tmp
        {{- if $launcher.image }}
        - name: kontiki
          mountPath: /kontiki
          readOnly: true
        {{- end }}
        {{- if .Values.backup.existingClaim }}
        - name: backups
          mountPath: /backups
        {{- end }}
        {{- with .Values.extraVolumeMounts }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  volumes:
    - name: tmp
      emptyDir: {}
    {{- if $launcher.image }}
    - name: kontiki
      emptyDir: {}
    {{- end }}
    {{- with .Values.backup.existingClaim }}
    - name: backups
      persistentVolumeClaim:
        claimName: {{ quote . }}
    {{- end }}
    {{- with .Values.extraVolumes }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
{{- end }}
