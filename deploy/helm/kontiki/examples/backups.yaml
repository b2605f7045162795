# A backup every six hours, kept for a week. The volume must support ReadWriteMany: name its class in storageClass.
backup:
  enabled: true
  schedule: "0 */6 * * *"
  keep: 28
