# The settings of the chart. docs/operate/kubernetes.md explains the tasks, and examples/ has a file for each.
#
# auth.enabled, backup.enabled and spread.nodes are `auto`, which gives a new release the safe value. An upgrade fails if
# `auto` would change the running release. `helm template` can't read that release, so it needs all three to be set.

# The number of members, 1 to 9. Change it with `helm upgrade`, not with `kubectl scale`.
replicas: 3

image:
  # No image is published yet: build deploy/Dockerfile, push it, and name it here.
  repository: kontiki
  # Empty means the chart's appVersion.
  tag: ""
  # sha256:... takes the place of the tag.
  digest: ""
  pullPolicy: IfNotPresent
  # Names of Secrets for the registry.
  pullSecrets: []

# The name of the StatefulSet and the client Service. Empty means RELEASE-kontiki, or RELEASE if it contains "kontiki".
# Each alias of the chart in one release needs a name of its own. Never change it: the volumes carry it.
fullnameOverride: ""
clusterDomain: cluster.local
# Listen on IPv6 as well as IPv4. Needed if pods have only IPv6 addresses.
ipv6: false

# Membership follows `replicas`.
autoMembers: true
# A member with a damaged log sets its files aside and fetches the data again.
autoRepair: true
# Start an empty cluster only once. The ConfigMap NAME-has-data records that, and outlives `helm uninstall`.
bootstrapOnce: true
# Never start a new cluster without data, not even at the first install.
refuseEmptyCluster: false

compaction:
  # periodic: the retention is a time. revision: it is a number of revisions.
  mode: periodic
  # The history to keep. "0" keeps all of it, for a client that compacts by itself.
  retention: 8h
# The size at which the database refuses writes.
quotaBytes: 2147483648

log:
  level: info
  format: json

# The shared secret that authenticates and encrypts the connections between members.
peerSecret:
  # A Secret with the key `secret`. Empty means that the chart generates one, and keeps it.
  existingSecret: ""

# TLS on the client port. Set either existingSecret or certManager.issuerRef.
tls:
  enabled: false
  # A Secret with tls.crt, tls.key and ca.crt.
  existingSecret: ""
  certManager:
    # For example { name: my-ca, kind: ClusterIssuer }. The issuer must put ca.crt into the Secret.
    issuerRef: {}
    duration: 2160h
    extraDnsNames: []
  # Accept only clients with a certificate from ca.crt. The server's own must then allow client authentication.
  requireClientCertificate: false

# Creates the user root and turns authentication on. No client is served before that.
auth:
  # auto means true.
  enabled: auto
  # A Secret with the key `password`. Empty means that the chart generates one, and keeps it.
  existingSecret: ""

# The web console, at /ui on the client port.
ui:
  enabled: false
  # Allow changes from the console. Otherwise it is read-only.
  actions: false

# One volume for each member. Kubernetes does not let an upgrade change size, storageClass or annotations.
persistence:
  size: 8Gi
  # Empty means the default class.
  storageClass: ""
  annotations: {}
  # Retain or Delete: the volumes after `helm uninstall`, and those of members that a scale-down has removed.
  whenDeleted: Retain
  whenScaled: Retain

# Scheduled backups, to one volume that all members mount. If all members lose their data, they restore the newest.
backup:
  # auto means true, and needs storageClass or existingClaim, because most default classes lack ReadWriteMany.
  enabled: auto
  # An interval, or a cron expression.
  schedule: 1h
  # The time zone of a cron expression. Empty means UTC.
  timeZone: ""
  keep: 24
  # A shell command that runs after each backup, with $BACKUP_FILE.
  command: ""
  # Empty means that the chart creates a claim, which `helm uninstall` keeps.
  existingClaim: ""
  # Empty means 1.2 * (keep + 1) * quotaBytes for a new claim, 60Gi by default, and no change for an existing one.
  # Under `helm template` it means 10Gi, so set it there.
  size: ""
  storageClass: ""
  accessModes: [ReadWriteMany]

# Replaces the cluster's data with a backup, once for each new id. Keep the id in all later upgrades.
restore:
  # A name of your choice for this restore, such as 2027-01-31.
  id: ""
  # The backup or etcd snapshot, as a path inside the backup volume.
  file: ""

# Recovers from the loss of a majority of the volumes, once for each new value.
recovery:
  # POD logs what would be lost. POD:CLUSTER_ID accepts that loss, and continues from the data of that pod.
  from: ""

service:
  type: ClusterIP
  port: 2379
  annotations: {}

networkPolicy:
  enabled: true
  # Pods of the release's namespace may reach the client port.
  allowSameNamespace: true
  # More NetworkPolicy peers for the client port.
  clients: []
  # The peers that may reach the metrics port if the PodMonitor is enabled. The default is every namespace.
  scrapers:
    - namespaceSelector: {}

# Lets a drain evict one member at a time.
podDisruptionBudget:
  enabled: true

# ScheduleAnyway prefers different zones and nodes for the members. DoNotSchedule requires an even spread.
spread:
  zones: ScheduleAnyway
  # AtLeastThree also requires three machines: with fewer, a pod stays pending rather than share one. auto means AtLeastThree.
  nodes: auto

# Both need the Prometheus Operator. `labels` are those by which your Prometheus selects them.
metrics:
  podMonitor:
    enabled: false
    interval: 30s
    labels: {}
  prometheusRule:
    enabled: false
    labels: {}

resources:
  requests:
    cpu: 100m
    memory: 256Mi
  limits:
    memory: 1Gi

probes:
  # Up to 30 minutes, for a member that checks, repairs or converts a large database.
  startup: { periodSeconds: 2, timeoutSeconds: 5, failureThreshold: 900 }
  liveness: { periodSeconds: 10, timeoutSeconds: 10, failureThreshold: 6 }
  # /readyz waits up to seven seconds for a leader.
  readiness: { periodSeconds: 2, timeoutSeconds: 8, failureThreshold: 2 }

# The Jobs that run before or after an install, upgrade or rollback, and the pod of `helm test`.
hooks:
  timeoutSeconds: 240
  # For example to turn off the sidecar of a service mesh, which would keep a Job from ending.
  podLabels: {}
  podAnnotations: {}
  # Under `helm template`, a Job generates the Secrets once. With false, each rendering contains new random values.
  createSecrets: true
  resources:
    requests:
      cpu: 50m
      memory: 128Mi
    limits:
      memory: 512Mi

# always omits runAsUser, runAsGroup and fsGroup, so that the platform assigns them; never keeps them.
# auto omits them on OpenShift, unless you have changed them or the running StatefulSet has them.
platformAssignsIds: auto
# These two meet the "restricted" Pod Security Standard.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]

terminationGracePeriodSeconds: 30
priorityClassName: ""
nodeSelector: {}
tolerations: []
affinity: {}
podLabels: {}
podAnnotations: {}
# Empty means the namespace's default. Its token is not mounted.
serviceAccountName: ""

# More flags of `kontiki serve`, such as --election-timeout=2000.
extraArgs: []
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
