{{/* The template of the members' pods, with the indentation of the StatefulSet. */}}
{{- define "kontiki.template" }}
{{- $name := include "kontiki.name" . }}
{{- $domain := include "kontiki.domain" . }}
{{- $scheme := include "kontiki.scheme" . }}
{{- $clientUrl := printf "%s://$(POD_NAME).%s:2379" $scheme $domain }}
{{- $any := ternary "[::]" "0.0.0.0" .Values.ipv6 }}
    metadata:
      labels:
        {{- merge (include "kontiki.memberLabels" . | fromYaml) .Values.podLabels | toYaml | nindent 8 }}
      {{- with .Values.podAnnotations }}
      annotations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      {{- include "kontiki.pod" . | nindent 6 }}
      automountServiceAccountToken: false
      {{- with .Values.serviceAccountName }}
      serviceAccountName: {{ . | quote }}
      {{- end }}
      terminationGracePeriodSeconds: {{ int .Values.terminationGracePeriodSeconds }}
      {{- with .Values.affinity }}
      affinity:
        {{- toYaml . | nindent 8 }}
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
            {{- include "kontiki.memberSelector" $ | nindent 12 }}
        {{- end }}
      containers:
        - name: kontiki
          {{- include "kontiki.container" . | nindent 10 }}
          args:
            - serve
            - --name=$(POD_NAME)
            - --data-dir={{ include "kontiki.dataDir" . }}
            - --listen-client-urls={{ $scheme }}://{{ $any }}:2379
            - --advertise-client-urls={{ $clientUrl }}
            - --listen-peer-urls=http://{{ $any }}:2380
            - --initial-advertise-peer-urls=http://$(POD_NAME).{{ $domain }}:2380
            - --listen-metrics-urls=http://{{ $any }}:2381
            - --initial-cluster={{ include "kontiki.initialCluster" . }}
            - --peer-secret-file=/etc/kontiki/peer/secret
            - --quota-backend-bytes={{ int64 .Values.quotaBytes }}
            - --auto-compaction-mode={{ .Values.compaction.mode }}
            {{- /* A number from a values file is a float, which would be printed as 1e+06. */}}
            {{- $retention := .Values.compaction.retention }}
            - --auto-compaction-retention={{ kindIs "string" $retention | ternary $retention (int64 $retention) }}
            - --log-level={{ .Values.log.level }}
            - --log-format={{ .Values.log.format }}
            {{- if .Values.autoMembers }}
            - --auto-members
            {{- end }}
            {{- if .Values.autoRepair }}
            - --auto-repair
            {{- end }}
            {{- if or .Values.refuseEmptyCluster .Values.restore.id }}
            - --refuse-empty-cluster
            {{- end }}
            {{- if .Values.tls.enabled }}
            - --cert-file=/etc/kontiki/tls/tls.crt
            - --key-file=/etc/kontiki/tls/tls.key
            {{- end }}
            {{- if .Values.tls.requireClientCertificate }}
            - --trusted-ca-file=/etc/kontiki/tls/ca.crt
            {{- end }}
            {{- if .Values.ui.enabled }}
            - --ui
            {{- end }}
            {{- if .Values.ui.actions }}
            - --ui-actions
            {{- end }}
            {{- if .Values.backup.enabled }}
            - --backup-dir={{ include "kontiki.backupDir" . }}
            - {{ print "--backup-schedule=" .Values.backup.schedule | quote }}
            {{- with .Values.backup.timeZone }}
            - {{ print "--backup-time-zone=" . | quote }}
            {{- end }}
            - --backup-keep={{ int .Values.backup.keep }}
            {{- with .Values.backup.command }}
            {{- /* Kubernetes expands $(NAME) and reduces $$ to $ in arguments. The shell must get the text as it is. */}}
            - {{ print "--backup-command=" . | replace "$" "$$" | quote }}
            {{- end }}
            {{- end }}
            {{- range .Values.extraArgs }}
            - {{ . | quote }}
            {{- end }}
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: KONTIKI_PEER_SCOPE
              value: {{ printf "%s/%s" .Release.Namespace .Release.Name | quote }}
            {{- if .Values.auth.enabled }}
            - name: KONTIKI_ROOT_PASSWORD_FILE
              value: /etc/kontiki/root/password
            {{- end }}
            {{- if and .Values.bootstrapOnce (not (or .Values.refuseEmptyCluster .Values.restore.id)) }}
            # A hook creates this ConfigMap once the cluster has started.
            - name: KONTIKI_REFUSE_EMPTY_CLUSTER
              valueFrom:
                configMapKeyRef:
                  name: {{ $name }}-has-data
                  key: bootstrapped
                  optional: true
            {{- end }}
            # This ConfigMap exists only while the recovery hook runs.
            - name: KONTIKI_RECOVER_FROM
              valueFrom:
                configMapKeyRef:
                  name: {{ $name }}-recovery
                  key: from
                  optional: true
            {{- include "kontiki.clientEnv" (list . $clientUrl false) | nindent 12 }}
            {{- with .Values.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            - name: client
              containerPort: 2379
            - name: peer
              containerPort: 2380
            # Plain HTTP with only the probes and metrics, so the kubelet needs no client certificate.
            - name: metrics
              containerPort: 2381
          {{- range $probe, $path := dict "startup" "/livez" "liveness" "/livez" "readiness" "/readyz" }}
          {{ $probe }}Probe:
            httpGet:
              path: {{ $path }}
              port: metrics
            {{- get $.Values.probes $probe | toYaml | nindent 12 }}
          {{- end }}
          resources:
            {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - name: data
              mountPath: /data
            - name: peer
              mountPath: /etc/kontiki/peer
              readOnly: true
            {{- if .Values.auth.enabled }}
            - name: kontiki-root-password
              mountPath: /etc/kontiki/root
              readOnly: true
            {{- end }}
            {{- include "kontiki.tlsMount" . | nindent 12 }}
            {{- if .Values.backup.enabled }}
            - name: backups
              mountPath: /backups
            {{- end }}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - name: peer
          secret:
            secretName: {{ include "kontiki.peerSecret" . | quote }}
            defaultMode: 0440
        {{- if .Values.auth.enabled }}
        - name: kontiki-root-password
          secret:
            secretName: {{ include "kontiki.rootSecret" . | quote }}
            defaultMode: 0440
            items:
              - key: password
                path: password
        {{- end }}
        {{- include "kontiki.tlsVolume" (list . false) | nindent 8 }}
        {{- if .Values.backup.enabled }}
        - name: backups
          persistentVolumeClaim:
            claimName: {{ include "kontiki.backupClaim" . | quote }}
        {{- end }}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
{{- end }}
