# The values that `helm template` needs, for tests that are about neither authentication nor backups.
auth: { enabled: false }
backup: { enabled: false }
spread: { nodes: ScheduleAnyway }
