# Alerts for Coterie: see docs/operations/monitoring.md. They need none of etcd's rules.
#
# A store is the targets that have the same job, and the same cluster and namespace labels if they have those.
# Rules on metrics with etcd's names also require coterie_build_info, so they ignore a real etcd.
groups:
  - name: coterie-availability
    rules:
      # A target that is down has no metrics, so only earlier ones show that the job is a store. A store that has no
      # targets left may have been removed on purpose, so that case ends after an hour.
      - alert: CoterieDown
        expr: |
          (
            group by (cluster, namespace, job) (last_over_time(coterie_build_info[1h]))
            or
            group by (cluster, namespace, job) (last_over_time(coterie_build_info[7d]))
            and on (cluster, namespace, job) up == 0
          )
          unless on (cluster, namespace, job) coterie_build_info
        for: 3m
        labels:
          severity: critical
        annotations:
          summary: No member of {{ $labels.job }} answers Prometheus.
          runbook_url: docs/operations/alerts.md#coteriedown

      - alert: CoterieMemberDown
        expr: up == 0 and on (cluster, namespace, job) coterie_build_info
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} of {{ $labels.job }} does not answer Prometheus."
          runbook_url: docs/operations/alerts.md#coteriememberdown

      # This finds a member that is no target, such as a pod that cannot be scheduled.
      - alert: CoterieMemberUnreachable
        expr: |
          group by (cluster, namespace, job, To) (
            rate(etcd_network_peer_sent_failures_total[2m]) > 0
            and on (cluster, namespace, job, instance) coterie_build_info
          )
          unless on (cluster, namespace, job) up == 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: Members of {{ $labels.job }} cannot send to the member with the id {{ $labels.To }}.
          runbook_url: docs/operations/alerts.md#coteriememberunreachable

      - alert: CoterieMemberRestarting
        expr: |
          changes(process_start_time_seconds[30m]) >= 5
          and on (cluster, namespace, job, instance) last_over_time(coterie_build_info[30m])
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} of {{ $labels.job }} has restarted {{ $value }} times in 30 minutes."
          runbook_url: docs/operations/alerts.md#coteriememberrestarting

      # A disk that is too slow catches up whenever its member is cut off, so the gauge falls to 0 now and then.
      - alert: CoterieDiskStalled
        expr: max_over_time(coterie_disk_stall_seconds[1m]) > 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: The disk of {{ $labels.instance }} of {{ $labels.job }} has held up writes for {{ $value | humanizeDuration }}.
          runbook_url: docs/operations/alerts.md#coteriediskstalled

      # A member with a stalled disk cuts itself off, which is no fault of the network or of the other members.
      - alert: CoterieNoLeader
        expr: |
          (etcd_server_has_leader == 0 and on (cluster, namespace, job, instance) coterie_build_info)
          unless on (cluster, namespace, job, instance) coterie_disk_stall_seconds > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} of {{ $labels.job }} has no leader."
          runbook_url: docs/operations/alerts.md#coterienoleader

      # A rolling restart may change the leader at every step, so a window in which a member started does not count.
      - alert: CoterieFrequentElections
        expr: |
          max by (cluster, namespace, job) (
            increase(etcd_server_leader_changes_seen_total[15m])
            and on (cluster, namespace, job, instance) coterie_build_info
          ) >= 4
          unless on (cluster, namespace, job) (
            time() - last_over_time(process_start_time_seconds[15m]) < 15 * 60
            and on (cluster, namespace, job, instance) last_over_time(coterie_build_info[15m])
          )
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.job }} has had about {{ $value | printf "%.0f" }} elections in 15 minutes.'
          runbook_url: docs/operations/alerts.md#coteriefrequentelections

      - alert: CoterieShardDown
        expr: |
          max by (cluster, namespace, job) (
            coterie_groups_leaderless unless on (cluster, namespace, job, instance) coterie_disk_stall_seconds > 0
          ) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.job }} has groups without a leader ({{ $value }}), whose keys are unavailable."
          runbook_url: docs/operations/alerts.md#coteriesharddown

      - alert: CoterieReplicasDiffer
        expr: max by (cluster, namespace, job) (coterie_corrupt_replicas) > 0
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.job }} has replicas whose data differs from that of the others ({{ $value }})."
          runbook_url: docs/operations/alerts.md#coteriereplicasdiffer

      - alert: CoterieCertificateExpiring
        expr: coterie_certificate_expiry_timestamp_seconds - time() < 30 * 86400
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: The {{ if eq $labels.kind "crl" }}revocation list{{ else }}{{ $labels.kind }} certificate{{ end }} of {{ $labels.instance }} of {{ $labels.job }} has less than 30 days left.
          runbook_url: docs/operations/alerts.md#coteriecertificateexpiring

      - alert: CoterieLogLinesDropped
        expr: increase(coterie_log_lines_dropped_total{reason="output"}[10m]) > 0
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} of {{ $labels.job }} cannot write its log, and drops lines."
          runbook_url: docs/operations/alerts.md#coterieloglinesdropped

  # Each of these waits for longer than its window, so that a single burst does not fire it.
  - name: coterie-performance
    rules:
      # The other codes are the caller's mistakes. Streams end with an error at every restart, and a wait for a lock
      # or an election may time out in a healthy store.
      - alert: CoterieRequestsFailing
        expr: |
          sum by (cluster, namespace, job) (
            rate(grpc_server_handled_total{
              grpc_type="unary",
              grpc_method!~"Lock|Campaign",
              grpc_code=~"Unknown|Internal|Unavailable|DataLoss|DeadlineExceeded|ResourceExhausted"
            }[2m])
            and on (cluster, namespace, job, instance) coterie_build_info
          )
          /
          sum by (cluster, namespace, job) (rate(grpc_server_handled_total{grpc_type="unary"}[2m]))
          > 0.05
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "{{ $value | humanizePercentage }} of the requests to {{ $labels.job }} fail."
          runbook_url: docs/operations/alerts.md#coterierequestsfailing

      - alert: CoterieSlowRequests
        expr: |
          histogram_quantile(0.99, sum by (cluster, namespace, job, instance, le) (
            rate(etcd_server_request_duration_seconds_bucket{type=~"Range|Put|DeleteRange|Txn|ReadonlyTxn"}[5m])
          )) > 0.5
          and on (cluster, namespace, job, instance) coterie_build_info
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: 1% of the requests to {{ $labels.instance }} of {{ $labels.job }} take over {{ $value | humanizeDuration }}.
          runbook_url: docs/operations/alerts.md#coterieslowrequests

      - alert: CoterieSlowDisk
        expr: |
          histogram_quantile(0.99, rate(etcd_disk_wal_fsync_duration_seconds_bucket[5m])) > 0.5
          and on (cluster, namespace, job, instance) coterie_build_info
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: 1% of the log writes of {{ $labels.instance }} of {{ $labels.job }} take over {{ $value | humanizeDuration }}.
          runbook_url: docs/operations/alerts.md#coterieslowdisk

      # A member pings once a second, so the 99th percentile would be three pings.
      - alert: CoterieSlowNetwork
        expr: |
          histogram_quantile(0.9, rate(etcd_network_peer_round_trip_time_seconds_bucket[5m])) > 0.4
          and on (cluster, namespace, job, instance) coterie_build_info
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: 10% of the round trips from {{ $labels.instance }} of {{ $labels.job }} to the member with the id {{ $labels.To }} take over {{ $value | humanizeDuration }}.
          runbook_url: docs/operations/alerts.md#coterieslownetwork

  - name: coterie-space
    rules:
      - alert: CoterieDiskAlmostFull
        expr: coterie_disk_free_bytes / coterie_disk_size_bytes < 0.1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The disk of {{ $labels.instance }} of {{ $labels.job }} has {{ $value | humanizePercentage }} left.
          runbook_url: docs/operations/alerts.md#coteriediskalmostfull

      - alert: CoterieDiskFull
        expr: coterie_disk_low == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} of {{ $labels.job }} is short of disk, and does not count towards the majority that a write needs."
          runbook_url: docs/operations/alerts.md#coteriediskfull

      - alert: CoterieQuotaAlmostFull
        expr: max by (cluster, namespace, job) (coterie_quota_used_bytes / coterie_quota_bytes) > 0.8
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.job }} uses {{ $value | humanizePercentage }} of its quota."
          runbook_url: docs/operations/alerts.md#coteriequotaalmostfull

      # This is 80% of the limit.
      - alert: CoterieLeasesAlmostFull
        expr: max by (cluster, namespace, job) (coterie_leases) >= 80000
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.job }} has {{ $value | printf "%.0f" }} leases. At 100000, new locks, workers and writes with a TTL fail.'
          runbook_url: docs/operations/alerts.md#coterieleasesalmostfull

      - alert: CoterieWritesRefused
        expr: max by (cluster, namespace, job, cause) (coterie_store_full) == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.job }} refuses writes, because its {{ $labels.cause }} is full."
          runbook_url: docs/operations/alerts.md#coteriewritesrefused

  - name: coterie-backups
    rules:
      # Any member may serve a backup, and forgets the time when it restarts: hence the maximum over members and a
      # window. The other clauses excuse a store that is new, has been removed, or has a continuous backup.
      - alert: CoterieNoRecentBackup
        expr: |
          time() - max by (cluster, namespace, job) (max_over_time(coterie_backup_last_served_timestamp_seconds[25h])) > 25 * 3600
          and on (cluster, namespace, job) last_over_time(coterie_backup_last_served_timestamp_seconds[1d] offset 25h)
          and on (cluster, namespace, job) last_over_time(coterie_backup_last_served_timestamp_seconds[10m])
          unless on (cluster, namespace, job) coterie_continuous_backup_lag_seconds
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: No member of {{ $labels.job }} has served a backup for 25 hours.
          runbook_url: docs/operations/alerts.md#coterienorecentbackup

      - alert: CoterieContinuousBackupFailing
        expr: max by (cluster, namespace, job) (coterie_continuous_backup_failing) == 1
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: The continuous backup of {{ $labels.job }} fails.
          runbook_url: docs/operations/alerts.md#coteriecontinuousbackupfailing

      - alert: CoterieContinuousBackupLagging
        expr: max by (cluster, namespace, job) (coterie_continuous_backup_lag_seconds) > 5 * 60
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The continuous backup of {{ $labels.job }} is {{ $value | humanizeDuration }} behind.
          runbook_url: docs/operations/alerts.md#coteriecontinuousbackuplagging

      # Only the uploader has the gauge, so the two rules above are silent without one.
      - alert: CoterieContinuousBackupStopped
        expr: |
          group by (cluster, namespace, job) (last_over_time(coterie_continuous_backup_lag_seconds[1d]))
          unless on (cluster, namespace, job) coterie_continuous_backup_lag_seconds
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: No process of {{ $labels.job }} runs its continuous backup any more.
          runbook_url: docs/operations/alerts.md#coteriecontinuousbackupstopped

  # Every member reports all queues and crons. With authentication, the labels with their names are absent.
  - name: coterie-jobs
    rules:
      - alert: CoterieJobsFailed
        expr: max by (cluster, namespace, job, key_namespace, queue) (coterie_queue_jobs{state="failed"}) > 0
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.job }} has failed jobs ({{ $value }}){{ with $labels.queue }} in the queue {{ $labels.key_namespace }}{{ . }}{{ end }}."
          runbook_url: docs/operations/alerts.md#coteriejobsfailed

      # The gauge is 0 for a paused queue.
      - alert: CoterieJobsOverdue
        expr: max by (cluster, namespace, job, key_namespace, queue) (coterie_queue_oldest_due_seconds) > 10 * 60
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "A due job of {{ $labels.job }}{{ with $labels.queue }} in the queue {{ $labels.key_namespace }}{{ . }}{{ end }} has waited {{ $value | humanizeDuration }} for a worker."
          runbook_url: docs/operations/alerts.md#coteriejobsoverdue

      - alert: CoterieCronFailing
        expr: max by (cluster, namespace, job, key_namespace, cron) (coterie_cron_last_run_failed) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ with $labels.cron }}The cron {{ $labels.key_namespace }}{{ . }}{{ else }}A cron{{ end }} of {{ $labels.job }} has failed, and not completed since."
          runbook_url: docs/operations/alerts.md#coteriecronfailing

      - alert: CoterieCronOverdue
        expr: max by (cluster, namespace, job, key_namespace, cron) (coterie_cron_overdue_seconds) > 10 * 60
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ with $labels.cron }}The cron {{ $labels.key_namespace }}{{ . }}{{ else }}A cron{{ end }} of {{ $labels.job }} is {{ $value | humanizeDuration }} overdue."
          runbook_url: docs/operations/alerts.md#coteriecronoverdue

      # The rules above take the maximum of the members, so one member with complete metrics is enough.
      - alert: CoterieMetricsIncomplete
        expr: |
          label_replace(max by (cluster, namespace, job) (coterie_queue_metrics_complete) == 0, "kind", "queues", "", "")
          or
          label_replace(max by (cluster, namespace, job) (coterie_cron_metrics_complete) == 0, "kind", "crons", "", "")
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: The metrics of {{ $labels.job }} lack some {{ $labels.kind }} or are outdated, so alerts can be missed.
          runbook_url: docs/operations/alerts.md#coteriemetricsincomplete
