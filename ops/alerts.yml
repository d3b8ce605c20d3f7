# Prometheus alerting rules. A critical alert means that callers are affected now; a warning should be handled today.
groups:
  - name: commons
    rules:
      - alert: CommonsNodeDown
        expr: up{job=~"commons.*"} == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot be scraped"
          description: "Start the node, or check the token. `commons doctor` shows how many more failures the cluster tolerates."

      - alert: CommonsClusterDown
        expr: max by (job) (up{job=~"commons.*"}) unless (max by (job) (commons_ready) == 1)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No node of {{ $labels.job }} is ready"
          description: "GET /readyz says what each node waits for. Start the nodes that are down."

      - alert: CommonsNodeNotReady
        expr: commons_ready == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is not ready to serve calls"
          description: "GET /readyz says what the node waits for."

      - alert: CommonsGroupWithoutLeader
        expr: max by (job) (commons_cluster_leaderless_groups) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Part of the data of {{ $labels.job }} is unavailable"
          description: "`commons doctor` names the groups and the nodes they need."

      - alert: CommonsNoRedundancy
        expr: max by (job) (commons_tolerated_failures) == 0 and count by (job) (up) >= 3
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "One more failure would stop part of {{ $labels.job }}"
          description: "`commons doctor` names the node that is down or does not replicate."

      - alert: CommonsLinkBroken
        expr: commons_link_broken == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The link from {{ $labels.instance }} to {{ $labels.to }} is broken or loses packets"
          description: "Both nodes are running, so remove neither. Check firewalls, routes and the MTU."

      - alert: CommonsDnsFails
        expr: commons_dns_failing == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot look up other nodes in time"
          description: "`commons doctor` shows the name and the name server."

      - alert: CommonsReplicasStalled
        expr: max by (job, holder) (commons_stalled_replicas) > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Replicas on {{ $labels.holder }} of {{ $labels.job }} do not advance"
          description: "Check that node's disk and links. `commons doctor` names the groups."

      - alert: CommonsCallsFail
        expr: sum by (job, service) (rate(commons_call_errors_total{code=~"50[0234]"}[5m]))
          / sum by (job, service) (rate(commons_calls_total[5m])) > 0.02
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "More than 2 % of the calls to {{ $labels.service }} fail"
          description: "`commons trace --slow` lists them with their reasons."

      - alert: CommonsCallsSlow
        expr: histogram_quantile(0.99, sum by (job, service, le) (rate(commons_call_duration_seconds_bucket{service!="_", endpoint!="Take"}[5m]))) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The 99th percentile of calls to {{ $labels.service }} is over one second"
          description: "`commons trace --slow` lists slow calls, and `commons trace ID` shows where one spent its time."

      - alert: CommonsOverloaded
        expr: sum by (job, instance) (rate(commons_call_errors_total{reason="overloaded"}[5m])) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is overloaded and refuses calls"
          description: "`commons top` and `commons tree` show the busiest endpoints and entities."

      - alert: CommonsDiskLow
        expr: commons_disk_low == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} is nearly full"
          description: "Delete data, enlarge the disk, or add a node."

      - alert: CommonsDiskFull
        expr: commons_disk_full == 1
        for: 0m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} refuses writes because its disk is full"
          description: "Deletes still work. Delete data, enlarge the disk, or add a node."

      - alert: CommonsDiskSlow
        expr: histogram_quantile(0.99, rate(commons_fsync_duration_seconds_bucket[5m])) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Fsyncs of {{ $labels.instance }} take over 100 ms"
          description: "Look for other users of its disk, or `commons drain` the node."

      - alert: CommonsWritesStalled
        expr: avg_over_time(commons_state_stalled[5m]) > 0.2
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Compaction on {{ $labels.instance }} does not keep up"
          description: "Write less, give it a faster disk, or add a node."

      - alert: CommonsReplicaBehind
        expr: max by (job) (commons_cluster_lag_entries) > 10000
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "A voter of {{ $labels.job }} is far behind its leader"
          description: "`commons groups` shows the lag of each replica."

      - alert: CommonsMovesStuck
        expr: max by (job) (commons_cluster_moves) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "Replicas of {{ $labels.job }} have been moving for an hour"
          description: "`commons moves` says what they wait for."

      - alert: CommonsClocksApart
        expr: max by (job) (commons_clock_offset_seconds) > 0.25
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The clocks of {{ $labels.job }} drift apart"
          description: "Check NTP. A node whose clock is off by 500 ms stops leading groups. `commons doctor` says if a jump needs confirmation."

      - alert: CommonsMessagesWait
        expr: max by (job, service) (commons_outbox_age_seconds) > 60
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Messages of {{ $labels.service }} have been undelivered for over a minute"
          description: "`commons outbox` shows their receivers, and `commons doctor` shows what blocks them."

      - alert: CommonsMessagesParked
        expr: sum by (job, service) (commons_parked_messages) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.service }} has dead letters: messages that failed and have no caller to report to"
          description: "`commons parked` shows why. Retry or drop them."

      - alert: CommonsRunsFail
        expr: time() - max by (job) (commons_failed_run_timestamp_seconds) < 3600
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "A run of a workflow in {{ $labels.job }} has failed in the last hour"
          description: "`commons doctor` names the account and the workflow."

      - alert: CommonsDeadLetters
        expr: time() - max by (job, kind) (commons_dead_letter_timestamp_seconds) < 3600
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} has given up a message or an event in the last hour ({{ $labels.kind }})"
          description: "`commons doctor` names the account, and the class or the topic."

      - alert: CommonsTriggersBehind
        expr: max by (job) (commons_trigger_delay_seconds) > 900
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Events in {{ $labels.job }} have waited over 15 minutes for a function or a workflow"
          description: "`commons doctor` names it. Its log shows whether it fails or is too slow."

      - alert: CommonsTimersLate
        expr: max by (job, service) (commons_timer_delay_seconds) > 60
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Timers of {{ $labels.service }} are over a minute late"
          description: "`commons timers` lists them. A full disk or a wrong clock holds them back."

      - alert: CommonsBackupProblem
        expr: max by (job) (commons_backup_problems) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Backups of {{ $labels.job }} fail, go somewhere else, or need a secret that may not be saved"
          description: "`commons doctor` says which, and what to do."

      - alert: CommonsBackupOld
        expr: min by (job) (commons_backup_age_seconds) > 26 * 3600
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The last backup of {{ $labels.job }} is over 26 hours old"
          description: "Run `commons backup create`. If a schedule is set, `commons doctor` shows why it fails."

      - alert: CommonsNoBackup
        expr: max by (job) (commons_paused) unless max by (job) (commons_backup_age_seconds)
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} has never been backed up"
          description: "Run `commons backup create`, or set a schedule."

      - alert: CommonsRestorePointOld
        expr: min by (job) (commons_restore_point_age_seconds) > 300
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The newest restore point of {{ $labels.job }} is over five minutes old"
          description: "Later writes would be lost with all nodes. `commons doctor` says why the log archive is behind."

      - alert: CommonsArchiveGap
        expr: max by (job) (commons_archive_gap) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The latest writes of {{ $labels.job }} cannot be restored"
          description: "The next backup ends the gap in the log archive. `commons doctor` shows its cause."

      - alert: CommonsWritesLost
        expr: max by (job) (commons_archive_lost_writes) > 0
        for: 0m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} has lost acknowledged writes through a rollback of its disks, or a clone shares its backups"
          description: "`commons doctor` gives the remedy for each cause."

      - alert: CommonsPaused
        expr: max by (job) (commons_paused) == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} was restored, and its timers, jobs and outbound calls are paused"
          description: "Run `commons resume`, unless this cluster is a drill."

      - alert: CommonsFilesRunOut
        expr: process_open_fds{job=~"commons.*"} / process_max_fds > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is close to its limit of open files"
          description: "Raise the hard limit (LimitNOFILE)."

      - alert: CommonsRowsDamaged
        expr: commons_scrub_failing == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has stored rows that cannot be read"
          description: "Its log names the damage. It replaces its data by itself once the cluster can do without it."

      - alert: CommonsReplicasDiffer
        expr: max by (job) (commons_replicas_differing) > 0
        labels: {severity: critical}
        annotations:
          summary: "The replicas of a group have different rows"
          description: "Run commons doctor, which names the replica and the command that replaces it."

      - alert: CommonsCertificateExpires
        expr: (commons_tls_expiry_timestamp_seconds > 0) - time() < 7 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The TLS certificate of {{ $labels.instance }} expires within a week, or has expired"
          description: "Replace the files of --tls-cert and --tls-key. The node loads them within a second."
