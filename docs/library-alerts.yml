# Alert rules for Prometheus, for services that embed Kontiki and serve openMetrics(node), and for `kontiki run`. Each `job` is one service.
groups:
  - name: kontiki-library
    rules:
      - alert: KontikiWarning
        expr: max by (job, problem) (kontiki_health{node!=""}) == 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: The cluster works, but has {{ $labels.problem }}. The log and the console name the remedy.
      - alert: KontikiDegraded
        expr: max by (job, problem) (kontiki_health{node!=""}) == 2
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The cluster is degraded by {{ $labels.problem }}. The log and the console name the remedy.
      - alert: KontikiOutage
        expr: max by (job, problem) (kontiki_health{node!=""}) >= 3
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: Calls fail or may be wrong on at least one member, because of {{ $labels.problem }}. The log and the console name the remedy.
      - alert: KontikiNoLeader
        expr: max by (job) (kontiki_node_has_leader) == 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: No node has a leader, so no job runs and no lock is granted. health().problem says why.
      - alert: KontikiSplitBrain
        expr: sum by (job) (kontiki_node_is_leader) > 1
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: The nodes are in several clusters, so a job runs in each. Check service discovery.
      - alert: KontikiLeaderChangesOften
        # Under `kontiki run`, each deploy moves the leader several times, and LEADER_FLAPPING counts only the other changes.
        expr: max by (job) (increase(kontiki_node_leader_changes_total[15m])) > 20 unless on (job) kontiki_application_serving
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Elections are frequent. Look for a blocked event loop or network trouble.
      - alert: KontikiScheduleFails
        expr: max by (job, schedule) (kontiki_schedule_last_run_failed) == 1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: The last run of {{ $labels.schedule }} has failed. schedules.history() has the error.
      - alert: KontikiScheduleOverdue
        # A deadline for every run, hung or not. Raise it above the duration of your longest job with its retries.
        expr: min by (job, schedule) (kontiki_schedule_overdue_seconds) > 3600
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: A run of {{ $labels.schedule }} was due an hour ago and has not finished.
      - alert: KontikiScheduleLacksFunction
        expr: min by (job, schedule) (kontiki_schedule_lacks_function) == 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: No running node has a function for {{ $labels.schedule }}. Deploy one, or remove the schedule.
      - alert: KontikiLocksLost
        expr: sum by (job) (increase(kontiki_node_locks_lost_total[10m])) > 0
        labels: { severity: warning }
        annotations:
          summary: A holder lost its lock before it released it, after a pause or an outage.
      - alert: KontikiSavesFail
        expr: >-
          sum by (job) (increase(kontiki_node_checkpoints_failed_total[10m]) + increase(kontiki_node_backups_failed_total[10m])) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: Checkpoints or backups are not saved. The leader's log has the error.
      - alert: KontikiBackupOverdue
        expr: max by (job) (kontiki_node_backup_overdue_seconds) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: A timed backup is overdue. Check the store, and that every node has the option backups.
  - name: kontiki-run
    rules:
      - alert: KontikiApplicationDown
        # A node holds a request for two minutes. Raise it if your application takes longer than a minute to start.
        expr: max by (job) (kontiki_application_serving) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: The application serves on no node, so its requests wait. The console shows its start and its failures.
      - alert: KontikiApplicationRestarts
        expr: sum by (job) (increase(kontiki_application_failures_total[15m])) > 2.5
        labels: { severity: warning }
        annotations:
          summary: The application keeps ending, or failing to start. The console shows its last output.
      - alert: KontikiRequestsFail
        expr: >-
          sum by (job) (rate(kontiki_application_refused_requests_total[5m]) + rate(kontiki_application_failed_requests_total[5m]))
          / sum by (job) (rate(kontiki_application_requests_total[5m])) > 0.01
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: The launchers answer more than 1% of the requests with 502 or 503. Read the console and the active node's log.
      - alert: KontikiReplicationSlow
        expr: >-
          sum by (job) (rate(kontiki_application_replication_wait_seconds_total[5m]))
          / sum by (job) (rate(kontiki_application_answers_total[5m])) > 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: Answers wait more than 100 ms for the replication. Check the disks, the network, and the files that the console lists.
