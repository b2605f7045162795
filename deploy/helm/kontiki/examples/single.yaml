# One member for development. Its volume is deleted with the release.
replicas: 1
persistence:
  size: 1Gi
  whenDeleted: Delete
quotaBytes: 268435456
