# Unit tests for the alerts: when each one fires, and when it does not. `npm run monitoring` runs them
# with `promtool test rules deploy/prometheus/tests/*.yml`.
rule_files:
  - ../rules/ottla.yml
evaluation_interval: 15s

tests:
  - name: "an offline partition alerts after 15 s, and resolves once it has a leader"
    interval: 15s
    input_series:
      - series: 'kafka_controller_kafkacontroller_offlinepartitionscount{instance="broker-1:9292",job="ottla",cluster="ottla"}'
        values: '0 0 2 2 2 2 0 0'
    alert_rule_test:
      - eval_time: 30s
        alertname: OttlaOfflinePartitions
        exp_alerts: []
      - eval_time: 1m
        alertname: OttlaOfflinePartitions
        exp_alerts:
          - exp_labels:
              severity: critical
              cluster: ottla
            exp_annotations:
              summary: "2 partitions have no leader"
              description: "These partitions cannot be written or read until one of their replicas is back online."
              runbook: "docs/runbook.md#ottlaofflinepartitions"
      - eval_time: 1m45s
        alertname: OttlaOfflinePartitions
        exp_alerts: []
  - name: "too few in-sync replicas, summed over leaders"
    interval: 15s
    input_series:
      - series: 'kafka_server_replicamanager_underminisrpartitioncount{instance="broker-1:9292",job="ottla",cluster="ottla"}'
        values: '0 1 1 1 0'
      - series: 'kafka_server_replicamanager_underminisrpartitioncount{instance="broker-2:9292",job="ottla",cluster="ottla"}'
        values: '0 2 2 2 0'
    alert_rule_test:
      - eval_time: 0s
        alertname: OttlaUnderMinIsr
        exp_alerts: []
      - eval_time: 45s
        alertname: OttlaUnderMinIsr
        exp_alerts:
          - exp_labels:
              severity: critical
              cluster: ottla
            exp_annotations:
              summary: "3 partitions have fewer in-sync replicas than min.insync.replicas"
              description: "Writes with acks=all to these partitions are rejected."
              runbook: "docs/runbook.md#ottlaunderminisr"
      - eval_time: 1m
        alertname: OttlaUnderMinIsr
        exp_alerts: []
  - name: "a rolling restart does not alert, but a replica that stays out of sync does"
    interval: 15s
    input_series:
      - series: 'kafka_server_replicamanager_underreplicatedpartitions{instance="broker-1:9292",job="ottla",cluster="ottla"}'
        values: '0 4 4 0 0 4 4 4 4 4 4 0'
    alert_rule_test:
      - eval_time: 45s
        alertname: OttlaUnderReplicated
        exp_alerts: []
      - eval_time: 1m30s
        alertname: OttlaUnderReplicated
        exp_alerts: []
      - eval_time: 2m30s
        alertname: OttlaUnderReplicated
        exp_alerts:
          - exp_labels:
              severity: warning
              cluster: ottla
            exp_annotations:
              summary: "4 partitions are under-replicated"
              description: "No data is lost, but one more failure may block writes."
              runbook: "docs/runbook.md#ottlaunderreplicated"
      - eval_time: 2m45s
        alertname: OttlaUnderReplicated
        exp_alerts: []
  - name: "an unclean election alerts for ten minutes, whichever broker counted it"
    interval: 15s
    input_series:
      - series: 'kafka_controller_controllerstats_uncleanleaderelections_total{instance="broker-1:9292",job="ottla",cluster="ottla"}'
        values: '0 0 0x80'
      - series: 'kafka_controller_controllerstats_uncleanleaderelections_total{instance="broker-2:9292",job="ottla",cluster="ottla"}'
        values: '0 0 1 1 1 _ _ _ stale'
    alert_rule_test:
      - eval_time: 15s
        alertname: OttlaUncleanLeaderElection
        exp_alerts: []
      - eval_time: 1m30s
        alertname: OttlaUncleanLeaderElection
        exp_alerts:
          - exp_labels:
              severity: critical
              cluster: ottla
            exp_annotations:
              summary: "An unclean leader election may have lost acknowledged records"
              description: "Records that were stored only on the unavailable replicas are lost."
              runbook: "docs/runbook.md#ottlauncleanleaderelection"
      - eval_time: 15m
        alertname: OttlaUncleanLeaderElection
        exp_alerts: []
  - name: "a diverged replica alerts at once, until it is resolved"
    interval: 15s
    input_series:
      - series: 'ottla_replica_diverged_count{instance="broker-2:9292",job="ottla",cluster="ottla"}'
        values: '0 0 1 1 1 0 0 0 0 0'
    alert_rule_test:
      - eval_time: 15s
        alertname: OttlaDivergedReplica
        exp_alerts: []
      - eval_time: 1m
        alertname: OttlaDivergedReplica
        exp_alerts:
          - exp_labels:
              severity: critical
              cluster: ottla
              instance: broker-2:9292
              job: ottla
            exp_annotations:
              summary: "A follower on broker-2:9292 holds committed records that its leader lacks"
              description: "It may have the only copy, and stays out of the ISR until an operator decides."
              runbook: "docs/runbook.md#ottladivergedreplica"
      - eval_time: 2m
        alertname: OttlaDivergedReplica
        exp_alerts: []
  - name: "no controller: no broker is active, or all brokers are down"
    interval: 15s
    input_series:
      - series: 'kafka_controller_kafkacontroller_activecontrollercount{instance="broker-1:9292",job="ottla",cluster="ottla"}'
        values: '1 1 0 0 0 1 1 1 stale'
      - series: 'kafka_controller_kafkacontroller_activecontrollercount{instance="broker-2:9292",job="ottla",cluster="ottla"}'
        values: '0 0 0 0 0 0 0 0 stale'
      - series: 'up{instance="broker-1:9292",job="ottla",cluster="ottla"}'
        values: '1 1 1 1 1 1 1 1 0 0 0 0'
      - series: 'up{instance="broker-2:9292",job="ottla",cluster="ottla"}'
        values: '1 1 1 1 1 1 1 1 0 0 0 0'
    alert_rule_test:
      - eval_time: 30s
        alertname: OttlaNoActiveController
        exp_alerts: []
      - eval_time: 1m
        alertname: OttlaNoActiveController
        exp_alerts:
          - exp_labels:
              severity: critical
              cluster: ottla
            exp_annotations:
              summary: "The cluster has no active controller"
              description: "Leaders cannot be elected and topics cannot be created. Partitions that have a leader keep working."
              runbook: "docs/runbook.md#ottlanoactivecontroller"
      - eval_time: 1m30s
        alertname: OttlaNoActiveController
        exp_alerts: []
      - eval_time: 2m30s
        alertname: OttlaNoActiveController
        exp_alerts:
          - exp_labels:
              severity: critical
              cluster: ottla
            exp_annotations:
              summary: "The cluster has no active controller"
              description: "Leaders cannot be elected and topics cannot be created. Partitions that have a leader keep working."
              runbook: "docs/runbook.md#ottlanoactivecontroller"
  - name: "two controllers: a brief overlap does not alert"
    interval: 15s
    input_series:
      - series: 'kafka_controller_kafkacontroller_activecontrollercount{instance="broker-1:9292",job="ottla",cluster="ottla"}'
        values: '1 1 0 0 1 1 1'
      - series: 'kafka_controller_kafkacontroller_activecontrollercount{instance="broker-2:9292",job="ottla",cluster="ottla"}'
        values: '0 1 1 1 1 1 1'
    alert_rule_test:
      - eval_time: 15s
        alertname: OttlaSeveralActiveControllers
        exp_alerts: []
      - eval_time: 30s
        alertname: OttlaSeveralActiveControllers
        exp_alerts: []
      - eval_time: 1m30s
        alertname: OttlaSeveralActiveControllers
        exp_alerts:
          - exp_labels:
              severity: critical
              cluster: ottla
            exp_annotations:
              summary: "2 brokers claim to be the active controller"
              description: "A partitioned controller normally steps down quickly, but this overlap has persisted."
              runbook: "docs/runbook.md#ottlaseveralactivecontrollers"
  - name: "a broker that is down"
    interval: 15s
    input_series:
      - series: 'up{instance="broker-1:9292",job="ottla",cluster="ottla"}'
        values: '1 1 1 1 1 1'
      - series: 'up{instance="broker-2:9292",job="ottla",cluster="ottla"}'
        values: '1 0 0 0 1 1'
    alert_rule_test:
      - eval_time: 15s
        alertname: OttlaBrokerDown
        exp_alerts: []
      - eval_time: 45s
        alertname: OttlaBrokerDown
        exp_alerts:
          - exp_labels:
              severity: critical
              instance: broker-2:9292
              job: ottla
              cluster: ottla
            exp_annotations:
              summary: "Broker broker-2:9292 is down"
              description: "The broker has exited, is hung, or is still recovering its logs. Other brokers lead its partitions."
              runbook: "docs/runbook.md#ottlabrokerdown"
      - eval_time: 1m
        alertname: OttlaBrokerDown
        exp_alerts: []
  - name: "a cluster whose targets are all gone"
    interval: 15s
    input_series:
      - series: 'up{instance="ottla-0",job="ottla",cluster="pending"}'
        values: '1 1 stale'
      - series: 'up{instance="ottla-0",job="ottla",cluster="shrunk"}'
        values: '1x130'
      - series: 'up{instance="ottla-1",job="ottla",cluster="shrunk"}'
        values: '1 1 stale'
    alert_rule_test:
      - eval_time: 1m
        alertname: OttlaClusterVanished
        exp_alerts: []
      - eval_time: 30m
        alertname: OttlaClusterVanished
        exp_alerts:
          - exp_labels:
              severity: critical
              cluster: pending
            exp_annotations:
              summary: "Prometheus finds no broker of the cluster"
              description: "It found some within the last day. No other alert can fire for this cluster."
              runbook: "docs/runbook.md#ottlaclustervanished"
  - name: "a broker that is up but not ready"
    interval: 15s
    input_series:
      - series: 'kafka_server_kafkaserver_brokerstate{instance="broker-1:9292",job="ottla",cluster="ottla"}'
        values: '1 1 3 3 3 3 3'
      - series: 'kafka_server_kafkaserver_brokerstate{instance="broker-2:9292",job="ottla",cluster="ottla"}'
        values: '3 1 1 1 1 1 3'
    alert_rule_test:
      - eval_time: 30s
        alertname: OttlaBrokerNotReady
        exp_alerts: []
      - eval_time: 1m15s
        alertname: OttlaBrokerNotReady
        exp_alerts:
          - exp_labels:
              severity: warning
              instance: broker-2:9292
              job: ottla
              cluster: ottla
            exp_annotations:
              summary: "Broker broker-2:9292 is fenced or still starting"
              description: "The broker is up but leads no partitions. /health/ready gives the reason."
              runbook: "docs/runbook.md#ottlabrokernotready"
      - eval_time: 1m30s
        alertname: OttlaBrokerNotReady
        exp_alerts: []
  - name: "one event loop stall alerts for a minute"
    interval: 15s
    input_series:
      - series: 'nodejs_eventloop_lag_max_seconds{instance="broker-1:9292",job="ottla",cluster="ottla"}'
        values: '0.02 0.9 0.03x20'
      - series: 'nodejs_eventloop_lag_max_seconds{instance="broker-2:9292",job="ottla",cluster="ottla"}'
        values: '0.02 3 0.03x20'
    alert_rule_test:
      - eval_time: 0s
        alertname: OttlaEventLoopStalled
        exp_alerts: []
      - eval_time: 45s
        alertname: OttlaEventLoopStalled
        exp_alerts:
          - exp_labels:
              severity: warning
              instance: broker-2:9292
              job: ottla
              cluster: ottla
            exp_annotations:
              summary: "Broker broker-2:9292 had an event loop stall of 3s"
              description: "During a stall the broker neither serves clients nor replicates."
              runbook: "docs/runbook.md#ottlaeventloopstalled"
      - eval_time: 2m
        alertname: OttlaEventLoopStalled
        exp_alerts: []
  - name: "file descriptors"
    interval: 15s
    input_series:
      - series: 'process_open_fds{instance="broker-1:9292",job="ottla",cluster="ottla"}'
        values: '700x8'
      - series: 'process_max_fds{instance="broker-1:9292",job="ottla",cluster="ottla"}'
        values: '1000x8'
      - series: 'process_open_fds{instance="broker-2:9292",job="ottla",cluster="ottla"}'
        values: '900x8'
      - series: 'process_max_fds{instance="broker-2:9292",job="ottla",cluster="ottla"}'
        values: '1000x8'
    alert_rule_test:
      - eval_time: 1m
        alertname: OttlaFileDescriptors
        exp_alerts:
          - exp_labels:
              severity: warning
              instance: broker-2:9292
              job: ottla
              cluster: ottla
            exp_annotations:
              summary: "Broker broker-2:9292 uses 90% of its file descriptors"
              description: "When they run out, the broker cannot open logs or accept connections."
              runbook: "docs/runbook.md#ottlafiledescriptors"
  - name: "connections refused at the open files limit alert; other disconnects do not"
    interval: 15s
    input_series:
      - series: 'ottla_connections_refused_total{instance="broker-1:9292",job="ottla",cluster="ottla",listener="GRPC",reason="open files limit"}'
        values: '1 1 3 8'
      - series: 'ottla_connections_refused_total{instance="broker-2:9292",job="ottla",cluster="ottla",listener="PLAINTEXT",reason="protocol"}'
        values: '1 1 3 8'
    alert_rule_test:
      - eval_time: 15s
        alertname: OttlaClientsRefused
        exp_alerts: []
      - eval_time: 45s
        alertname: OttlaClientsRefused
        exp_alerts:
          - exp_labels:
              severity: warning
              instance: broker-1:9292
              job: ottla
              cluster: ottla
            exp_annotations:
              summary: "Broker broker-1:9292 is refusing client connections"
              description: "The broker has reached a connection limit."
              runbook: "docs/runbook.md#ottlaclientsrefused"
  - name: "a disk that fills, and one that is full"
    interval: 15s
    input_series:
      - series: 'ottla_storage_total_bytes{instance="broker-1:9292",job="ottla",cluster="ottla",directory="/data"}'
        values: '10737418240x20'
      - series: 'ottla_storage_free_bytes{instance="broker-1:9292",job="ottla",cluster="ottla",directory="/data"}'
        values: '2147483648 2147483648 1073741824 1073741824 1073741824 1073741824 1073741824 268435456 268435456 268435456 5368709120 5368709120'
    alert_rule_test:
      - eval_time: 15s
        alertname: OttlaDiskFilling
        exp_alerts: []
      - eval_time: 1m30s
        alertname: OttlaDiskFilling
        exp_alerts:
          - exp_labels:
              severity: warning
              directory: /data
              instance: broker-1:9292
              job: ottla
              cluster: ottla
            exp_annotations:
              summary: "10% of /data on broker-1:9292 is free"
              description: "The broker stops appending to a directory with less than 256 MiB free."
              runbook: "docs/runbook.md#ottladiskfilling"
      - eval_time: 1m30s
        alertname: OttlaDiskFull
        exp_alerts: []
      - eval_time: 2m
        alertname: OttlaDiskFull
        exp_alerts:
          - exp_labels:
              severity: critical
              directory: /data
              instance: broker-1:9292
              job: ottla
              cluster: ottla
            exp_annotations:
              summary: "256MiB of /data on broker-1:9292 are free"
              description: "Below 256 MiB free, the broker stops appending and its replicas drop out of the ISR."
              runbook: "docs/runbook.md#ottladiskfull"
      - eval_time: 2m30s
        alertname: OttlaDiskFull
        exp_alerts: []
      - eval_time: 2m30s
        alertname: OttlaDiskFilling
        exp_alerts: []
  - name: "inodes that run out, and a file system without a limit"
    interval: 15s
    input_series:
      - series: 'ottla_storage_total_inodes{instance="broker-1:9292",job="ottla",cluster="ottla",directory="/data"}'
        values: '100000x10'
      - series: 'ottla_storage_free_inodes{instance="broker-1:9292",job="ottla",cluster="ottla",directory="/data"}'
        values: '50000x1 10000x4 4000x3'
      - series: 'ottla_storage_total_inodes{instance="broker-1:9292",job="ottla",cluster="ottla",directory="/btrfs"}'
        values: '0x10'
      - series: 'ottla_storage_free_inodes{instance="broker-1:9292",job="ottla",cluster="ottla",directory="/btrfs"}'
        values: '0x10'
    alert_rule_test:
      - eval_time: 15s
        alertname: OttlaInodesLow
        exp_alerts: []
      - eval_time: 1m30s
        alertname: OttlaInodesLow
        exp_alerts:
          - exp_labels:
              severity: warning
              directory: /data
              instance: broker-1:9292
              job: ottla
              cluster: ottla
            exp_annotations:
              summary: "10% of the inodes of /data on broker-1:9292 are free"
              description: "A lack of inodes stops appends, as a full disk does."
              runbook: "docs/runbook.md#ottlainodeslow"
      - eval_time: 1m30s
        alertname: OttlaOutOfInodes
        exp_alerts: []
      - eval_time: 2m
        alertname: OttlaOutOfInodes
        exp_alerts:
          - exp_labels:
              severity: critical
              directory: /data
              instance: broker-1:9292
              job: ottla
              cluster: ottla
            exp_annotations:
              summary: "4000 inodes of /data on broker-1:9292 are free"
              description: "Below 4,096 free inodes, the broker stops appending and its replicas drop out of the ISR."
              runbook: "docs/runbook.md#ottlaoutofinodes"
  - name: "damage that the scrubber finds, and cannot repair for a while"
    interval: 1m
    input_series:
      - series: 'ottla_storage_scrub_errors_total{instance="broker-1:9292",job="ottla",cluster="ottla"}'
        values: '0 0 1+0x70'
      - series: 'ottla_storage_damaged_replicas{instance="broker-1:9292",job="ottla",cluster="ottla"}'
        values: '0 0 1+0x7 0+0x60'
    alert_rule_test:
      - eval_time: 1m
        alertname: OttlaDamageFound
        exp_alerts: []
      - eval_time: 3m
        alertname: OttlaDamageFound
        exp_alerts:
          - exp_labels:
              severity: warning
              instance: broker-1:9292
              job: ottla
              cluster: ottla
            exp_annotations:
              summary: "The scrubber found a damaged segment on broker-1:9292"
              description: "The broker copies the replica again from its leader. The drive may be failing."
              runbook: "docs/runbook.md#ottladamagefound"
      - eval_time: 3m
        alertname: OttlaDamageUnrepaired
        exp_alerts: []
      - eval_time: 8m
        alertname: OttlaDamageUnrepaired
        exp_alerts:
          - exp_labels:
              severity: critical
              instance: broker-1:9292
              job: ottla
              cluster: ottla
            exp_annotations:
              summary: "1 damaged replicas on broker-1:9292 cannot be repaired"
              description: "Too few other replicas are in sync. A read of the damaged records takes the replica offline."
              runbook: "docs/runbook.md#ottladamageunrepaired"
      - eval_time: 11m
        alertname: OttlaDamageUnrepaired
        exp_alerts: []
      - eval_time: 70m
        alertname: OttlaDamageFound
        exp_alerts: []
  - name: "replicas that are offline after a storage error"
    interval: 15s
    input_series:
      - series: 'kafka_server_replicamanager_offlinereplicacount{instance="broker-1:9292",job="ottla",cluster="ottla"}'
        values: '0 3 3 3 0'
    alert_rule_test:
      - eval_time: 0s
        alertname: OttlaReplicaOffline
        exp_alerts: []
      - eval_time: 45s
        alertname: OttlaReplicaOffline
        exp_alerts:
          - exp_labels:
              severity: critical
              instance: broker-1:9292
              job: ottla
              cluster: ottla
            exp_annotations:
              summary: "3 replicas on broker-1:9292 are offline"
              description: "A storage error took them offline. The broker retries opening them automatically."
              runbook: "docs/runbook.md#ottlareplicaoffline"
      - eval_time: 1m
        alertname: OttlaReplicaOffline
        exp_alerts: []
  - name: "a dead drive"
    interval: 15s
    input_series:
      - series: 'kafka_log_logmanager_offlinelogdirectorycount{instance="broker-1:9292",job="ottla",cluster="ottla"}'
        values: '0 1x8'
    alert_rule_test:
      - eval_time: 30s
        alertname: OttlaLogDirectoryOffline
        exp_alerts: []
      - eval_time: 90s
        alertname: OttlaLogDirectoryOffline
        exp_alerts:
          - exp_labels:
              severity: warning
              instance: broker-1:9292
              job: ottla
              cluster: ottla
            exp_annotations:
              summary: "1 log directories on broker-1:9292 are offline"
              description: "A drive is dead or failing. The broker rebuilds its replicas in the other directories."
              runbook: "docs/runbook.md#ottlalogdirectoryoffline"
  - name: "a hung disk"
    interval: 15s
    input_series:
      - series: 'ottla_storage_oldest_operation_seconds{instance="broker-1:9292",job="ottla",cluster="ottla"}'
        values: '0 0.3 0 4 0x12'
    alert_rule_test:
      - eval_time: 30s
        alertname: OttlaStorageHangs
        exp_alerts: []
      - eval_time: 1m
        alertname: OttlaStorageHangs
        exp_alerts:
          - exp_labels:
              severity: warning
              instance: broker-1:9292
              job: ottla
              cluster: ottla
            exp_annotations:
              summary: "The disk of broker-1:9292 has not responded for 4s"
              description: "Writes to its partitions wait, unless brokers with faster disks take over."
              runbook: "docs/runbook.md#ottlastoragehangs"
      - eval_time: 3m
        alertname: OttlaStorageHangs
        exp_alerts: []
  - name: "a slow disk: one broker's fsyncs take half a second"
    interval: 15s
    input_series:
      - series: 'ottla_log_flush_duration_seconds_bucket{instance="broker-1:9292",job="ottla",cluster="ottla",le="0.1"}'
        values: '0+100x60'
      - series: 'ottla_log_flush_duration_seconds_bucket{instance="broker-1:9292",job="ottla",cluster="ottla",le="+Inf"}'
        values: '0+100x60'
      - series: 'ottla_log_flush_duration_seconds_bucket{instance="broker-2:9292",job="ottla",cluster="ottla",le="0.3"}'
        values: '0+0x60'
      - series: 'ottla_log_flush_duration_seconds_bucket{instance="broker-2:9292",job="ottla",cluster="ottla",le="0.5"}'
        values: '0+100x60'
      - series: 'ottla_log_flush_duration_seconds_bucket{instance="broker-2:9292",job="ottla",cluster="ottla",le="+Inf"}'
        values: '0+100x60'
    alert_rule_test:
      - eval_time: 2m
        alertname: OttlaSlowDisk
        exp_alerts: []
      - eval_time: 12m
        alertname: OttlaSlowDisk
        exp_alerts:
          - exp_labels:
              severity: warning
              cluster: ottla
              instance: broker-2:9292
            exp_annotations:
              summary: "The p99 fsync latency on broker-2:9292 is 498ms"
              description: "This delays acks=all writes to every partition that the broker replicates."
              runbook: "docs/runbook.md#ottlaslowdisk"
  - name: "a broker is set aside, and the alert names it instead of the controller"
    interval: 15s
    input_series:
      - series: 'ottla_controller_broker_set_aside{instance="broker-1:9292",job="ottla",cluster="ottla",broker="3",cause="disk"}'
        values: '1x6 stale'
      - series: 'ottla_controller_broker_set_aside{instance="broker-1:9292",job="ottla",cluster="ottla",broker="3",cause="replication"}'
        values: '_x7 1x5 stale'
    alert_rule_test:
      - eval_time: 30s
        alertname: OttlaBrokerSetAside
        exp_alerts: []
      - eval_time: 2m
        alertname: OttlaBrokerSetAside
        exp_alerts:
          - exp_labels:
              severity: warning
              cluster: ottla
              broker: "3"
            exp_annotations:
              summary: "Broker 3 is set aside"
              description: "Other brokers do its work. Check its disk, CPU limit and network; ottla cluster describe gives the reason."
              runbook: "docs/runbook.md#ottlabrokersetaside"
      - eval_time: 4m
        alertname: OttlaBrokerSetAside
        exp_alerts: []
  - name: "replicas share a machine until a rebalance"
    interval: 1m
    input_series:
      - series: 'ottla_controller_badly_spread_partitions{instance="broker-1:9292",job="ottla",cluster="ottla"}'
        values: '11x20 0x5'
    alert_rule_test:
      - eval_time: 10m
        alertname: OttlaReplicasNotSpread
        exp_alerts: []
      - eval_time: 16m
        alertname: OttlaReplicasNotSpread
        exp_alerts:
          - exp_labels:
              severity: warning
              cluster: ottla
            exp_annotations:
              summary: "11 partitions have replicas that share a rack or a machine"
              description: "One failure can stop their writes. ottla cluster describe names the topics, and ottla cluster rebalance spreads them."
              runbook: "docs/runbook.md#ottlareplicasnotspread"
      - eval_time: 23m
        alertname: OttlaReplicasNotSpread
        exp_alerts: []
  - name: "two voters share a machine until one is replaced"
    interval: 1m
    input_series:
      - series: 'ottla_controller_badly_spread_voters{instance="broker-1:9292",job="ottla",cluster="ottla"}'
        values: '2x20 0x5'
    alert_rule_test:
      - eval_time: 10m
        alertname: OttlaVotersNotSpread
        exp_alerts: []
      - eval_time: 16m
        alertname: OttlaVotersNotSpread
        exp_alerts:
          - exp_labels:
              severity: warning
              cluster: ottla
            exp_annotations:
              summary: "2 voters share a rack or a machine"
              description: "One failure can stop several voters. ottla cluster describe names them."
              runbook: "docs/runbook.md#ottlavotersnotspread"
      - eval_time: 23m
        alertname: OttlaVotersNotSpread
        exp_alerts: []
  - name: "a voter is missing for longer than a restart"
    interval: 1m
    input_series:
      - series: 'ottla_controller_missing_voters{instance="broker-1:9292",job="ottla",cluster="ottla"}'
        values: '1x20 0x5'
    alert_rule_test:
      - eval_time: 8m
        alertname: OttlaVoterMissing
        exp_alerts: []
      - eval_time: 11m
        alertname: OttlaVoterMissing
        exp_alerts:
          - exp_labels:
              severity: warning
              cluster: ottla
            exp_annotations:
              summary: "1 voters are missing"
              description: "The next failure or restart may leave no controller. ottla cluster describe names them."
              runbook: "docs/runbook.md#ottlavotermissing"
      - eval_time: 23m
        alertname: OttlaVoterMissing
        exp_alerts: []
  - name: "settings differ for longer than a rolling restart"
    interval: 1m
    input_series:
      - series: 'ottla_controller_differing_settings{instance="broker-1:9292",job="ottla",cluster="ottla"}'
        values: '2x70 0x5'
    alert_rule_test:
      - eval_time: 50m
        alertname: OttlaSettingsDiffer
        exp_alerts: []
      - eval_time: 61m
        alertname: OttlaSettingsDiffer
        exp_alerts:
          - exp_labels:
              severity: warning
              cluster: ottla
            exp_annotations:
              summary: "The brokers disagree on 2 settings for logins or rights"
              description: "What a client may do depends on the broker that it reaches. ottla cluster describe names the settings."
              runbook: "docs/runbook.md#ottlasettingsdiffer"
      - eval_time: 73m
        alertname: OttlaSettingsDiffer
        exp_alerts: []
  - name: "a repair waits for disk space, and its ordinary delay raises no alert"
    interval: 1m
    input_series:
      - series: 'ottla_controller_repair_waiting{instance="broker-1:9292",job="ottla",cluster="ottla",reason="disk-space"}'
        values: '1x20 0x5'
      - series: 'ottla_controller_repair_waiting{instance="broker-1:9292",job="ottla",cluster="ottla",reason="delay"}'
        values: '_x21 1x5'
    alert_rule_test:
      - eval_time: 10m
        alertname: OttlaRepairWaiting
        exp_alerts: []
      - eval_time: 16m
        alertname: OttlaRepairWaiting
        exp_alerts:
          - exp_labels:
              severity: warning
              cluster: ottla
            exp_annotations:
              summary: "An automatic repair cannot proceed"
              description: "Some partitions tolerate fewer failures meanwhile. ottla cluster describe gives the reason."
              runbook: "docs/runbook.md#ottlarepairwaiting"
      - eval_time: 23m
        alertname: OttlaRepairWaiting
        exp_alerts: []
  - name: "one broker stays saturated while the cause changes, and another has a short spike"
    interval: 15s
    input_series:
      - series: 'ottla_broker_saturated{instance="broker-1:9292",job="ottla",cluster="ottla",cause="cpu"}'
        values: '1x10 0x40'
      - series: 'ottla_broker_saturated{instance="broker-1:9292",job="ottla",cluster="ottla",cause="commits"}'
        values: '0x11 1x12 0x26'
      - series: 'ottla_broker_saturated{instance="broker-2:9292",job="ottla",cluster="ottla",cause="cpu"}'
        values: '0x11 1x8 0x30'
    alert_rule_test:
      - eval_time: 3m
        alertname: OttlaBrokerSaturated
        exp_alerts: []
      - eval_time: 5m
        alertname: OttlaBrokerSaturated
        exp_alerts:
          - exp_labels:
              severity: warning
              cluster: ottla
              instance: broker-1:9292
            exp_annotations:
              summary: "broker-1:9292 is saturated"
              description: "It slows its clients down. Spread the leaders, add brokers, or set quotas."
              runbook: "docs/runbook.md#ottlabrokersaturated"
      - eval_time: 9m
        alertname: OttlaBrokerSaturated
        exp_alerts: []
  - name: "an upload that is due for over 15 minutes"
    interval: 1m
    input_series:
      - series: 'ottla_remote_upload_pending_seconds{instance="broker-1:9292",job="ottla",cluster="ottla"}'
        values: '0+60x20 0x5'
    alert_rule_test:
      - eval_time: 15m
        alertname: OttlaUploadsLate
        exp_alerts: []
      - eval_time: 20m
        alertname: OttlaUploadsLate
        exp_alerts:
          - exp_labels:
              severity: warning
              instance: broker-1:9292
              job: ottla
              cluster: ottla
            exp_annotations:
              summary: "An upload of broker-1:9292 has been due for 20m 0s"
              description: "Tiered topics grow on the local disks until their records reach the object store."
              runbook: "docs/runbook.md#ottlauploadslate"
      - eval_time: 22m
        alertname: OttlaUploadsLate
        exp_alerts: []
  - name: "a clone of the cluster uses its object store"
    interval: 1m
    input_series:
      - series: 'ottla_remote_deletion_stopped{instance="broker-1:9292",job="ottla",cluster="ottla"}'
        values: '0 0 1x10 0x5'
    alert_rule_test:
      - eval_time: 4m
        alertname: OttlaStoreSharedWithClone
        exp_alerts: []
      - eval_time: 10m
        alertname: OttlaStoreSharedWithClone
        exp_alerts:
          - exp_labels:
              severity: warning
              instance: broker-1:9292
              job: ottla
              cluster: ottla
            exp_annotations:
              summary: "Another cluster with the id of ottla has written to its object store"
              description: "Nothing is deleted from the store, so it keeps growing."
              runbook: "docs/runbook.md#ottlastoresharedwithclone"
      - eval_time: 15m
        alertname: OttlaStoreSharedWithClone
        exp_alerts: []
  - name: "tiered partitions wait for an operator"
    interval: 1m
    input_series:
      - series: 'ottla_remote_undecided_partitions{instance="broker-1:9292",job="ottla",cluster="ottla"}'
        values: '0 0 2x5 0x5'
    alert_rule_test:
      - eval_time: 5m
        alertname: OttlaTieredPartitionsUndecided
        exp_alerts:
          - exp_labels:
              severity: critical
              instance: broker-1:9292
              job: ottla
              cluster: ottla
            exp_annotations:
              summary: "2 tiered partitions on broker-1:9292 serve no clients"
              description: "The object store has changes that the cluster does not know. Say whether they are its own or a clone's."
              runbook: "docs/runbook.md#ottlatieredpartitionsundecided"
      - eval_time: 10m
        alertname: OttlaTieredPartitionsUndecided
        exp_alerts: []
  - name: "the store has objects that the metadata does not account for"
    interval: 1m
    input_series:
      - series: 'ottla_remote_kept_notes{instance="broker-1:9292",job="ottla",cluster="ottla"}'
        values: '0 0 1x10 0x5'
    alert_rule_test:
      - eval_time: 4m
        alertname: OttlaObjectsUnaccountedFor
        exp_alerts: []
      - eval_time: 10m
        alertname: OttlaObjectsUnaccountedFor
        exp_alerts:
          - exp_labels:
              severity: warning
              instance: broker-1:9292
              job: ottla
              cluster: ottla
            exp_annotations:
              summary: "The object store of ottla has records that its metadata does not account for"
              description: "They are neither served nor deleted."
              runbook: "docs/runbook.md#ottlaobjectsunaccountedfor"
      - eval_time: 15m
        alertname: OttlaObjectsUnaccountedFor
        exp_alerts: []
  - name: "growing lag alerts; large but shrinking lag and small lag do not"
    interval: 15s
    input_series:
      - series: 'kafka_consumergroup_lag_sum{consumergroup="slow",topic="orders",instance="ottla",job="ottla",cluster="ottla"}'
        values: '2000+100x60'
      - series: 'kafka_consumergroup_lag_sum{consumergroup="catching-up",topic="orders",instance="ottla",job="ottla",cluster="ottla"}'
        values: '90000-100x60'
      - series: 'kafka_consumergroup_lag_sum{consumergroup="small",topic="orders",instance="ottla",job="ottla",cluster="ottla"}'
        values: '0+1x60'
    alert_rule_test:
      - eval_time: 4m
        alertname: OttlaConsumerLagGrowing
        exp_alerts: []
      - eval_time: 12m
        alertname: OttlaConsumerLagGrowing
        exp_alerts:
          - exp_labels:
              severity: warning
              consumergroup: slow
              topic: orders
              instance: ottla
              job: ottla
              cluster: ottla
            exp_annotations:
              summary: "Group slow has growing lag on orders: 6800 records"
              description: "The group consumes more slowly than producers write, or has stopped."
              runbook: "docs/runbook.md#ottlaconsumerlaggrowing"
  - name: "a group with a high time lag"
    interval: 15s
    input_series:
      - series: 'kafka_consumergroup_group_max_lag_seconds{group="late",instance="ottla",job="ottla",cluster="ottla"}'
        values: '400x60'
      - series: 'kafka_consumergroup_group_max_lag_seconds{group="well",instance="ottla",job="ottla",cluster="ottla"}'
        values: '2x60'
    alert_rule_test:
      - eval_time: 4m
        alertname: OttlaConsumerLate
        exp_alerts: []
      - eval_time: 6m
        alertname: OttlaConsumerLate
        exp_alerts:
          - exp_labels:
              severity: warning
              group: late
              instance: ottla
              job: ottla
              cluster: ottla
            exp_annotations:
              summary: "Group late is 6m 40s behind"
              description: "This is the age of the oldest record that the group has not committed."
              runbook: "docs/runbook.md#ottlaconsumerlate"
  - name: "a group that has stopped"
    interval: 15s
    input_series:
      - series: 'ottla_consumergroup_expiring_lag{consumergroup="billing",cluster="ottla"}'
        values: '7x60'
    alert_rule_test:
      - eval_time: 4m
        alertname: OttlaUnreadRecordsExpiring
        exp_alerts: []
      - eval_time: 6m
        alertname: OttlaUnreadRecordsExpiring
        exp_alerts:
          - exp_labels:
              severity: warning
              consumergroup: billing
              cluster: ottla
            exp_annotations:
              summary: "Group billing has not read for a week, and 7 records wait"
              description: "The default retention keeps them for at most 37 days. Start the group or delete it."
              runbook: "docs/runbook.md#ottlaunreadrecordsexpiring"
  - name: "copied positions in a mirror"
    interval: 15s
    input_series:
      - series: 'ottla_mirror_lag{topic="copy",cluster="ottla"}'
        values: '0x60'
      - series: 'kafka_consumergroup_group_max_lag_seconds{group="gone",cluster="ottla"}'
        values: '400x60'
      - series: 'kafka_consumergroup_group_lag_seconds{group="gone",topic="copy",cluster="ottla"}'
        values: '400x60'
      - series: 'kafka_consumergroup_group_max_lag_seconds{group="moved",cluster="ottla"}'
        values: '400x60'
      - series: 'kafka_consumergroup_group_lag_seconds{group="moved",topic="copy",cluster="ottla"}'
        values: '400x60'
      - series: 'kafka_consumergroup_group_max_lag_seconds{group="mixed",cluster="ottla"}'
        values: '400x60'
      - series: 'kafka_consumergroup_group_lag_seconds{group="mixed",topic="copy",cluster="ottla"}'
        values: '400x60'
      - series: 'kafka_consumergroup_group_lag_seconds{group="mixed",topic="own",cluster="ottla"}'
        values: '400x60'
      - series: 'kafka_consumergroup_members{consumergroup="moved",cluster="ottla"}'
        values: '1x60'
      - series: 'kafka_consumergroup_lag_sum{consumergroup="gone",topic="copy",cluster="ottla"}'
        values: '2000+100x60'
      - series: 'ottla_consumergroup_retention_used_ratio{consumergroup="gone",topic="copy",cluster="ottla"}'
        values: '1x60'
    promql_expr_test:
      - expr: count by (alertname, group) (ALERTS{alertname=~"Ottla(Consumer|Queue).*"})
        eval_time: 12m
        exp_samples:
          - labels: '{alertname="OttlaConsumerLate",group="mixed"}'
            value: 1
          - labels: '{alertname="OttlaConsumerLate",group="moved"}'
            value: 1
  - name: "records of a share group that use up their deliveries"
    interval: 15s
    input_series:
      - series: 'ottla_share_queue_exhausted_total{group="mail",instance="ottla",job="ottla",cluster="ottla"}'
        values: '0x20 3x80'
      - series: 'ottla_share_records_total{event="accepted",instance="ottla",job="ottla",cluster="ottla"}'
        values: '0+50x100'
    alert_rule_test:
      - eval_time: 4m
        alertname: OttlaShareRecordsFailing
        exp_alerts: []
      - eval_time: 8m
        alertname: OttlaShareRecordsFailing
        exp_alerts:
          - exp_labels:
              severity: warning
              group: mail
              instance: ottla
              job: ottla
              cluster: ottla
            exp_annotations:
              summary: "Queue mail has jobs that used up their attempts"
              description: "They are dead letters, and run again after a redrive."
              runbook: "docs/runbook.md#ottlasharerecordsfailing"
  - name: "a job that nears its topic's retention"
    interval: 15s
    input_series:
      - series: 'ottla_consumergroup_retention_used_ratio{consumergroup="mail",topic="emails",instance="ottla",job="ottla",cluster="ottla"}'
        values: '0.7x20 0.8x80'
    alert_rule_test:
      - eval_time: 4m
        alertname: OttlaQueueNearRetention
        exp_alerts: []
      - eval_time: 8m
        alertname: OttlaQueueNearRetention
        exp_alerts:
          - exp_labels:
              severity: warning
              consumergroup: mail
              topic: emails
              instance: ottla
              job: ottla
              cluster: ottla
            exp_annotations:
              summary: "Retention will delete unprocessed jobs of queue mail in emails"
              description: "The oldest unfinished job has used three quarters of retention.ms and the queue's hold."
              runbook: "docs/runbook.md#ottlaqueuenearretention"
  - name: "a queue with the problem no-workers"
    interval: 15s
    input_series:
      - series: 'ottla_share_queue_problem{group="mail",stuck="true",reason="no-workers",instance="ottla",job="ottla",cluster="ottla"}'
        values: '1x160'
    alert_rule_test:
      - eval_time: 270s
        alertname: OttlaQueueStuck
        exp_alerts: []
      - eval_time: 7m
        alertname: OttlaQueueStuck
        exp_alerts:
          - exp_labels:
              severity: warning
              group: mail
              reason: no-workers
              cluster: ottla
            exp_annotations:
              summary: "Queue mail is stuck: no-workers"
              description: "Jobs cannot run. The command ottla queue describe shows the cause and the remedy."
              runbook: "docs/runbook.md#ottlaqueuestuck"
  - name: "a queue with the problem paused"
    interval: 15s
    input_series:
      - series: 'ottla_share_queue_problem{group="mail",stuck="true",reason="paused",instance="ottla",job="ottla",cluster="ottla"}'
        values: '1x160'
    alert_rule_test:
      - eval_time: 1770s
        alertname: OttlaQueueWaiting
        exp_alerts: []
      - eval_time: 32m
        alertname: OttlaQueueWaiting
        exp_alerts:
          - exp_labels:
              severity: warning
              group: mail
              reason: paused
              cluster: ottla
            exp_annotations:
              summary: "Jobs of queue mail have waited for half an hour: paused"
              description: "The queue is paused or throttled, or its handlers take unusually long."
              runbook: "docs/runbook.md#ottlaqueuewaiting"
  - name: "a queue with the problem near-retention"
    interval: 15s
    input_series:
      - series: 'ottla_share_queue_problem{group="mail",stuck="false",reason="near-retention",instance="ottla",job="ottla",cluster="ottla"}'
        values: '1x160'
    alert_rule_test:
      - eval_time: 30s
        alertname: OttlaQueueJobsAtRisk
        exp_alerts: []
      - eval_time: 3m
        alertname: OttlaQueueJobsAtRisk
        exp_alerts:
          - exp_labels:
              severity: warning
              group: mail
              reason: near-retention
              cluster: ottla
            exp_annotations:
              summary: "Queue mail may lose jobs: near-retention"
              description: "Its backlog nears a retention limit, or its dead-letter topic is missing or compacted."
              runbook: "docs/runbook.md#ottlaqueuejobsatrisk"
  - name: "queues that keep their topics growing"
    interval: 15s
    input_series:
      - series: 'ottla_share_queue_problem{group="mail",stuck="false",reason="topic-growing",instance="ottla",job="ottla",cluster="ottla"}'
        values: '1x160'
      - series: 'ottla_share_queue_held_bytes{group="resize",topic="uploads",partition="0",refused="true",instance="ottla",job="ottla",cluster="ottla"}'
        values: '9000x160'
    alert_rule_test:
      - eval_time: 10m
        alertname: OttlaQueueKeepsTopicGrowing
        exp_alerts: []
      - eval_time: 20m
        alertname: OttlaQueueKeepsTopicGrowing
        exp_alerts:
          - exp_labels:
              severity: warning
              group: mail
              cluster: ottla
            exp_annotations:
              summary: "Queue mail keeps a topic growing"
              description: "Its unfinished jobs or dead letters outlast the default retention, and so do all later records."
              runbook: "docs/runbook.md#ottlaqueuekeepstopicgrowing"
          - exp_labels:
              severity: warning
              group: resize
              topic: uploads
              cluster: ottla
            exp_annotations:
              summary: "Queue resize keeps a topic growing"
              description: "Its unfinished jobs or dead letters outlast the default retention, and so do all later records."
              runbook: "docs/runbook.md#ottlaqueuekeepstopicgrowing"
      - eval_time: 0s
        alertname: OttlaHeldTopicRefusesWrites
        exp_alerts: []
      - eval_time: 1m
        alertname: OttlaHeldTopicRefusesWrites
        exp_alerts:
          - exp_labels:
              severity: critical
              group: resize
              topic: uploads
              cluster: ottla
            exp_annotations:
              summary: "Topic uploads takes no writes because of queue resize"
              description: "The queue keeps the topic's expired records, and a disk is nearly full."
              runbook: "docs/runbook.md#ottlaheldtopicrefuseswrites"
  - name: "a queue with the problem jobs-lost"
    interval: 15s
    input_series:
      - series: 'ottla_share_queue_problem{group="mail",stuck="false",reason="jobs-lost",instance="ottla",job="ottla",cluster="ottla"}'
        values: '1x160'
    alert_rule_test:
      - eval_time: 30s
        alertname: OttlaQueueLostJobs
        exp_alerts: []
      - eval_time: 3m
        alertname: OttlaQueueLostJobs
        exp_alerts:
          - exp_labels:
              severity: critical
              group: mail
              reason: jobs-lost
              cluster: ottla
            exp_annotations:
              summary: "Queue mail has lost unfinished jobs"
              description: "Retention, compaction or DeleteRecords removed them within the last hour."
              runbook: "docs/runbook.md#ottlaqueuelostjobs"
  - name: "a queue with dead letters"
    interval: 15s
    input_series:
      - series: 'ottla_share_queue_dead_letters{group="mail",instance="ottla",job="ottla",cluster="ottla"}'
        values: '1x160'
    alert_rule_test:
      - eval_time: 30s
        alertname: OttlaQueueHasDeadLetters
        exp_alerts: []
      - eval_time: 3m
        alertname: OttlaQueueHasDeadLetters
        exp_alerts:
          - exp_labels:
              severity: warning
              group: mail
              cluster: ottla
            exp_annotations:
              summary: "Queue mail has dead letters"
              description: "Their jobs were rejected or ran out of attempts, and wait for a redrive or a discard."
              runbook: "docs/runbook.md#ottlaqueuehasdeadletters"
  - name: "a streams application that keeps late records"
    interval: 1m
    input_series:
      - series: 'ottla_streams_dropped_records_total{application_id="billing",reason="late",instance="a:9464",job="billing",cluster="ottla"}'
        values: '0x5 3x80'
    alert_rule_test:
      - eval_time: 4m
        alertname: OttlaStreamsKeptRecords
        exp_alerts: []
      - eval_time: 8m
        alertname: OttlaStreamsKeptRecords
        exp_alerts:
          - exp_labels:
              severity: warning
              application_id: billing
              reason: late
              cluster: ottla
            exp_annotations:
              summary: "Application billing has kept records: late"
              description: "It could not use them within the last hour. They wait for a redrive or a discard until they expire."
              runbook: "docs/runbook.md#ottlastreamskeptrecords"
      - eval_time: 75m
        alertname: OttlaStreamsKeptRecords
        exp_alerts: []
  - name: "a schedule with the problem unauthorized"
    interval: 15s
    input_series:
      - series: 'ottla_scheduled_stopped_records{topic="mail",reason="unauthorized",instance="ottla",job="ottla",cluster="ottla"}'
        values: '1x160'
    alert_rule_test:
      - eval_time: 270s
        alertname: OttlaSchedulesStopped
        exp_alerts: []
      - eval_time: 7m
        alertname: OttlaSchedulesStopped
        exp_alerts:
          - exp_labels:
              severity: warning
              topic: mail
              reason: unauthorized
              cluster: ottla
            exp_annotations:
              summary: "Scheduled records for mail are stopped: unauthorized"
              description: "They are kept, and delivery resumes when the cause is gone."
              runbook: "docs/runbook.md#ottlaschedulesstopped"
  - name: "a transaction that stays open until its timeout"
    interval: 15s
    input_series:
      - series: 'ottla_transaction_oldest_open_seconds{instance="broker-1",job="ottla",cluster="ottla"}'
        values: '0+15x60 0x40'
      - series: 'ottla_transaction_oldest_open_seconds{instance="broker-2",job="ottla",cluster="ottla"}'
        values: '45x100'
      - series: 'ottla_partition_open_transaction_max_age_seconds{instance="broker-2",job="ottla",cluster="ottla"}'
        values: '0+15x60 0x40'
    alert_rule_test:
      - eval_time: 5m
        alertname: OttlaTransactionOpenTooLong
        exp_alerts: []
      - eval_time: 8m
        alertname: OttlaTransactionOpenTooLong
        exp_alerts:
          - exp_labels:
              severity: warning
              instance: broker-1
              job: ottla
              cluster: ottla
            exp_annotations:
              summary: "A transaction that broker-1 coordinates has been open for 8m 0s"
              description: "It blocks read_committed consumers of its partitions."
              runbook: "docs/runbook.md#ottlatransactionopentoolong"
      - eval_time: 15m
        alertname: OttlaTransactionHanging
        exp_alerts: []
      - eval_time: 17m
        alertname: OttlaTransactionOpenTooLong
        exp_alerts: []
  - name: "a transaction that is open in a partition and unknown to the coordinators"
    interval: 15s
    input_series:
      - series: 'ottla_transaction_oldest_open_seconds{instance="broker-1",job="ottla",cluster="ottla"}'
        values: '0x120'
      - series: 'ottla_partition_open_transaction_max_age_seconds{instance="broker-1",job="ottla",cluster="ottla"}'
        values: '0+15x120'
      - series: 'ottla_partition_open_transaction_max_age_seconds{instance="broker-2",job="ottla",cluster="ottla"}'
        values: '3x120'
    alert_rule_test:
      - eval_time: 20m
        alertname: OttlaTransactionHanging
        exp_alerts: []
      - eval_time: 23m
        alertname: OttlaTransactionHanging
        exp_alerts:
          - exp_labels:
              severity: critical
              instance: broker-1
              job: ottla
              cluster: ottla
            exp_annotations:
              summary: "A partition on broker-1 has had an open transaction for 23m 0s"
              description: "It has outlived the maximum transaction timeout, and blocks read_committed consumers and compaction."
              runbook: "docs/runbook.md#ottlatransactionhanging"
      - eval_time: 23m
        alertname: OttlaTransactionOpenTooLong
        exp_alerts: []
  - name: "a certificate of a broker expires within 14 days"
    interval: 15s
    input_series:
      - series: 'ottla_tls_certificate_expiry_timestamp_seconds{instance="broker-1",job="ottla",cluster="ottla",listener="SSL"}'
        values: '1210200x120'
      - series: 'ottla_tls_certificate_expiry_timestamp_seconds{instance="broker-1",job="ottla",cluster="ottla",listener="INTERNAL"}'
        values: '1210200x120'
    alert_rule_test:
      - eval_time: 10m
        alertname: OttlaCertificateExpiring
        exp_alerts: []
      - eval_time: 20m
        alertname: OttlaCertificateExpiring
        exp_alerts:
          - exp_labels:
              severity: warning
              instance: broker-1
              job: ottla
              cluster: ottla
            exp_annotations:
              summary: "A certificate of broker-1 expires within 14 days"
              description: "Clients and other brokers cannot connect once it has expired."
              runbook: "docs/runbook.md#ottlacertificateexpiring"
  - name: "a machine's clock falls an hour behind"
    interval: 15s
    input_series:
      - series: 'ottla_clock_offset_seconds{instance="broker-1",job="ottla",cluster="ottla"}'
        values: '0x20 -3600x100'
    alert_rule_test:
      - eval_time: 8m
        alertname: OttlaClockWrong
        exp_alerts: []
      - eval_time: 12m
        alertname: OttlaClockWrong
        exp_alerts:
          - exp_labels:
              severity: warning
              instance: broker-1
              job: ottla
              cluster: ottla
            exp_annotations:
              summary: "The clock of broker-1 differs from the other nodes' clocks"
              description: "The broker uses the cluster time instead, but may not start again."
              runbook: "docs/runbook.md#ottlaclockwrong"
  - name: "a broker cannot load its changed TLS files"
    interval: 15s
    input_series:
      - series: 'ottla_tls_reload_failing{instance="broker-1",job="ottla",cluster="ottla",listener="SSL"}'
        values: '0x20 1x100'
      - series: 'ottla_tls_reload_failing{instance="broker-1",job="ottla",cluster="ottla",listener="INTERNAL"}'
        values: '0x20 1x100'
    alert_rule_test:
      - eval_time: 8m
        alertname: OttlaCertificateReloadFailing
        exp_alerts: []
      - eval_time: 12m
        alertname: OttlaCertificateReloadFailing
        exp_alerts:
          - exp_labels:
              severity: warning
              instance: broker-1
              job: ottla
              cluster: ottla
            exp_annotations:
              summary: "broker-1 cannot load its changed TLS files"
              description: "The previous files stay in use, but the broker would not start again."
              runbook: "docs/runbook.md#ottlacertificatereloadfailing"
  - name: "monitor: more than 5 % of the monitor's probes fail"
    interval: 1m
    input_series:
      - series: 'ottla_monitor_probes_total{instance="monitor:9592",job="ottla-monitor",cluster="ottla",broker="1",result="ok"}'
        values: '0+100x12'
      - series: 'ottla_monitor_probes_total{instance="monitor:9592",job="ottla-monitor",cluster="ottla",broker="1",result="produce_failed"}'
        values: '0 0 0 0 0+50x8'
    alert_rule_test:
      - eval_time: 3m
        alertname: OttlaProbesFailing
        exp_alerts: []
      - eval_time: 10m
        alertname: OttlaProbesFailing
        exp_alerts:
          - exp_labels:
              severity: critical
              cluster: ottla
            exp_annotations:
              summary: "More than 5 % of the monitor's probes fail"
              description: "Clients cannot write records or read them back in time."
              runbook: "docs/runbook.md#ottlaprobesfailing"
  - name: "monitor: broker 2 serves no probes"
    interval: 1m
    input_series:
      - series: 'ottla_monitor_broker_available{instance="monitor:9592",job="ottla-monitor",cluster="ottla",broker="2"}'
        values: '1 0x11'
    alert_rule_test:
      - eval_time: 5m
        alertname: OttlaProbeBrokerUnavailable
        exp_alerts: []
      - eval_time: 11m
        alertname: OttlaProbeBrokerUnavailable
        exp_alerts:
          - exp_labels:
              severity: warning
              cluster: ottla
              broker: "2"
            exp_annotations:
              summary: "Broker 2 serves no probes"
              description: "It is down, unreachable for clients, or leads no probe partition."
              runbook: "docs/runbook.md#ottlaprobebrokerunavailable"
  - name: "monitor: probes through broker 2 are slow"
    interval: 1m
    input_series:
      - series: 'ottla_monitor_end_to_end_latency_seconds_bucket{instance="monitor:9592",job="ottla-monitor",cluster="ottla",broker="2",le="0.5"}'
        values: '0+50x12'
      - series: 'ottla_monitor_end_to_end_latency_seconds_bucket{instance="monitor:9592",job="ottla-monitor",cluster="ottla",broker="2",le="1"}'
        values: '0+100x12'
      - series: 'ottla_monitor_end_to_end_latency_seconds_bucket{instance="monitor:9592",job="ottla-monitor",cluster="ottla",broker="2",le="+Inf"}'
        values: '0+100x12'
    alert_rule_test:
      - eval_time: 3m
        alertname: OttlaProbesSlow
        exp_alerts: []
      - eval_time: 10m
        alertname: OttlaProbesSlow
        exp_alerts:
          - exp_labels:
              severity: warning
              cluster: ottla
              broker: "2"
            exp_annotations:
              summary: "Probes through broker 2 are slow"
              description: "The p99 of the end-to-end latency is above 500 ms."
              runbook: "docs/runbook.md#ottlaprobesslow"
  - name: "monitor: acknowledged probe records were lost"
    interval: 1m
    input_series:
      - series: 'ottla_monitor_records_lost_total{instance="monitor:9592",job="ottla-monitor",cluster="ottla"}'
        values: '0 0 0 0 3x8'
    alert_rule_test:
      - eval_time: 2m
        alertname: OttlaProbesLost
        exp_alerts: []
      - eval_time: 6m
        alertname: OttlaProbesLost
        exp_alerts:
          - exp_labels:
              severity: critical
              cluster: ottla
            exp_annotations:
              summary: "Acknowledged probe records were lost"
              description: "Other topics may have lost acknowledged records too."
              runbook: "docs/runbook.md#ottlaprobeslost"
  - name: "new producers are refused"
    interval: 1m
    input_series:
      - series: 'ottla_producer_state_refusals_total{instance="broker-1:9292",job="ottla",cluster="ottla"}'
        values: '0 0 0 0 3x8'
    alert_rule_test:
      - eval_time: 2m
        alertname: OttlaTooManyProducers
        exp_alerts: []
      - eval_time: 6m
        alertname: OttlaTooManyProducers
        exp_alerts:
          - exp_labels:
              severity: warning
              instance: broker-1:9292
              job: ottla
              cluster: ottla
            exp_annotations:
              summary: "broker-1:9292 refuses new producers"
              description: "New producers wait, because short-lived producers have filled the limit on producer states."
              runbook: "docs/runbook.md#ottlatoomanyproducers"
  - name: "an object of a tiered topic is damaged"
    interval: 1m
    input_series:
      - series: 'ottla_remote_damaged_reads_total{instance="broker-1:9292",job="ottla",cluster="ottla"}'
        values: '0 0 0 0 3x8'
    alert_rule_test:
      - eval_time: 2m
        alertname: OttlaRemoteObjectDamaged
        exp_alerts: []
      - eval_time: 6m
        alertname: OttlaRemoteObjectDamaged
        exp_alerts:
          - exp_labels:
              severity: critical
              instance: broker-1:9292
              job: ottla
              cluster: ottla
            exp_annotations:
              summary: "broker-1:9292 found a missing or damaged object of a tiered topic"
              description: "Consumers cannot read past it. The object store may hold the only copy of its records."
              runbook: "docs/runbook.md#ottlaremoteobjectdamaged"
  - name: "monitor: probe records were duplicated"
    interval: 1m
    input_series:
      - series: 'ottla_monitor_records_duplicated_total{instance="monitor:9592",job="ottla-monitor",cluster="ottla"}'
        values: '0 0 0 0 3x8'
    alert_rule_test:
      - eval_time: 2m
        alertname: OttlaProbesDuplicated
        exp_alerts: []
      - eval_time: 6m
        alertname: OttlaProbesDuplicated
        exp_alerts:
          - exp_labels:
              severity: warning
              cluster: ottla
            exp_annotations:
              summary: "Probe records were duplicated"
              description: "An idempotent producer had a record stored twice."
              runbook: "docs/runbook.md#ottlaprobesduplicated"
  - name: "backups: they stay late across a controller failover"
    interval: 1m
    input_series:
      - series: 'ottla_backup_late{instance="broker-1:9292",job="ottla",cluster="ottla"}'
        values: '0 1 1 1 stale'
      - series: 'ottla_backup_late{instance="broker-2:9292",job="ottla",cluster="ottla"}'
        values: '_ _ _ _ 1 1 1 1 1 0'
    alert_rule_test:
      - eval_time: 3m
        alertname: OttlaBackupLate
        exp_alerts: []
      - eval_time: 8m
        alertname: OttlaBackupLate
        exp_alerts:
          - exp_labels:
              severity: warning
              cluster: ottla
            exp_annotations:
              summary: "Scheduled backups are late"
              description: "The newest complete restore point is more than two intervals old."
              runbook: "docs/runbook.md#ottlabackuplate"
      - eval_time: 9m
        alertname: OttlaBackupLate
        exp_alerts: []
  - name: "monitor: the monitor at monitor:9592 is not working"
    interval: 1m
    input_series:
      - series: 'up{instance="monitor:9592",job="ottla-monitor",cluster="ottla"}'
        values: '1 0x11'
    alert_rule_test:
      - eval_time: 3m
        alertname: OttlaMonitorDown
        exp_alerts: []
      - eval_time: 8m
        alertname: OttlaMonitorDown
        exp_alerts:
          - exp_labels:
              severity: warning
              cluster: ottla
              instance: monitor:9592
              job: ottla-monitor
            exp_annotations:
              summary: "The monitor at monitor:9592 is not working"
              description: "It cannot be scraped, or cannot read or maintain its probe topic."
              runbook: "docs/runbook.md#ottlamonitordown"
  - name: "schedules: scheduled records for reminders are overdue"
    interval: 1m
    input_series:
      - series: 'ottla_scheduled_overdue_seconds{topic="reminders",instance="broker-1:9292",cluster="ottla"}'
        values: '0 120x11'
    alert_rule_test:
      - eval_time: 3m
        alertname: OttlaSchedulesOverdue
        exp_alerts: []
      - eval_time: 8m
        alertname: OttlaSchedulesOverdue
        exp_alerts:
          - exp_labels:
              severity: warning
              cluster: ottla
              topic: reminders
            exp_annotations:
              summary: "Scheduled records for reminders are overdue"
              description: "The oldest has been due for more than a minute."
              runbook: "docs/runbook.md#ottlaschedulesoverdue"
  - name: "schedules: a run in an outdated time zone"
    interval: 1m
    input_series:
      - series: 'ottla_scheduled_outdated_zone_runs_total{instance="broker-1:9292",cluster="ottla"}'
        values: '0x4 1x6'
    alert_rule_test:
      - eval_time: 3m
        alertname: OttlaTimeZonesOutdated
        exp_alerts: []
      - eval_time: 6m
        alertname: OttlaTimeZonesOutdated
        exp_alerts:
          - exp_labels:
              severity: warning
              cluster: ottla
            exp_annotations:
              summary: "Recurring records may run at the wrong hour"
              description: "The time zone data of the brokers' Node is outdated."
              runbook: "docs/runbook.md#ottlatimezonesoutdated"
  - name: "schedules: scheduled records were dropped: deleted"
    interval: 1m
    input_series:
      - series: 'ottla_scheduled_dropped_total{reason="deleted",instance="broker-1:9292",cluster="ottla"}'
        values: '0x4 3x6'
    alert_rule_test:
      - eval_time: 3m
        alertname: OttlaSchedulesDropped
        exp_alerts: []
      - eval_time: 6m
        alertname: OttlaSchedulesDropped
        exp_alerts:
          - exp_labels:
              severity: warning
              cluster: ottla
              reason: deleted
            exp_annotations:
              summary: "Scheduled records were dropped: deleted"
              description: "Their topic was deleted."
              runbook: "docs/runbook.md#ottlaschedulesdropped"
  - name: "mirrors: one stays stale across a controller failover, and then catches up"
    interval: 1m
    input_series:
      - series: 'ottla_mirror_stale{topic="orders",instance="broker-1:9292",cluster="ottla"}'
        values: '0 1 1 1 stale'
      - series: 'ottla_mirror_stale{topic="orders",instance="broker-2:9292",cluster="ottla"}'
        values: '_x4 1x4 0x3'
    alert_rule_test:
      - eval_time: 4m
        alertname: OttlaMirrorStale
        exp_alerts: []
      - eval_time: 7m
        alertname: OttlaMirrorStale
        exp_alerts:
          - exp_labels: { severity: warning, cluster: ottla, topic: orders }
            exp_annotations:
              summary: "The mirror of orders is stale"
              description: "A failover would lose the records that were written since it was last caught up."
              runbook: "docs/runbook.md#ottlamirrorstale"
      - eval_time: 10m
        alertname: OttlaMirrorStale
        exp_alerts: []
  - name: "mirrors: a long first copy is stale only if it does not gain on its source"
    interval: 1m
    input_series:
      - series: 'ottla_mirror_lag{topic="gaining",instance="broker-1:9292",cluster="ottla"}'
        values: '0 9000-10x70'
      - series: 'ottla_mirror_lag{topic="losing",instance="broker-1:9292",cluster="ottla"}'
        values: '9000+10x70'
      - series: 'ottla_mirror_lag{topic="current",instance="broker-1:9292",cluster="ottla"}'
        values: '5x70'
      - series: 'ottla_mirror_caught_up_age_seconds{topic="current",instance="broker-1:9292",cluster="ottla"}'
        values: '3x70'
      - series: 'ottla_mirror_lag{topic="halted",instance="broker-1:9292",cluster="ottla"}'
        values: '5x70'
      - series: 'ottla_mirror_stopped{topic="halted",instance="broker-1:9292",cluster="ottla"}'
        values: '1x70'
    alert_rule_test:
      - eval_time: 59m
        alertname: OttlaMirrorStale
        exp_alerts: []
      - eval_time: 66m
        alertname: OttlaMirrorStale
        exp_alerts:
          - exp_labels: { severity: warning, cluster: ottla, topic: losing }
            exp_annotations:
              summary: "The mirror of losing is stale"
              description: "A failover would lose the records that were written since it was last caught up."
              runbook: "docs/runbook.md#ottlamirrorstale"
  - name: "mirrors: a topic is refused, a group is not copied, and another topic has stopped"
    interval: 1m
    input_series:
      - series: 'ottla_mirror_uncopied_age_seconds{kind="topic",source="a",topic="payments",instance="broker-1:9292",cluster="ottla"}'
        values: '0+60x7'
      - series: 'ottla_mirror_uncopied_age_seconds{group="orders",kind="group",source="a",instance="broker-1:9292",cluster="ottla"}'
        values: '0+60x7'
      - series: 'ottla_mirror_uncopied_age_seconds{kind="topic",source="a",topic="orders",instance="broker-1:9292",cluster="ottla"}'
        values: '0+60x7'
      - series: 'ottla_mirror_stopped{topic="orders",instance="broker-1:9292",cluster="ottla"}'
        values: '1x7'
    alert_rule_test:
      - eval_time: 4m
        alertname: OttlaMirrorIncomplete
        exp_alerts: []
      - eval_time: 6m
        alertname: OttlaMirrorIncomplete
        exp_alerts:
          - exp_labels: { severity: warning, cluster: ottla, kind: group, group: orders }
            exp_annotations:
              summary: "Not copied from the source: group orders"
              description: "After a failover, it would be missing or out of date."
              runbook: "docs/runbook.md#ottlamirrorincomplete"
          - exp_labels: { severity: warning, cluster: ottla, kind: topic, topic: payments }
            exp_annotations:
              summary: "Not copied from the source: topic payments"
              description: "After a failover, it would be missing or out of date."
              runbook: "docs/runbook.md#ottlamirrorincomplete"
  - name: "mirrors: one stops"
    interval: 1m
    input_series:
      - series: 'ottla_mirror_stopped{topic="orders",instance="broker-1:9292",cluster="ottla"}'
        values: '0x2 1x4'
    alert_rule_test:
      - eval_time: 2m
        alertname: OttlaMirrorStopped
        exp_alerts: []
      - eval_time: 5m
        alertname: OttlaMirrorStopped
        exp_alerts:
          - exp_labels: { severity: critical, cluster: ottla, topic: orders }
            exp_annotations:
              summary: "The mirror of orders has stopped"
              description: "It keeps its records, but copies no more until an operator acts."
              runbook: "docs/runbook.md#ottlamirrorstopped"
  - name: "connectors: one waits, one fails again and again, and one fails once"
    interval: 1m
    input_series:
      - series: 'ottla_connector_state{connector="waits",state="retrying",instance="a:9692",cluster="ottla"}'
        values: '1x10'
      - series: 'ottla_connector_errors_total{connector="again",instance="a:9692",cluster="ottla"}'
        values: '0+1x10'
      - series: 'ottla_connector_errors_total{connector="once",instance="a:9692",cluster="ottla"}'
        values: '0 1x9'
    alert_rule_test:
      - eval_time: 4m
        alertname: OttlaConnectorFailing
        exp_alerts: []
      - eval_time: 7m
        alertname: OttlaConnectorFailing
        exp_alerts:
          - exp_labels: { severity: critical, cluster: ottla, connector: again }
            exp_annotations:
              summary: "Connector again keeps failing"
              description: "It retries by itself, and falls behind meanwhile."
              runbook: "docs/runbook.md#ottlaconnectorfailing"
          - exp_labels: { severity: critical, cluster: ottla, connector: waits }
            exp_annotations:
              summary: "Connector waits keeps failing"
              description: "It retries by itself, and falls behind meanwhile."
              runbook: "docs/runbook.md#ottlaconnectorfailing"
  - name: "connectors: one ends, one is taken over by its standby, and one only stands by"
    interval: 1m
    input_series:
      - series: 'ottla_connector_state{connector="ends",state="running",instance="a:9692",cluster="ottla"}'
        values: '1x2 stale'
      - series: 'ottla_connector_state{connector="moves",state="running",instance="a:9692",cluster="ottla"}'
        values: '1x2 stale'
      - series: 'ottla_connector_state{connector="moves",state="running",instance="b:9692",cluster="ottla"}'
        values: '0x2 1x10'
      - series: 'ottla_connector_state{connector="idle",state="standby",instance="a:9692",cluster="ottla"}'
        values: '_ _ _ 1x10'
    alert_rule_test:
      - eval_time: 7m
        alertname: OttlaConnectorDown
        exp_alerts: []
      - eval_time: 9m
        alertname: OttlaConnectorDown
        exp_alerts:
          - exp_labels: { severity: critical, cluster: ottla, connector: ends }
            exp_annotations:
              summary: "No copy of connector ends is at work"
              description: "Nothing is copied. A source's slot holds WAL until it runs again."
              runbook: "docs/runbook.md#ottlaconnectordown"
          - exp_labels: { severity: critical, cluster: ottla, connector: idle }
            exp_annotations:
              summary: "No copy of connector idle is at work"
              description: "Nothing is copied. A source's slot holds WAL until it runs again."
              runbook: "docs/runbook.md#ottlaconnectordown"
  - name: "connectors: a process cannot be scraped"
    interval: 1m
    input_series:
      - series: 'up{job="ottla-connect",instance="a:9692",cluster="ottla"}'
        values: '0x10'
      - series: 'up{job="ottla-connect",instance="b:9692",cluster="ottla"}'
        values: '1x10'
    alert_rule_test:
      - eval_time: 4m
        alertname: OttlaConnectProcessDown
        exp_alerts: []
      - eval_time: 6m
        alertname: OttlaConnectProcessDown
        exp_alerts:
          - exp_labels: { severity: warning, cluster: ottla, job: ottla-connect, instance: "a:9692" }
            exp_annotations:
              summary: "The connectors at a:9692 cannot be scraped"
              description: "It has stopped, or its metrics are at another address."
              runbook: "docs/runbook.md#ottlaconnectprocessdown"
  - name: "connectors: a source and a sink lag, but not a snapshot, nor a sink between two files"
    interval: 1m
    input_series:
      - series: 'ottla_connector_lag_seconds{connector="source",instance="a:9692",cluster="ottla"}'
        values: '100+60x15'
      - series: 'ottla_connector_lag_seconds{connector="copying",instance="a:9692",cluster="ottla"}'
        values: '100+60x15'
      - series: 'ottla_connector_state{connector="copying",state="snapshot",instance="a:9692",cluster="ottla"}'
        values: '1x15'
      - series: 'ottla_connector_lag_records{connector="sink",instance="a:9692",cluster="ottla"}'
        values: '60000x15'
      - series: 'ottla_connector_lag_records{connector="sink",instance="b:9692",cluster="ottla"}'
        values: '60000x15'
      - series: 'ottla_connector_lag_records{connector="files",instance="a:9692",cluster="ottla"}'
        values: '0+200000x15'
    alert_rule_test:
      - eval_time: 9m
        alertname: OttlaConnectorLagging
        exp_alerts: []
      - eval_time: 12m
        alertname: OttlaConnectorLagging
        exp_alerts:
          - exp_labels: { severity: warning, cluster: ottla, connector: sink }
            exp_annotations:
              summary: "Connector sink is behind"
              description: "Its target lacks recent changes."
              runbook: "docs/runbook.md#ottlaconnectorlagging"
          - exp_labels: { severity: warning, cluster: ottla, connector: source }
            exp_annotations:
              summary: "Connector source is behind"
              description: "Its target lacks recent changes."
              runbook: "docs/runbook.md#ottlaconnectorlagging"
  - name: "connectors: a record is refused"
    interval: 1m
    input_series:
      - series: 'ottla_connector_refused_records_total{connector="copy",instance="a:9692",cluster="ottla"}'
        values: '0x2 1x70'
    alert_rule_test:
      - eval_time: 2m
        alertname: OttlaConnectorRefusingRecords
        exp_alerts: []
      - eval_time: 4m
        alertname: OttlaConnectorRefusingRecords
        exp_alerts:
          - exp_labels: { severity: warning, cluster: ottla, connector: copy }
            exp_annotations:
              summary: "Connector copy has refused records"
              description: "They wait in its dead letter topic, or in the outbox table."
              runbook: "docs/runbook.md#ottlaconnectorrefusingrecords"
      - eval_time: 70m
        alertname: OttlaConnectorRefusingRecords
        exp_alerts: []
  - name: "connectors: a slot grows"
    interval: 1m
    input_series:
      - series: 'ottla_connector_slot_bytes{connector="shop",instance="a:9692",cluster="ottla"}'
        values: '0+1000000000x15'
    alert_rule_test:
      - eval_time: 10m
        alertname: OttlaConnectorSlotLarge
        exp_alerts: []
      - eval_time: 12m
        alertname: OttlaConnectorSlotLarge
        exp_alerts:
          - exp_labels: { severity: warning, cluster: ottla, connector: shop }
            exp_annotations:
              summary: "The slot of connector shop holds over 5 GiB of WAL"
              description: "It can fill the database's disk."
              runbook: "docs/runbook.md#ottlaconnectorslotlarge"
