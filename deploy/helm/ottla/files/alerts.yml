# Alerts for an Ottla cluster. docs/runbook.md has a section for each, with its diagnosis and fix. If
# you change a threshold, also change it in deploy/prometheus/tests.
#   critical  act now: writes are failing, or data is at risk
#   warning   investigate today
groups:
  - name: ottla-data
    rules:
      - alert: OttlaOfflinePartitions
        expr: max by (cluster) (kafka_controller_kafkacontroller_offlinepartitionscount) > 0
        for: 15s
        labels:
          severity: critical
        annotations:
          summary: "{{ $value }} partitions have no leader"
          description: These partitions cannot be written or read until one of their replicas is back online.
          runbook: docs/runbook.md#ottlaofflinepartitions
      - alert: OttlaUnderMinIsr
        expr: sum by (cluster) (kafka_server_replicamanager_underminisrpartitioncount) > 0
        for: 15s
        labels:
          severity: critical
        annotations:
          summary: "{{ $value }} partitions have fewer in-sync replicas than min.insync.replicas"
          description: Writes with acks=all to these partitions are rejected.
          runbook: docs/runbook.md#ottlaunderminisr
      - alert: OttlaUnderReplicated
        expr: sum by (cluster) (kafka_server_replicamanager_underreplicatedpartitions) > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $value }} partitions are under-replicated"
          description: No data is lost, but one more failure may block writes.
          runbook: docs/runbook.md#ottlaunderreplicated
      - alert: OttlaUncleanLeaderElection
        # increase() still sees the election if the broker that counted it has died since.
        expr: >-
          sum by (cluster)
          (increase(kafka_controller_controllerstats_uncleanleaderelections_total[10m])) > 0
        labels:
          severity: critical
        annotations:
          summary: An unclean leader election may have lost acknowledged records
          description: Records that were stored only on the unavailable replicas are lost.
          runbook: docs/runbook.md#ottlauncleanleaderelection
      - alert: OttlaDivergedReplica
        expr: ottla_replica_diverged_count > 0
        labels:
          severity: critical
        annotations:
          summary: A follower on {{ $labels.instance }} holds committed records that its leader lacks
          description: It may have the only copy, and stays out of the ISR until an operator decides.
          runbook: docs/runbook.md#ottladivergedreplica

  - name: ottla-controller
    rules:
      - alert: OttlaNoActiveController
        # A broker that is down counts as not being the controller.
        expr: >-
          sum by (cluster)
          (kafka_controller_kafkacontroller_activecontrollercount or 0 * up{job="ottla"}) == 0
        for: 15s
        labels:
          severity: critical
        annotations:
          summary: The cluster has no active controller
          description: Leaders cannot be elected and topics cannot be created. Partitions that have a leader keep working.
          runbook: docs/runbook.md#ottlanoactivecontroller
      - alert: OttlaSeveralActiveControllers
        expr: sum by (cluster) (kafka_controller_kafkacontroller_activecontrollercount) > 1
        for: 15s
        labels:
          severity: critical
        annotations:
          summary: "{{ $value }} brokers claim to be the active controller"
          description: A partitioned controller normally steps down quickly, but this overlap has persisted.
          runbook: docs/runbook.md#ottlaseveralactivecontrollers

  - name: ottla-brokers
    rules:
      - alert: OttlaBrokerDown
        expr: up{job="ottla"} == 0
        for: 15s
        labels:
          severity: critical
        annotations:
          summary: "Broker {{ $labels.instance }} is down"
          description: The broker has exited, is hung, or is still recovering its logs. Other brokers lead its partitions.
          runbook: docs/runbook.md#ottlabrokerdown
      # Service discovery drops a pod that has no address, so its `up` is absent and not 0.
      - alert: OttlaClusterVanished
        expr: >-
          group by (cluster) (present_over_time(up{job="ottla"}[1d]))
          unless on (cluster) up{job="ottla"}
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: Prometheus finds no broker of the cluster
          description: It found some within the last day. No other alert can fire for this cluster.
          runbook: docs/runbook.md#ottlaclustervanished
      - alert: OttlaBrokerNotReady
        expr: kafka_server_kafkaserver_brokerstate == 1
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "Broker {{ $labels.instance }} is fenced or still starting"
          description: The broker is up but leads no partitions. /health/ready gives the reason.
          runbook: docs/runbook.md#ottlabrokernotready
      - alert: OttlaEventLoopStalled
        expr: max_over_time(nodejs_eventloop_lag_max_seconds{job="ottla"}[1m]) > 1
        labels:
          severity: warning
        annotations:
          summary: "Broker {{ $labels.instance }} had an event loop stall of {{ $value | humanizeDuration }}"
          description: During a stall the broker neither serves clients nor replicates.
          runbook: docs/runbook.md#ottlaeventloopstalled
      - alert: OttlaFileDescriptors
        expr: process_open_fds{job="ottla"} / process_max_fds{job="ottla"} > 0.8
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "Broker {{ $labels.instance }} uses {{ $value | humanizePercentage }} of its file descriptors"
          description: When they run out, the broker cannot open logs or accept connections.
          runbook: docs/runbook.md#ottlafiledescriptors
      - alert: OttlaClientsRefused
        expr: sum without (listener, reason) (increase(ottla_connections_refused_total{reason=~"open files limit|max[.]connections.*"}[5m])) > 0
        labels:
          severity: warning
        annotations:
          summary: "Broker {{ $labels.instance }} is refusing client connections"
          description: The broker has reached a connection limit.
          runbook: docs/runbook.md#ottlaclientsrefused

  - name: ottla-storage
    rules:
      - alert: OttlaDiskFilling
        expr: ottla_storage_free_bytes / ottla_storage_total_bytes < 0.15
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $value | humanizePercentage }} of {{ $labels.directory }} on {{ $labels.instance }} is free"
          description: The broker stops appending to a directory with less than 256 MiB free.
          runbook: docs/runbook.md#ottladiskfilling
      - alert: OttlaDiskFull
        expr: ottla_storage_free_bytes < 320 * 1024 * 1024
        for: 15s
        labels:
          severity: critical
        annotations:
          summary: "{{ $value | humanize1024 }}B of {{ $labels.directory }} on {{ $labels.instance }} are free"
          description: Below 256 MiB free, the broker stops appending and its replicas drop out of the ISR.
          runbook: docs/runbook.md#ottladiskfull
      - alert: OttlaInodesLow
        expr: ottla_storage_free_inodes / (ottla_storage_total_inodes > 0) < 0.15
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $value | humanizePercentage }} of the inodes of {{ $labels.directory }} on {{ $labels.instance }} are free"
          description: A lack of inodes stops appends, as a full disk does.
          runbook: docs/runbook.md#ottlainodeslow
      - alert: OttlaOutOfInodes
        expr: ottla_storage_free_inodes < clamp_max(ottla_storage_total_inodes / 8, 5120)
        for: 15s
        labels:
          severity: critical
        annotations:
          summary: "{{ $value }} inodes of {{ $labels.directory }} on {{ $labels.instance }} are free"
          description: Below 4,096 free inodes, the broker stops appending and its replicas drop out of the ISR.
          runbook: docs/runbook.md#ottlaoutofinodes
      - alert: OttlaReplicaOffline
        expr: kafka_server_replicamanager_offlinereplicacount > 0
        for: 15s
        labels:
          severity: critical
        annotations:
          summary: "{{ $value }} replicas on {{ $labels.instance }} are offline"
          description: A storage error took them offline. The broker retries opening them automatically.
          runbook: docs/runbook.md#ottlareplicaoffline
      - alert: OttlaDamageFound
        expr: increase(ottla_storage_scrub_errors_total[1h]) > 0
        labels:
          severity: warning
        annotations:
          summary: "The scrubber found a damaged segment on {{ $labels.instance }}"
          description: The broker copies the replica again from its leader. The drive may be failing.
          runbook: docs/runbook.md#ottladamagefound
      - alert: OttlaDamageUnrepaired
        expr: ottla_storage_damaged_replicas > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "{{ $value }} damaged replicas on {{ $labels.instance }} cannot be repaired"
          description: Too few other replicas are in sync. A read of the damaged records takes the replica offline.
          runbook: docs/runbook.md#ottladamageunrepaired
      - alert: OttlaTooManyProducers
        expr: increase(ottla_producer_state_refusals_total[10m]) > 0
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} refuses new producers"
          description: New producers wait, because short-lived producers have filled the limit on producer states.
          runbook: docs/runbook.md#ottlatoomanyproducers
      - alert: OttlaRemoteObjectDamaged
        expr: increase(ottla_remote_damaged_reads_total[1h]) > 0
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} found a missing or damaged object of a tiered topic"
          description: Consumers cannot read past it. The object store may hold the only copy of its records.
          runbook: docs/runbook.md#ottlaremoteobjectdamaged
      - alert: OttlaLogDirectoryOffline
        expr: kafka_log_logmanager_offlinelogdirectorycount > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $value }} log directories on {{ $labels.instance }} are offline"
          description: A drive is dead or failing. The broker rebuilds its replicas in the other directories.
          runbook: docs/runbook.md#ottlalogdirectoryoffline
      - alert: OttlaStorageHangs
        expr: max_over_time(ottla_storage_oldest_operation_seconds[1m]) > 2
        labels:
          severity: warning
        annotations:
          summary: "The disk of {{ $labels.instance }} has not responded for {{ $value | humanizeDuration }}"
          description: Writes to its partitions wait, unless brokers with faster disks take over.
          runbook: docs/runbook.md#ottlastoragehangs
      - alert: OttlaSlowDisk
        expr: >-
          histogram_quantile(0.99,
          sum by (cluster, instance, le) (rate(ottla_log_flush_duration_seconds_bucket[5m]))) > 0.2
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The p99 fsync latency on {{ $labels.instance }} is {{ $value | humanizeDuration }}"
          description: This delays acks=all writes to every partition that the broker replicates.
          runbook: docs/runbook.md#ottlaslowdisk
      - alert: OttlaBrokerSetAside
        # The cause may change, which must not restart the wait.
        expr: max by (cluster, broker) (ottla_controller_broker_set_aside) > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "Broker {{ $labels.broker }} is set aside"
          description: Other brokers do its work. Check its disk, CPU limit and network; ottla cluster describe gives the reason.
          runbook: docs/runbook.md#ottlabrokersetaside
      - alert: OttlaBrokerSaturated
        # The cause may alternate, and a short pause should not restart the wait.
        expr: sum by (cluster, instance) (avg_over_time(ottla_broker_saturated[2m])) > 0.5
        for: 4m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} is saturated"
          description: It slows its clients down. Spread the leaders, add brokers, or set quotas.
          runbook: docs/runbook.md#ottlabrokersaturated
      - alert: OttlaReplicasNotSpread
        expr: max by (cluster) (ottla_controller_badly_spread_partitions) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "{{ $value }} partitions have replicas that share a rack or a machine"
          description: One failure can stop their writes. ottla cluster describe names the topics, and ottla cluster rebalance spreads them.
          runbook: docs/runbook.md#ottlareplicasnotspread
      - alert: OttlaVotersNotSpread
        expr: max by (cluster) (ottla_controller_badly_spread_voters) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "{{ $value }} voters share a rack or a machine"
          description: One failure can stop several voters. ottla cluster describe names them.
          runbook: docs/runbook.md#ottlavotersnotspread
      - alert: OttlaVoterMissing
        expr: max by (cluster) (ottla_controller_missing_voters) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $value }} voters are missing"
          description: The next failure or restart may leave no controller. ottla cluster describe names them.
          runbook: docs/runbook.md#ottlavotermissing
      - alert: OttlaSettingsDiffer
        expr: max by (cluster) (ottla_controller_differing_settings) > 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "The brokers disagree on {{ $value }} settings for logins or rights"
          description: What a client may do depends on the broker that it reaches. ottla cluster describe names the settings.
          runbook: docs/runbook.md#ottlasettingsdiffer
      - alert: OttlaRepairWaiting
        expr: max by (cluster) (ottla_controller_repair_waiting{reason!="delay"}) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "An automatic repair cannot proceed"
          description: Some partitions tolerate fewer failures meanwhile. ottla cluster describe gives the reason.
          runbook: docs/runbook.md#ottlarepairwaiting
      - alert: OttlaClockWrong
        expr: max by (cluster, job, instance) (abs(ottla_clock_offset_seconds)) > 5
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The clock of {{ $labels.instance }} differs from the other nodes' clocks"
          description: The broker uses the cluster time instead, but may not start again.
          runbook: docs/runbook.md#ottlaclockwrong

  - name: ottla-uploads
    rules:
      - alert: OttlaUploadsLate
        expr: ottla_remote_upload_pending_seconds > 900
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "An upload of {{ $labels.instance }} has been due for {{ $value | humanizeDuration }}"
          description: Tiered topics grow on the local disks until their records reach the object store.
          runbook: docs/runbook.md#ottlauploadslate
      - alert: OttlaTieredPartitionsUndecided
        expr: ottla_remote_undecided_partitions > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $value }} tiered partitions on {{ $labels.instance }} serve no clients"
          description: The object store has changes that the cluster does not know. Say whether they are its own or a clone's.
          runbook: docs/runbook.md#ottlatieredpartitionsundecided
      - alert: OttlaStoreSharedWithClone
        expr: ottla_remote_deletion_stopped == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Another cluster with the id of {{ $labels.cluster }} has written to its object store"
          description: Nothing is deleted from the store, so it keeps growing.
          runbook: docs/runbook.md#ottlastoresharedwithclone
      - alert: OttlaObjectsUnaccountedFor
        expr: ottla_remote_kept_notes > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The object store of {{ $labels.cluster }} has records that its metadata does not account for"
          description: They are neither served nor deleted.
          runbook: docs/runbook.md#ottlaobjectsunaccountedfor

  - name: ottla-consumers
    rules:
      # In a mirror, a group without members has only copied positions, which outlive the source's group.
      - alert: OttlaConsumerLagGrowing
        expr: >-
          kafka_consumergroup_lag_sum > 1000
          and delta(kafka_consumergroup_lag_sum[5m]) > 0
          unless (
            kafka_consumergroup_lag_sum and on (cluster, topic) ottla_mirror_lag
            unless on (cluster, consumergroup) kafka_consumergroup_members > 0
          )
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Group {{ $labels.consumergroup }} has growing lag on {{ $labels.topic }}: {{ $value }} records"
          description: The group consumes more slowly than producers write, or has stopped.
          runbook: docs/runbook.md#ottlaconsumerlaggrowing
      - alert: OttlaConsumerLate
        expr: >-
          kafka_consumergroup_group_max_lag_seconds > 300
          unless on (cluster, group) (
            kafka_consumergroup_group_lag_seconds and on (cluster, topic) ottla_mirror_lag
            unless on (cluster, group) (kafka_consumergroup_group_lag_seconds > 300 unless on (cluster, topic) ottla_mirror_lag)
            unless on (cluster, group) label_replace(kafka_consumergroup_members > 0, "group", "$1", "consumergroup", "(.*)")
          )
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Group {{ $labels.group }} is {{ $value | humanizeDuration }} behind"
          description: This is the age of the oldest record that the group has not committed.
          runbook: docs/runbook.md#ottlaconsumerlate
      - alert: OttlaUnreadRecordsExpiring
        expr: ottla_consumergroup_expiring_lag > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Group {{ $labels.consumergroup }} has not read for a week, and {{ $value }} records wait"
          description: The default retention keeps them for at most 37 days. Start the group or delete it.
          runbook: docs/runbook.md#ottlaunreadrecordsexpiring
      - alert: OttlaShareRecordsFailing
        expr: increase(ottla_share_queue_exhausted_total[10m]) > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "Queue {{ $labels.group }} has jobs that used up their attempts"
          description: They are dead letters, and run again after a redrive.
          runbook: docs/runbook.md#ottlasharerecordsfailing
      - alert: OttlaQueueNearRetention
        expr: ottla_consumergroup_retention_used_ratio > 0.75 unless on (cluster, topic) ottla_mirror_lag
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "Retention will delete unprocessed jobs of queue {{ $labels.consumergroup }} in {{ $labels.topic }}"
          description: The oldest unfinished job has used three quarters of retention.ms and the queue's hold.
          runbook: docs/runbook.md#ottlaqueuenearretention
      - alert: OttlaQueueKeepsTopicGrowing
        expr: max by (cluster, group, topic) (ottla_share_queue_problem{reason="topic-growing"} or (ottla_share_queue_held_bytes unless on (cluster, topic) ottla_mirror_lag))
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "Queue {{ $labels.group }} keeps a topic growing"
          description: Its unfinished jobs or dead letters outlast the default retention, and so do all later records.
          runbook: docs/runbook.md#ottlaqueuekeepstopicgrowing
      - alert: OttlaHeldTopicRefusesWrites
        expr: sum by (cluster, group, topic) (ottla_share_queue_held_bytes{refused="true"})
        for: 15s
        labels:
          severity: critical
        annotations:
          summary: "Topic {{ $labels.topic }} takes no writes because of queue {{ $labels.group }}"
          description: The queue keeps the topic's expired records, and a disk is nearly full.
          runbook: docs/runbook.md#ottlaheldtopicrefuseswrites
      - alert: OttlaQueueStuck
        expr: max by (cluster, group, reason) (ottla_share_queue_problem{stuck="true",reason!~"paused|handlers-busy|throttled"})
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Queue {{ $labels.group }} is stuck: {{ $labels.reason }}"
          description: Jobs cannot run. The command ottla queue describe shows the cause and the remedy.
          runbook: docs/runbook.md#ottlaqueuestuck
      - alert: OttlaQueueWaiting
        expr: max by (cluster, group, reason) (ottla_share_queue_problem{reason=~"paused|handlers-busy|throttled|job-held-long|jobs-isolated"})
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: "Jobs of queue {{ $labels.group }} have waited for half an hour: {{ $labels.reason }}"
          description: The queue is paused or throttled, or its handlers take unusually long.
          runbook: docs/runbook.md#ottlaqueuewaiting
      - alert: OttlaQueueJobsAtRisk
        expr: max by (cluster, group, reason) (ottla_share_queue_problem{reason=~"near-retention|dead-letter-topic-.+"})
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "Queue {{ $labels.group }} may lose jobs: {{ $labels.reason }}"
          description: Its backlog nears a retention limit, or its dead-letter topic is missing or compacted.
          runbook: docs/runbook.md#ottlaqueuejobsatrisk
      - alert: OttlaQueueLostJobs
        expr: max by (cluster, group, reason) (ottla_share_queue_problem{reason="jobs-lost"}) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "Queue {{ $labels.group }} has lost unfinished jobs"
          description: Retention, compaction or DeleteRecords removed them within the last hour.
          runbook: docs/runbook.md#ottlaqueuelostjobs
      - alert: OttlaQueueHasDeadLetters
        expr: max by (cluster, group) (ottla_share_queue_dead_letters) > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "Queue {{ $labels.group }} has dead letters"
          description: Their jobs were rejected or ran out of attempts, and wait for a redrive or a discard.
          runbook: docs/runbook.md#ottlaqueuehasdeadletters
      - alert: OttlaSchedulesStopped
        expr: sum by (cluster, topic, reason) (ottla_scheduled_stopped_records) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Scheduled records for {{ $labels.topic }} are stopped: {{ $labels.reason }}"
          description: They are kept, and delivery resumes when the cause is gone.
          runbook: docs/runbook.md#ottlaschedulesstopped

  - name: ottla-streams
    rules:
      # The application's instances export this series, so Prometheus must scrape them too.
      - alert: OttlaStreamsKeptRecords
        expr: sum by (cluster, application_id, reason) (increase(ottla_streams_dropped_records_total[1h])) > 0
        labels:
          severity: warning
        annotations:
          summary: "Application {{ $labels.application_id }} has kept records: {{ $labels.reason }}"
          description: It could not use them within the last hour. They wait for a redrive or a discard until they expire.
          runbook: docs/runbook.md#ottlastreamskeptrecords

  - name: ottla-transactions
    rules:
      - alert: OttlaTransactionOpenTooLong
        expr: ottla_transaction_oldest_open_seconds > 300
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "A transaction that {{ $labels.instance }} coordinates has been open for {{ $value | humanizeDuration }}"
          description: It blocks read_committed consumers of its partitions.
          runbook: docs/runbook.md#ottlatransactionopentoolong
      # The default transaction.max.timeout.ms is 15 minutes. Raise the threshold with that setting.
      - alert: OttlaTransactionHanging
        expr: ottla_partition_open_transaction_max_age_seconds > 1200
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "A partition on {{ $labels.instance }} has had an open transaction for {{ $value | humanizeDuration }}"
          description: It has outlived the maximum transaction timeout, and blocks read_committed consumers and compaction.
          runbook: docs/runbook.md#ottlatransactionhanging

  - name: ottla-backups
    rules:
      - alert: OttlaBackupLate
        expr: max by (cluster) (ottla_backup_late) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Scheduled backups are late"
          description: The newest complete restore point is more than two intervals old.
          runbook: docs/runbook.md#ottlabackuplate
  - name: ottla-mirrors
    rules:
      # The second part finds a first copy that has not gained on its source in an hour.
      - alert: OttlaMirrorStale
        expr: >-
          max by (cluster, topic) (ottla_mirror_stale) > 0
          or (
            max by (cluster, topic) (ottla_mirror_lag) >= max by (cluster, topic) (ottla_mirror_lag offset 1h > 0)
            unless max by (cluster, topic) (ottla_mirror_caught_up_age_seconds)
            unless max by (cluster, topic) (ottla_mirror_stopped) > 0
          )
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The mirror of {{ $labels.topic }} is stale"
          description: A failover would lose the records that were written since it was last caught up.
          runbook: docs/runbook.md#ottlamirrorstale
      - alert: OttlaMirrorStopped
        expr: max by (cluster, topic) (ottla_mirror_stopped) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "The mirror of {{ $labels.topic }} has stopped"
          description: It keeps its records, but copies no more until an operator acts.
          runbook: docs/runbook.md#ottlamirrorstopped
      # Stale and stopped mirrors have the alerts above.
      - alert: OttlaMirrorIncomplete
        expr: >-
          max by (cluster, kind, group, topic) (ottla_mirror_uncopied_age_seconds)
          unless on (cluster, topic) (ottla_mirror_stale > 0 or ottla_mirror_stopped > 0)
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Not copied from the source: {{ $labels.kind }} {{ $labels.group }}{{ $labels.topic }}"
          description: After a failover, it would be missing or out of date.
          runbook: docs/runbook.md#ottlamirrorincomplete
  - name: ottla-tls
    rules:
      - alert: OttlaCertificateExpiring
        expr: min by (cluster, job, instance) (ottla_tls_certificate_expiry_timestamp_seconds) - time() < 14 * 86400
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "A certificate of {{ $labels.instance }} expires within 14 days"
          description: Clients and other brokers cannot connect once it has expired.
          runbook: docs/runbook.md#ottlacertificateexpiring
      - alert: OttlaCertificateReloadFailing
        expr: max by (cluster, job, instance) (ottla_tls_reload_failing) == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} cannot load its changed TLS files"
          description: The previous files stay in use, but the broker would not start again.
          runbook: docs/runbook.md#ottlacertificatereloadfailing

  - name: ottla-monitor
    rules:
      - alert: OttlaProbesFailing
        expr: >-
          sum by (cluster) (rate(ottla_monitor_probes_total{result!="ok"}[2m]))
          / sum by (cluster) (rate(ottla_monitor_probes_total[2m])) > 0.05
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "More than 5 % of the monitor's probes fail"
          description: Clients cannot write records or read them back in time.
          runbook: docs/runbook.md#ottlaprobesfailing
      - alert: OttlaProbeBrokerUnavailable
        expr: max by (cluster, broker) (ottla_monitor_broker_available) == 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "Broker {{ $labels.broker }} serves no probes"
          description: It is down, unreachable for clients, or leads no probe partition.
          runbook: docs/runbook.md#ottlaprobebrokerunavailable
      - alert: OttlaProbesSlow
        expr: >-
          histogram_quantile(0.99, sum by (cluster, broker, le)
          (rate(ottla_monitor_end_to_end_latency_seconds_bucket[5m]))) > 0.5
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Probes through broker {{ $labels.broker }} are slow"
          description: The p99 of the end-to-end latency is above 500 ms.
          runbook: docs/runbook.md#ottlaprobesslow
      - alert: OttlaProbesLost
        expr: sum by (cluster) (increase(ottla_monitor_records_lost_total[10m])) > 0
        labels:
          severity: critical
        annotations:
          summary: "Acknowledged probe records were lost"
          description: Other topics may have lost acknowledged records too.
          runbook: docs/runbook.md#ottlaprobeslost
      - alert: OttlaProbesDuplicated
        expr: sum by (cluster) (increase(ottla_monitor_records_duplicated_total[10m])) > 0
        labels:
          severity: warning
        annotations:
          summary: "Probe records were duplicated"
          description: An idempotent producer had a record stored twice.
          runbook: docs/runbook.md#ottlaprobesduplicated
      - alert: OttlaMonitorDown
        expr: up{job="ottla-monitor"} == 0 or ottla_monitor_topic_ready == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The monitor at {{ $labels.instance }} is not working"
          description: It cannot be scraped, or cannot read or maintain its probe topic.
          runbook: docs/runbook.md#ottlamonitordown
  - name: ottla-schedules
    rules:
      - alert: OttlaSchedulesOverdue
        expr: max by (cluster, topic) (ottla_scheduled_overdue_seconds) > 60
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Scheduled records for {{ $labels.topic }} are overdue"
          description: The oldest has been due for more than a minute.
          runbook: docs/runbook.md#ottlaschedulesoverdue
      - alert: OttlaTimeZonesOutdated
        expr: sum by (cluster) (increase(ottla_scheduled_outdated_zone_runs_total[1d])) > 0
        labels:
          severity: warning
        annotations:
          summary: Recurring records may run at the wrong hour
          description: The time zone data of the brokers' Node is outdated.
          runbook: docs/runbook.md#ottlatimezonesoutdated
      - alert: OttlaSchedulesDropped
        expr: sum by (cluster, reason) (increase(ottla_scheduled_dropped_total[10m])) > 0
        labels:
          severity: warning
        annotations:
          summary: "Scheduled records were dropped: {{ $labels.reason }}"
          description: Their topic was deleted.
          runbook: docs/runbook.md#ottlaschedulesdropped
  - name: ottla-connect
    rules:
      # A connector that fails and recovers again and again is rarely seen retrying.
      - alert: OttlaConnectorFailing
        expr: >-
          max by (cluster, connector) (ottla_connector_state{state="retrying"}) == 1
          or sum by (cluster, connector) (increase(ottla_connector_errors_total[3m])) > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "Connector {{ $labels.connector }} keeps failing"
          description: It retries by itself, and falls behind meanwhile.
          runbook: docs/runbook.md#ottlaconnectorfailing
      - alert: OttlaConnectorDown
        expr: >-
          max by (cluster, connector) (max_over_time(ottla_connector_state[1d]))
          unless on (cluster, connector) ottla_connector_state{state=~"running|snapshot|retrying"} == 1
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "No copy of connector {{ $labels.connector }} is at work"
          description: Nothing is copied. A source's slot holds WAL until it runs again.
          runbook: docs/runbook.md#ottlaconnectordown
      - alert: OttlaConnectProcessDown
        expr: up{job="ottla-connect"} == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The connectors at {{ $labels.instance }} cannot be scraped"
          description: It has stopped, or its metrics are at another address.
          runbook: docs/runbook.md#ottlaconnectprocessdown
      # Changes wait for a snapshot, and the lag of a sink to files grows until it writes a file.
      - alert: OttlaConnectorLagging
        expr: >-
          (max by (cluster, connector) (ottla_connector_lag_seconds) > 60
          unless on (cluster, connector) ottla_connector_state{state="snapshot"} == 1)
          or sum by (cluster, connector) (min_over_time(ottla_connector_lag_records[1h])) > 100000
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "Connector {{ $labels.connector }} is behind"
          description: Its target lacks recent changes.
          runbook: docs/runbook.md#ottlaconnectorlagging
      - alert: OttlaConnectorRefusingRecords
        expr: sum by (cluster, connector) (increase(ottla_connector_refused_records_total[1h])) > 0
        labels:
          severity: warning
        annotations:
          summary: "Connector {{ $labels.connector }} has refused records"
          description: They wait in its dead letter topic, or in the outbox table.
          runbook: docs/runbook.md#ottlaconnectorrefusingrecords
      - alert: OttlaConnectorSlotLarge
        expr: max by (cluster, connector) (ottla_connector_slot_bytes) > 5 * 2 ^ 30
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The slot of connector {{ $labels.connector }} holds over 5 GiB of WAL"
          description: It can fill the database's disk.
          runbook: docs/runbook.md#ottlaconnectorslotlarge
