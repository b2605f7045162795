# One member for development, without a password or backups. Its volume is deleted with the release.
replicas: 1
persistence:
  size: 1Gi
  whenDeleted: Delete
quotaBytes: 268435456
bootstrapOnce: false
auth:
  enabled: false
backup:
  enabled: false
