# A new release that starts from a snapshot of Kontiki or etcd in an existing volume.
backup:
  enabled: true
  existingClaim: kontiki-backups
restore:
  id: from-etcd
  file: etcd.db
