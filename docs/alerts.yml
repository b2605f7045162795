# Alert rules for Prometheus; the name of the job has to contain "etcd". The names, expressions and times of the
# rules etcd* are those of etcd's contrib/mixin (The etcd Authors, Apache-2.0).
groups:
  - name: kontiki
    rules:
      - alert: etcdMembersDown
        expr: >-
          max without (endpoint) (sum without (instance) (up{job=~".*etcd.*"} == bool 0)
          or count without (To) (sum without (instance) (rate(etcd_network_peer_sent_failures_total{job=~".*etcd.*"}[120s])) > 0.01)) > 0
        for: 20m
        labels: { severity: warning }
        annotations:
          summary: A member is stopped or out of reach. kontiki status names it.
      - alert: etcdInsufficientMembers
        expr: >-
          sum(up{job=~".*etcd.*"} == bool 1) without (instance) < ((count(up{job=~".*etcd.*"}) without (instance) + 1) / 2)
        for: 3m
        labels: { severity: critical }
        annotations:
          summary: Too few members run for a majority.
      - alert: etcdNoLeader
        expr: >-
          etcd_server_has_leader{job=~".*etcd.*"} == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: No leader is known at {{ $labels.instance }}.
      - alert: etcdHighNumberOfLeaderChanges
        expr: >-
          increase((max without (instance) (etcd_server_leader_changes_seen_total{job=~".*etcd.*"})
          or 0*absent(etcd_server_leader_changes_seen_total{job=~".*etcd.*"}))[15m:1m]) >= 4
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Leaders do not last. Look at disks, processors and links.
      - alert: etcdHighNumberOfFailedGRPCRequests
        expr: >-
          100 * sum(rate(grpc_server_handled_total{job=~".*etcd.*", grpc_code=~"Unknown|FailedPrecondition|ResourceExhausted|Internal|Unavailable|DataLoss|DeadlineExceeded"}[5m])) without (grpc_type, grpc_code)
          / sum(rate(grpc_server_handled_total{job=~".*etcd.*"}[5m])) without (grpc_type, grpc_code) > 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: Over 1 % of the calls of {{ $labels.grpc_method }} fail at {{ $labels.instance }}.
      - alert: etcdHighNumberOfFailedGRPCRequests
        expr: >-
          100 * sum(rate(grpc_server_handled_total{job=~".*etcd.*", grpc_code=~"Unknown|FailedPrecondition|ResourceExhausted|Internal|Unavailable|DataLoss|DeadlineExceeded"}[5m])) without (grpc_type, grpc_code)
          / sum(rate(grpc_server_handled_total{job=~".*etcd.*"}[5m])) without (grpc_type, grpc_code) > 5
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: Over 5 % of the calls of {{ $labels.grpc_method }} fail at {{ $labels.instance }}.
      - alert: etcdGRPCRequestsSlow
        expr: >-
          histogram_quantile(0.99, sum(rate(grpc_server_handling_seconds_bucket{job=~".*etcd.*", grpc_method!="Defragment", grpc_type="unary"}[5m])) without(grpc_type)) > 0.15
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: Callers of {{ $labels.grpc_method }} wait long at {{ $labels.instance }}.
      - alert: etcdMemberCommunicationSlow
        expr: >-
          histogram_quantile(0.99, rate(etcd_network_peer_round_trip_time_seconds_bucket{job=~".*etcd.*"}[5m])) > 0.15
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: Pings from {{ $labels.instance }} to {{ $labels.To }} take long.
      - alert: etcdHighNumberOfFailedProposals
        expr: >-
          rate(etcd_server_proposals_failed_total{job=~".*etcd.*"}[15m]) > 5
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: Writes at {{ $labels.instance }} are not committed.
      - alert: etcdHighFsyncDurations
        expr: >-
          histogram_quantile(0.99, rate(etcd_disk_wal_fsync_duration_seconds_bucket{job=~".*etcd.*"}[5m])) > 0.5
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: The disk of the log is slow at {{ $labels.instance }}.
      - alert: etcdHighFsyncDurations
        expr: >-
          histogram_quantile(0.99, rate(etcd_disk_wal_fsync_duration_seconds_bucket{job=~".*etcd.*"}[5m])) > 1
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: The disk of the log at {{ $labels.instance }} is too slow for a leader.
      - alert: etcdHighCommitDurations
        expr: >-
          histogram_quantile(0.99, rate(etcd_disk_backend_commit_duration_seconds_bucket{job=~".*etcd.*"}[5m])) > 0.25
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: The disk of the database is slow at {{ $labels.instance }}.
      - alert: etcdDatabaseQuotaLowSpace
        expr: >-
          (last_over_time(etcd_mvcc_db_total_size_in_bytes{job=~".*etcd.*"}[5m]) / last_over_time(etcd_server_quota_backend_bytes{job=~".*etcd.*"}[5m]))*100 > 95
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: The quota of {{ $labels.instance }} is nearly used up. Delete keys and compact.
      - alert: etcdExcessiveDatabaseGrowth
        expr: >-
          predict_linear(etcd_mvcc_db_total_size_in_bytes{job=~".*etcd.*"}[4h], 4*60*60) > etcd_server_quota_backend_bytes{job=~".*etcd.*"}
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: At this pace {{ $labels.instance }} reaches its quota within four hours.
      - alert: etcdDatabaseHighFragmentationRatio
        expr: >-
          (last_over_time(etcd_mvcc_db_total_size_in_use_in_bytes{job=~".*etcd.*"}[5m]) / last_over_time(etcd_mvcc_db_total_size_in_bytes{job=~".*etcd.*"}[5m])) < 0.5
          and etcd_mvcc_db_total_size_in_use_in_bytes{job=~".*etcd.*"} > 104857600
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: Free pages use up the quota of {{ $labels.instance }}. Only an etcd reports this.
      - alert: kontikiWarning
        expr: max without (instance, pod) (kontiki_health{job=~".*etcd.*"}) == 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: The cluster works, but has {{ $labels.problem }}. kontiki status names the remedy.
      - alert: kontikiDegraded
        expr: max without (instance, pod) (kontiki_health{job=~".*etcd.*"}) == 2
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The cluster is degraded by {{ $labels.problem }}. kontiki status names the remedy.
      - alert: kontikiOutage
        expr: max without (instance, pod) (kontiki_health{job=~".*etcd.*"}) >= 3
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: Calls fail or may be wrong on at least one member, because of {{ $labels.problem }}. kontiki status names the remedy.
      - alert: kontikiAlarm
        expr: >-
          max without (instance) (etcd_debugging_server_alarms{job=~".*etcd.*"}) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: The alarm {{ $labels.alarm_type }} is on for {{ $labels.server_id }}.
      - alert: kontikiMembersMismatch
        expr: >-
          max without (instance, pod) (kontiki_members_mismatch{job=~".*etcd.*"}) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: The members differ from --initial-cluster, as after kubectl scale. kontiki status names the remedy.
      - alert: kontikiAuditLogFails
        expr: >-
          increase(kontiki_audit_failures_total{job=~".*etcd.*"}[5m]) + increase(kontiki_audit_dropped_total{job=~".*etcd.*"}[5m]) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: Lines do not reach the audit log of {{ $labels.instance }}.
      - alert: kontikiBackupOverdue
        expr: >-
          time() - max without (instance) (kontiki_backup_due_timestamp_seconds{job=~".*etcd.*"}) > 25 * 60
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: A scheduled backup is more than 30 minutes late. The members' logs say why.
      - alert: kontikiBackupFails
        expr: >-
          increase(kontiki_backup_failures_total{job=~".*etcd.*"}[15m]) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: Backups or their command fail at {{ $labels.instance }}.
