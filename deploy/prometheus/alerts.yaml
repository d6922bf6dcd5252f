# Scrape all nodes of a cluster, and nothing else, under one `job`.
# An alert on a single metric also fires when no broker can judge. Each names its finding in odradek status, or why it has none.
groups:
  - name: odradek
    rules:
      - alert: OdradekNodeDown
        # finding: node-down
        expr: up == 0 and on (job) count by (job) (last_over_time(odradek_event_loop_delay_seconds[1d]))
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} does not answer scrapes."
      - alert: OdradekOutage
        expr: max by (job, code) (odradek_status_findings{severity="outage"}) > 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "Clients of {{ $labels.job }} fail ({{ $labels.code }}); odradek status says what to do."
      - alert: OdradekProblem
        expr: max by (job, code) (odradek_status_findings{severity="problem"}) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "Something is broken in {{ $labels.job }} ({{ $labels.code }}); odradek status says what to do."
      - alert: OdradekAtRisk
        expr: max by (job, code) (odradek_status_findings{severity="risk"}) > 0
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "A failure, a restart or time would harm {{ $labels.job }} ({{ $labels.code }}); odradek status says what to do."
      - alert: OdradekUnchecked
        expr: max by (job, code) (odradek_status_findings{severity="unchecked"}) > 0
        for: 6h
        labels: { severity: warning }
        annotations:
          summary: "A part of {{ $labels.job }} cannot be checked ({{ $labels.code }}); odradek status says what to do."
      - alert: OdradekNoActiveController
        # finding: no-controller, split-quorum
        expr: sum by (job) (kafka_controller_kafkacontroller_activecontrollercount) != 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.job }} has {{ $value }} active controllers instead of one."
      - alert: OdradekVoterDown
        # finding: voter-down
        expr: max by (job, voter) (odradek_quorum_voter_state{state="silent"}) == 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Voter {{ $labels.voter }} of {{ $labels.job }} does not fetch the metadata log, so the quorum survives fewer failures."
      - alert: OdradekVoterReplaced
        # finding: voter-replaced
        expr: max by (job, voter) (odradek_quorum_voter_state{state="replaced"}) == 1
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "Controller {{ $labels.voter }} of {{ $labels.job }} has a new disk, and the quorum still has its old voter; odradek doctor says what to do."
      - alert: OdradekControllerWithoutVote
        # finding: controller-without-vote
        expr: odradek_quorum_controller_without_vote == 1
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is a controller but no voter; run odradek controllers replace on it."
      - alert: OdradekControllerAddressRejected
        # finding: controller-address
        expr: max by (job) (odradek_quorum_rejected_addresses) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "A controller of {{ $labels.job }} advertises an address that the others cannot reach; odradek doctor names it."
      - alert: OdradekElectionsRepeating
        # no finding: it is a rate over time, and a verdict sees one moment.
        expr: max by (job) (delta(kafka_server_raft_metrics_current_epoch[5m])) > 10
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "The controllers of {{ $labels.job }} keep electing a leader; check their advertised addresses and their disks."
      - alert: OdradekMetadataBehind
        # finding: metadata-behind
        expr: max by (job) (kafka_server_raft_metrics_high_watermark) - on (job) group_right () kafka_server_broker_metadata_metrics_last_applied_record_offset > 1000
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is {{ $value }} records behind the metadata log."
      - alert: OdradekClockWrong
        # finding: clock
        expr: abs(odradek_clock_timestamp_seconds - timestamp(odradek_clock_timestamp_seconds)) > 60
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "The clock of {{ $labels.instance }} differs from that of Prometheus by {{ $value | humanizeDuration }}."
      - alert: OdradekOfflinePartitions
        # finding: offline-partitions
        expr: max by (job) (kafka_controller_kafkacontroller_offlinepartitionscount) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} partitions of {{ $labels.job }} have no leader."
      - alert: OdradekUnderMinIsr
        # finding: under-min-isr
        expr: sum by (job) (kafka_server_replicamanager_underminisrpartitioncount) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} partitions of {{ $labels.job }} reject acks=all."
      - alert: OdradekUnderReplicated
        # finding: under-replicated
        expr: sum by (job) (kafka_server_replicamanager_underreplicatedpartitions) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} partitions of {{ $labels.job }} have a replica that is not in sync."
      - alert: OdradekBrokerFenced
        # finding: node-down, node-fenced
        expr: max by (job) (kafka_controller_kafkacontroller_fencedbrokercount) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} registered brokers of {{ $labels.job }} are down."
      - alert: OdradekOfflineReplicas
        # finding: out-of-sync, disk-offline
        expr: kafka_server_replicamanager_offlinereplicacount > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has offline replicas."
      - alert: OdradekLogDirectoryOffline
        # finding: disk-offline
        expr: kafka_log_logmanager_logdirectoryoffline == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The disk of {{ $labels.logDirectory }} on {{ $labels.instance }} has failed."
      - alert: OdradekDiskFull
        # finding: disk-full
        expr: odradek_log_producers_refused == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.logDirectory }} on {{ $labels.instance }} is full, and producers are refused."
      - alert: OdradekDiskFilling
        # finding: disk-nearly-full
        expr: odradek_log_directory_usable_bytes / odradek_log_directory_total_bytes < 0.15
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.logDirectory }} on {{ $labels.instance }} has {{ $value | humanizePercentage }} of its disk free."
      - alert: OdradekDiskFullSoon
        # finding: disk-filling, budget-filling
        expr: odradek_log_space_full_seconds < 86400
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "At this rate, {{ $labels.logDirectory }} on {{ $labels.instance }} rejects producers in {{ $value | humanizeDuration }}."
      - alert: OdradekDiskBudgetBlocked
        # finding: budget-filling, budget-reached
        expr: odradek_log_budget_blocked == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} is near its disk budget and may delete no more; odradek status says why."
      - alert: OdradekUnreadRecordsExpiring
        # finding: unread-expiring
        expr: sum by (job, group, topic) (odradek_group_unread_expiring_records) > 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "Group {{ $labels.group }} has not committed {{ $value }} records of {{ $labels.topic }} near or beyond its retention."
      - alert: OdradekUnreadRecordsDeleted
        # finding: unread-deleted
        expr: sum by (job, group, topic) (odradek_group_unread_deleted_records) > 0
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} records of {{ $labels.topic }} were deleted before group {{ $labels.group }} committed them."
      - alert: OdradekDiskStalled
        # finding: disk-stalled
        expr: odradek_log_directory_state{state="stalled"} == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The disk of {{ $labels.logDirectory }} on {{ $labels.instance }} does not complete writes."
      - alert: OdradekDiskSlow
        # finding: disk-slow
        expr: avg_over_time(odradek_log_directory_state{state="slow"}[5m]) > 0.25
        labels: { severity: warning }
        annotations:
          summary: "The fsyncs of {{ $labels.logDirectory }} on {{ $labels.instance }} often take more than half a second."
      - alert: OdradekBrokerUnreachable
        # finding: broker-unreachable
        expr: count by (job, broker) (odradek_broker_unreachable) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} brokers of {{ $labels.job }} cannot reach broker {{ $labels.broker }}."
      - alert: OdradekBrokerLoginStale
        # finding: broker-login-stale
        expr: odradek_broker_login_stale == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The cluster does not accept the SCRAM password of {{ $labels.instance }}, whose new connections to other nodes fail."
      - alert: OdradekNotForwarded
        # finding: not-forwarded
        expr: count by (job, listener, broker) (odradek_sni_route_blocked) > 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} brokers of {{ $labels.job }} cannot forward to broker {{ $labels.broker }} on listener {{ $labels.listener }}."
      - alert: OdradekClientWithoutServerName
        # finding: client-without-server-name
        expr: max by (job) (odradek_sni_clients_without_name) > 0
        labels: { severity: warning }
        annotations:
          summary: "A client of {{ $labels.job }} sends no TLS server name, and reaches the wrong brokers; odradek doctor names it."
      - alert: OdradekCommittedRecordsSetAside
        # finding: records-set-aside
        expr: odradek_log_set_aside_committed > 0
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has committed records that their leader lacks; odradek recover --print shows them."
      - alert: OdradekCorruptPartition
        # finding: log-unloadable, repair-waits
        expr: odradek_log_damaged_partitions > 0
        labels: { severity: critical }
        annotations:
          summary: "A corrupt partition failed to load on {{ $labels.instance }}."
      - alert: OdradekCorruptBatch
        # finding: range-repairing, range-lost
        expr: increase(odradek_log_corrupt_batches_total[1h]) > 0
        labels: { severity: critical }
        annotations:
          summary: "Corruption was found on {{ $labels.instance }}; odradek doctor shows whether it is repaired."
      - alert: OdradekCorruptionRepaired
        # finding: range-repaired, replica-repaired, metadata-log-repair
        expr: odradek_log_recent_corruption_repairs > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has replaced a corrupt log within the last day."
      - alert: OdradekRepairWaits
        # finding: repair-waits
        expr: odradek_replica_repairs{state="waiting"} > 0
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: "A replica on {{ $labels.instance }} cannot be repaired; odradek doctor says why."
      - alert: OdradekDiskCorrupts
        # finding: disk-corrupts
        expr: odradek_log_directory_suspect > 0
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.logDirectory }} on {{ $labels.instance }} was corrupt repeatedly; replace its disk."
      - alert: OdradekCompactionStopped
        # finding: compaction-stopped
        expr: kafka_log_logcleanermanager_uncleanable_partitions_count > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Compaction has stopped for a partition on {{ $labels.instance }}."
      - alert: OdradekEventLoopSlow
        # no finding: the tolerable delay depends on the applications. Single stalls are event-loop-blocked.
        expr: odradek_event_loop_delay_seconds{quantile="0.99"} > 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Requests to {{ $labels.instance }} wait for its event loop."
      - alert: OdradekMemoryHigh
        # no finding: use near the limit can be normal. A node that is killed for it is node-down.
        expr: odradek_memory_anonymous_bytes / odradek_memory_limit_bytes > 0.9
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its memory limit."
      - alert: OdradekOpenFilesHigh
        # no finding: a node limits its own connections and open segments, so this is for capacity planning.
        expr: process_open_fds / process_max_fds > 0.8 and on (job, instance) odradek_memory_limit_bytes
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its open file limit."
      - alert: OdradekRestarting
        # no finding: a node does not remember its earlier runs. One that is mostly down is node-down.
        expr: changes(process_start_time_seconds[30m]) > 3 and on (job, instance) odradek_memory_limit_bytes
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has restarted {{ $value }} times in 30 minutes."
      - alert: OdradekConsumerLag
        # no finding: the tolerable lag depends on the application. A group that stands still is group-stalled.
        expr: max by (job, group) (odradek_group_lag_seconds) > 900
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Group {{ $labels.group }} is {{ $value | humanizeDuration }} behind."
      - alert: OdradekDeadLettersFailing
        # no finding: it is a rate over time, and a verdict sees one moment.
        expr: rate(kafka_server_sharegroupmetrics_deadletterqueuefailedproducerequests_total[5m]) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "Share group {{ $labels.group }} cannot write to its dead-letter topic."
      - alert: OdradekTieredStorageFailing
        # finding: remote-tier-failing
        expr: odradek_remote_storage_healthy == 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Requests to tiered storage fail on {{ $labels.instance }}."
      - alert: OdradekBalancerWaiting
        # no finding: a waiting job harms no client, and a broker that it waits for has its own finding.
        expr: max by (job) (odradek_balancer_waiting) == 1
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: "A drain or balance of {{ $labels.job }} cannot proceed; odradek balance --status says why."
      - alert: OdradekBackupOld
        # finding: backup-overdue
        expr: max by (job) (odradek_backup_age_seconds) > 3600
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The last backup of {{ $labels.job }} is {{ $value | humanizeDuration }} old; the backup's log says why."
      - alert: OdradekBackupDown
        # finding: backup-overdue
        expr: max by (job) (last_over_time(odradek_backup_age_seconds[1d])) unless max by (job) (odradek_backup_age_seconds)
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "The backup process of {{ $labels.job }} does not answer scrapes."
      - alert: OdradekBackupIncomplete
        # no finding: only the backup's process and its location know what it lacks.
        expr: sum by (job) (increase(odradek_backup_problems_total[1h])) > 0
        labels: { severity: warning }
        annotations:
          summary: "A backup of {{ $labels.job }} lacks something; odradek backup --list says what."
      - alert: OdradekRestoreUnfinished
        # finding: restore-unfinished
        expr: max by (job) (odradek_restore_unfinished_topics) > 0
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} topics of {{ $labels.job }} are read-only, because a restore has not finished."
      - alert: OdradekMirrorBehind
        # finding: mirror-lagging
        expr: max by (job, mirror, topic) (odradek_mirror_lag_seconds) > 300
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "A failover of mirror {{ $labels.mirror }} would lose {{ $value | humanizeDuration }} of {{ $labels.topic }}."
      - alert: OdradekMirrorOffsetsBehind
        # no finding: a group may have been moved to the standby on purpose. Errors are mirror-failed.
        expr: max by (job, mirror) (odradek_mirror_offsets_lag_seconds) > 300 or max by (job, mirror) (odradek_mirror_unfollowed_groups) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The committed offsets of mirror {{ $labels.mirror }} no longer follow; odradek mirror describe says why."
      - alert: OdradekMirrorStateMissing
        # finding: mirrors
        expr: max by (job, mirror) (odradek_mirror_state_missing) == 1
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "Mirror {{ $labels.mirror }} is not copying: __odradek_mirrors is offline, or its records are lost."
      - alert: OdradekMirrorSourceMissing
        # finding: mirror-failed
        expr: max by (job, mirror, topic) (odradek_mirror_source_missing) == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The source of mirror {{ $labels.mirror }} has deleted {{ $labels.topic }}; fail over the copy, or delete it."
      - alert: OdradekMirrorPaused
        # finding: mirror-paused, mirror-failed
        expr: max by (job, mirror, topic) (odradek_mirror_paused) == 1
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "Mirror {{ $labels.mirror }} has paused {{ $labels.topic }}; odradek mirror describe says why."
      - alert: OdradekConnectTaskFailed
        # finding: connector-failed
        expr: max by (job, connector, task) (odradek_connect_task_failed) == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Task {{ $labels.task }} of connector {{ $labels.connector }} has failed; its status has the trace."
      - alert: OdradekConnectTaskStalled
        # finding: connector-stalled
        expr: max by (job, connector, task) (odradek_connect_task_stalled_seconds) > 300
        labels: { severity: critical }
        annotations:
          summary: "Task {{ $labels.task }} of connector {{ $labels.connector }} has made no progress for {{ $value | humanizeDuration }}; its status says why."
      - alert: OdradekConnectRecordsDropped
        # no finding: it is a rate over time, and errors.tolerance asks for it.
        # The second part catches what a task dropped before its first scrape.
        expr: sum by (job, connector) (increase(odradek_connect_task_dropped_records_total[1h])) > 0 or sum by (job, connector) (odradek_connect_task_dropped_records_total unless odradek_connect_task_dropped_records_total offset 1h) > 0
        labels: { severity: warning }
        annotations:
          summary: "Connector {{ $labels.connector }} has dropped records; its status has the last cause."
      - alert: OdradekConnectTablesIncomplete
        # finding: copy-incomplete
        expr: max by (job, connector) (odradek_connect_task_incomplete_tables) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Connector {{ $labels.connector }} has {{ $value }} incomplete tables; its status has the reasons and remedies."
      - alert: OdradekConnectSnapshotUnfinished
        # no finding: the status topic does not say when a snapshot began, and a large one takes hours.
        expr: max by (job, connector) (odradek_connect_task_snapshotting_tables) > 0
        for: 6h
        labels: { severity: warning }
        annotations:
          summary: "Connector {{ $labels.connector }} has been snapshotting for 6 hours; its status names the tables."
      - alert: OdradekCertificateExpiring
        # finding: node-certificate-expiring, listener-certificate-expiring
        expr: min by (job, instance, listener, store) (odradek_tls_certificate_expiry_timestamp_seconds) - time() < 14 * 86400
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "The {{ $labels.store }} store of listener {{ $labels.listener }} on {{ $labels.instance }} expires in {{ $value | humanizeDuration }}."
      - alert: OdradekCertificateNotReloaded
        # finding: tls-files-rejected
        expr: max by (job, instance, listener) (odradek_tls_reload_failed) == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Listener {{ $labels.listener }} on {{ $labels.instance }} cannot use its new certificates; the node's log says why."
      - alert: OdradekFailedLogins
        # no finding: it is a rate over time, and any stranger could cause it.
        expr: sum by (job, instance, listener) (increase(kafka_server_socket_server_metrics_failed_authentication_total[10m]) + increase(kafka_server_socket_server_metrics_failed_reauthentication_total[10m])) > 20
        labels: { severity: warning }
        annotations:
          summary: "Listener {{ $labels.listener }} on {{ $labels.instance }} rejects many logins; the node's log says why."
      - alert: OdradekFailedHttpLogins
        # no finding: it is a rate over time, and any stranger could cause it.
        expr: sum by (job, instance) (increase(odradek_http_failed_authentication_total[10m])) > 20
        labels: { severity: warning }
        annotations:
          summary: "The HTTP listener of {{ $labels.instance }} rejects many logins; the node's log says why."
      - alert: OdradekAuditEventsLost
        # finding: audit-lost
        expr: sum by (job, instance) (increase(odradek_audit_events_lost_total[1h])) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has lost audit events; its log says why, and still names the changes."
