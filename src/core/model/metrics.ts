/**
 * The catalogue of metrics: name, help, labels and buckets. A metric has the name that kafka_exporter
 * or jmx_exporter gives it, or else an `ottla_` name. Units are seconds and bytes, unless Kafka's name
 * says otherwise (`..._ms`, `totaltimems`).
 */
export interface MetricRow {
  readonly help: string;
  readonly labels: readonly string[];
}

export interface HistogramRow extends MetricRow {
  readonly buckets: readonly number[];
}

const LATENCY_SECONDS = [
  0.0005, 0.001, 0.002, 0.003, 0.005, 0.0075, 0.01, 0.02, 0.03, 0.05, 0.1, 0.2, 0.5, 1, 2, 5, 10,
  30,
] as const;

export const COUNTERS = {
  kafka_server_brokertopicmetrics_messagesin_total: {
    help: "Records appended by producers.",
    labels: ["topic"],
  },
  kafka_server_brokertopicmetrics_bytesin_total: {
    help: "Bytes appended by producers.",
    labels: ["topic"],
  },
  kafka_server_brokertopicmetrics_bytesout_total: {
    help: "Bytes sent to consumers.",
    labels: ["topic"],
  },
  kafka_server_brokertopicmetrics_remotecopybytes_total: {
    help: "Bytes uploaded for tiering and backups.",
    labels: ["topic"],
  },
  kafka_server_brokertopicmetrics_remotecopyrequests_total: {
    help: "Log objects uploaded.",
    labels: ["topic"],
  },
  kafka_server_brokertopicmetrics_remotecopyerrors_total: {
    help: "Failed uploads of a partition.",
    labels: ["topic"],
  },
  kafka_server_brokertopicmetrics_remotedeleterequests_total: {
    help: "Unused objects deleted.",
    labels: [],
  },
  kafka_server_brokertopicmetrics_remotedeleteerrors_total: {
    help: "Failed deletions of unused objects.",
    labels: [],
  },
  kafka_server_brokertopicmetrics_remotefetchbytes_total: {
    help: "Bytes of tiered batches downloaded for clients.",
    labels: [],
  },
  kafka_server_brokertopicmetrics_remotefetchrequests_total: {
    help: "Downloads of tiered batches for clients.",
    labels: [],
  },
  kafka_server_brokertopicmetrics_remotefetcherrors_total: {
    help: "Failed reads of tiered partitions from the object store.",
    labels: [],
  },
  ottla_remote_damaged_reads_total: {
    help: "Reads of tiered partitions that met a missing or damaged object.",
    labels: [],
  },
  ottla_follower_bytesout_total: {
    help: "Bytes sent to consumers by followers (follower fetching, KIP-392); also counted in bytesout.",
    labels: ["topic"],
  },
  ottla_preferred_read_replica_total: {
    help: "Consumer fetches redirected to a preferred read replica (KIP-392).",
    labels: ["topic"],
  },
  kafka_server_brokertopicmetrics_bytesrejected_total: {
    help: "Bytes of batches rejected as too large.",
    labels: ["topic"],
  },
  kafka_server_brokertopicmetrics_replicationbytesin_total: {
    help: "Bytes received from leaders.",
    labels: [],
  },
  kafka_server_brokertopicmetrics_replicationbytesout_total: {
    help: "Bytes sent to followers.",
    labels: [],
  },
  ottla_replica_throttled_bytesout_total: {
    help: "Bytes sent to followers under a replication throttle (KIP-73).",
    labels: [],
  },
  kafka_server_brokertopicmetrics_totalproducerequests_total: {
    help: "Produce requests, counted once per partition.",
    labels: ["topic"],
  },
  kafka_server_brokertopicmetrics_totalfetchrequests_total: {
    help: "Consumer fetch requests, counted once per partition.",
    labels: ["topic"],
  },
  kafka_server_brokertopicmetrics_failedproducerequests_total: {
    help: "Failed produce requests.",
    labels: ["topic"],
  },
  kafka_server_brokertopicmetrics_failedfetchrequests_total: {
    help: "Failed consumer fetch requests.",
    labels: ["topic"],
  },
  kafka_server_replicamanager_isrshrinks_total: {
    help: "Replicas removed from an ISR.",
    labels: [],
  },
  kafka_server_replicamanager_isrexpands_total: {
    help: "Replicas added to an ISR.",
    labels: [],
  },
  kafka_server_replicamanager_failedisrupdates_total: {
    help: "Proposed ISR changes that were rejected or not answered.",
    labels: [],
  },
  kafka_controller_controllerstats_uncleanleaderelections_total: {
    help: "Leaders elected from outside ISR and ELR: data may be lost.",
    labels: [],
  },
  kafka_controller_controllerstats_electionfromeligibleleaderreplicas_total: {
    help: "Leaders elected from the eligible leader replicas (ELR) while the ISR was empty; no data is lost.",
    labels: [],
  },
  ottla_controller_leader_elections_total: {
    help: "Leaders that this active controller elected: clean (from the ISR), elr or unclean.",
    labels: ["kind"],
  },
  kafka_server_group_coordinator_metrics_offset_commit_count: {
    help: "Offset commits, counted once per partition.",
    labels: [],
  },
  kafka_server_group_coordinator_metrics_group_completed_rebalance_count: {
    help: "Completed rebalances.",
    labels: [],
  },
  ottla_transactional_ids_forgotten_total: {
    help: "Transactional ids that the coordinator removed, by cause: expired, or evicted (before it expired, to make room for a new id).",
    labels: ["cause"],
  },
  ottla_transaction_commits_total: { help: "Transactions committed.", labels: [] },
  ottla_transaction_aborts_total: {
    help: "Transactions aborted, by cause: producer, timeout, fencing (by a new producer) or operator.",
    labels: ["cause"],
  },
  kafka_network_requestmetrics_requests_total: {
    help: "Completed requests, successful or not.",
    labels: ["request"],
  },
  kafka_network_requestmetrics_errors_total: {
    help: "Requests that returned an error.",
    labels: ["request", "error"],
  },
  kafka_server_socket_server_metrics_connection_creation_total: {
    help: "Connections accepted.",
    labels: ["listener"],
  },
  kafka_server_socket_server_metrics_connection_close_total: {
    help: "Connections closed.",
    labels: ["listener"],
  },
  kafka_server_raftchannelmetrics_incoming_byte_total: {
    help: "Bytes received in the metadata quorum.",
    labels: [],
  },
  kafka_server_raftchannelmetrics_outgoing_byte_total: {
    help: "Bytes sent in the metadata quorum.",
    labels: [],
  },
  kafka_server_raftchannelmetrics_request_total: {
    help: "Requests sent in the metadata quorum.",
    labels: [],
  },
  kafka_server_raftchannelmetrics_response_total: {
    help: "Responses received in the metadata quorum.",
    labels: [],
  },
  ottla_raft_leader_changes_total: {
    help: "Leader changes in the metadata quorum seen by this broker.",
    labels: [],
  },
  ottla_authorization_denials_total: {
    help: "Checks that the ACLs denied, or would deny with authorizer.mode=audit.",
    labels: ["resource_type", "outcome"],
  },
  ottla_quota_exceeded_total: {
    help: "Produced batches, fetch responses and topic changes for which a client was throttled.",
    labels: ["quota"],
  },
  ottla_share_records_total: {
    help: "Records of share groups, by event: acquired, accepted, released, rejected, renewed, expired (the lock), exhausted (the delivery count limit) or dead_lettered.",
    labels: ["event"],
  },
  ottla_share_queue_exhausted_total: {
    help: "Records that reached the delivery count limit, by share group. After 1,000 groups, the label is empty.",
    labels: ["group"],
  },
  ottla_registry_requests_total: {
    help: "Requests to the schema registry.",
    labels: ["operation"],
  },
  ottla_registry_changes_total: {
    help: "Changes that this broker committed as the leader of _schemas, by kind.",
    labels: ["change"],
  },
  ottla_registry_skipped_records_total: {
    help: "Malformed records of _schemas that the schema registry skipped.",
    labels: [],
  },
  ottla_registry_refused_records_total: {
    help: "Records that this broker refused because they did not name a schema that their topic demands.",
    labels: [],
  },
  ottla_http_requests_total: {
    help: "Requests to the HTTP APIs, except metrics and health checks.",
    labels: ["route", "status"],
  },
  ottla_connections_refused_total: {
    help: "Client connections closed by the broker.",
    labels: ["listener", "reason"],
  },
  ottla_tls_handshake_failures_total: {
    help: "Connections refused in the TLS handshake: plaintext, timeout, overload, certificate or protocol.",
    labels: ["listener", "reason"],
  },
  ottla_tls_reload_failures_total: {
    help: "Changes of the TLS files that could not be loaded.",
    labels: ["listener"],
  },
  ottla_logins_total: {
    help: "Logins by outcome: succeeded, failed, or unavailable (the client should retry).",
    labels: ["listener", "outcome"],
  },
  ottla_storage_errors_total: { help: "Storage errors that took a replica offline.", labels: [] },
  ottla_storage_write_stall_seconds_total: {
    help: "Write time in excess of 100 ms per write, caused by a slow disk or LevelDB compaction.",
    labels: [],
  },
  ottla_backups_total: {
    help: "Backups that this node ended as the active controller: complete, incomplete or failed.",
    labels: ["outcome"],
  },
  ottla_storage_scrub_bytes_total: {
    help: "Bytes of segments that the scrubber has verified.",
    labels: [],
  },
  ottla_storage_scrub_passes_total: {
    help: "Completed passes of the scrubber over all segments.",
    labels: [],
  },
  ottla_storage_scrub_errors_total: {
    help: "Times that the scrubber found a replica damaged.",
    labels: [],
  },
  ottla_storage_merged_tables_total: {
    help: "Files freed by the background merge of segments that have many small LevelDB tables.",
    labels: [],
  },
  ottla_producer_state_evictions_total: {
    help: "Producer states evicted at a limit. The kind is idle, or early if the producer may have been active.",
    labels: ["kind"],
  },
  ottla_producer_state_refusals_total: {
    help: "Batches refused with a retriable error because of the limits on producer states.",
    labels: [],
  },
  ottla_storage_recoveries_total: {
    help: "Logs verified when opened.",
    labels: ["result"],
  },
  ottla_deduplication_duplicates_total: {
    help: "Records that were not stored, because an earlier record had their deduplication id.",
    labels: [],
  },
  ottla_scheduled_delivered_total: {
    help: "Scheduled records that their target topic has acknowledged. A failover may count the last batch again.",
    labels: [],
  },
  ottla_scheduled_outdated_zone_runs_total: {
    help: "Runs of recurring records in a time zone that Node's data may have wrong.",
    labels: [],
  },
  ottla_scheduled_dropped_total: {
    help: "Scheduled records that were not delivered, because their topic was `deleted`.",
    labels: ["reason"],
  },
} as const satisfies Record<string, MetricRow>;

export const GAUGES = {
  kafka_server_brokertopicmetrics_remotelogsizebytes: {
    help: "Bytes in the object store, excluding those that only older restore points need.",
    labels: ["topic"],
  },
  kafka_server_brokertopicmetrics_remotecopylagbytes: {
    help: "Estimated bytes awaiting upload for tiering or scheduled backups.",
    labels: ["topic"],
  },
  ottla_remote_log_size_bytes: {
    help: "A partition's bytes in the object store.",
    labels: ["topic", "partition"],
  },
  ottla_remote_upload_pending_seconds: {
    help: "How long the oldest pending upload has been due.",
    labels: [],
  },
  ottla_remote_deletion_stopped: {
    help: "1 on the active controller while another cluster with the same id uses the object store.",
    labels: [],
  },
  ottla_remote_undecided_partitions: {
    help: "Tiered partitions that serve no clients, because the object store has changes that they do not know.",
    labels: [],
  },
  ottla_remote_kept_notes: {
    help: "On the active controller: notes in the object store that keep objects which the metadata does not account for.",
    labels: [],
  },
  ottla_mirror_caught_up_age_seconds: {
    help: "Time since a mirror last had all of its source's records. Absent during the first copy.",
    labels: ["topic"],
  },
  ottla_mirror_report_age_seconds: {
    help: "Time since a copier last reported on a mirror, or since the mirror was created.",
    labels: ["topic"],
  },
  ottla_mirror_lag: {
    help: "Offsets that the source has and the mirror lacks, at the last report.",
    labels: ["topic"],
  },
  ottla_mirror_stale: {
    help: "1 while either age of a running mirror exceeds a minute, or its first copy is failing.",
    labels: ["topic"],
  },
  ottla_mirror_stopped: {
    help: "1 if a mirror has stopped because its source cannot continue it.",
    labels: ["topic"],
  },
  ottla_mirror_cut_age_seconds: {
    help: "The age of the cut from which a failover would continue. Absent for a mirror without one.",
    labels: ["topic"],
  },
  ottla_mirror_uncopied_age_seconds: {
    help: "For how long something has not been copied from a source cluster. Absent while everything is. The group and the topic are empty for other kinds.",
    labels: ["group", "kind", "source", "topic"],
  },
  ottla_backup_late: {
    help: "1 on the active controller while the schedule has missed a complete restore point by more than one interval.",
    labels: [],
  },
  ottla_backup_running: {
    help: "1 on the active controller while a backup is running.",
    labels: [],
  },
  ottla_backup_last_complete_timestamp_seconds: {
    help: "Unix time of the newest complete restore point, or 0. Exported by the active controller.",
    labels: [],
  },
  ottla_backup_size_bytes: {
    help: "Bytes of batches in the newest restore point. Exported by the active controller.",
    labels: [],
  },
  ottla_tls_certificate_expiry_timestamp_seconds: {
    help: "When the certificate in use or one of its issuers expires, in Unix time.",
    labels: ["listener"],
  },
  ottla_tls_handshakes_queued: {
    help: "Connections that wait for the broker to begin their TLS handshake.",
    labels: ["listener"],
  },
  ottla_tls_reload_failing: {
    help: "1 while the TLS files cannot be loaded, so that earlier ones stay in use.",
    labels: ["listener"],
  },
  kafka_brokers: {
    help: "Registered, unfenced brokers, as seen by this broker.",
    labels: [],
  },
  kafka_broker_info: {
    help: "This broker's id and client address.",
    labels: ["id", "address"],
  },
  kafka_server_kafkaserver_brokerstate: {
    help: "Broker state: 1 starting or fenced, 3 running, 6 shutting down.",
    labels: [],
  },
  ottla_build_info: {
    help: "The Ottla and Node versions.",
    labels: ["version", "node"],
  },
  kafka_topic_partitions: {
    help: "Partition count, from the leader of its first online partition.",
    labels: ["topic"],
  },
  kafka_topic_partition_current_offset: {
    help: "High watermark.",
    labels: ["topic", "partition"],
  },
  kafka_topic_partition_oldest_offset: {
    help: "Log start offset.",
    labels: ["topic", "partition"],
  },
  kafka_topic_partition_leader: {
    help: "The leader's id, or -1.",
    labels: ["topic", "partition"],
  },
  kafka_topic_partition_replicas: {
    help: "Number of replicas.",
    labels: ["topic", "partition"],
  },
  kafka_topic_partition_in_sync_replica: {
    help: "Size of the ISR.",
    labels: ["topic", "partition"],
  },
  kafka_topic_partition_leader_is_preferred: {
    help: "1 if the preferred replica is the leader.",
    labels: ["topic", "partition"],
  },
  kafka_topic_partition_under_replicated_partition: {
    help: "1 if the ISR is smaller than the replica set, not counting replicas being added.",
    labels: ["topic", "partition"],
  },
  kafka_cluster_partition_replicascount: {
    help: "Number of replicas.",
    labels: ["topic", "partition"],
  },
  kafka_cluster_partition_atminisr: {
    help: "1 if losing one more in-sync replica would make acks=all writes fail.",
    labels: ["topic", "partition"],
  },
  kafka_cluster_partition_underminisr: {
    help: "1 if the ISR is smaller than min.insync.replicas, so acks=all writes fail.",
    labels: ["topic", "partition"],
  },
  kafka_server_replicamanager_leadercount: {
    help: "Partitions that this broker leads.",
    labels: [],
  },
  kafka_server_replicamanager_partitioncount: { help: "Replicas on this broker.", labels: [] },
  kafka_server_replicamanager_underreplicatedpartitions: {
    help: "Under-replicated partitions led by this broker, not counting replicas being added.",
    labels: [],
  },
  kafka_server_replicamanager_underminisrpartitioncount: {
    help: "Partitions led by this broker that are below min.insync.replicas.",
    labels: [],
  },
  kafka_server_replicamanager_atminisrpartitioncount: {
    help: "Partitions led by this broker with exactly min.insync.replicas in-sync replicas.",
    labels: [],
  },
  kafka_server_replicamanager_reassigningpartitions: {
    help: "Partitions led by this broker that are being reassigned.",
    labels: [],
  },
  kafka_server_replicafetchermanager_maxlag: {
    help: "Maximum number of committed records that a follower on this broker has not yet written to disk.",
    labels: ["clientId"],
  },
  kafka_server_delayedoperationpurgatory_purgatorysize: {
    help: "Delayed requests: Produce waiting for replicas, Fetch for records, DeleteRecords for log start offsets.",
    labels: ["delayedOperation"],
  },
  kafka_server_replicamanager_offlinereplicacount: {
    help: "Replicas on this broker that storage errors took offline.",
    labels: [],
  },
  ottla_replica_diverged_count: {
    help: "Followers on this broker that hold committed records which their leader lacks, and have stopped fetching.",
    labels: [],
  },
  kafka_controller_kafkacontroller_activecontrollercount: {
    help: "1 on the active controller.",
    labels: [],
  },
  kafka_controller_kafkacontroller_offlinepartitionscount: {
    help: "Partitions without a leader.",
    labels: [],
  },
  kafka_controller_kafkacontroller_fencedbrokercount: {
    help: "Fenced brokers.",
    labels: [],
  },
  kafka_controller_kafkacontroller_activebrokercount: {
    help: "Unfenced brokers.",
    labels: [],
  },
  kafka_controller_kafkacontroller_globaltopiccount: { help: "Topics in the cluster.", labels: [] },
  kafka_controller_kafkacontroller_globalpartitioncount: {
    help: "Partitions in the cluster.",
    labels: [],
  },
  kafka_controller_kafkacontroller_preferredreplicaimbalancecount: {
    help: "Partitions that are not led by their preferred replica.",
    labels: [],
  },
  kafka_controller_kafkacontroller_lastcommittedrecordoffset: {
    help: "Last metadata index known to be committed.",
    labels: [],
  },
  kafka_server_metadataloader_currentmetadataversion: {
    help: "The cluster's metadata.version, as applied by this broker.",
    labels: [],
  },
  kafka_controller_kafkacontroller_lastappliedrecordoffset: {
    help: "Last metadata index that this controller has applied.",
    labels: [],
  },
  ottla_controller_badly_spread_partitions: {
    help: "Partitions whose replicas share a rack or a machine although a live broker would spread them better.",
    labels: [],
  },
  ottla_controller_badly_spread_voters: {
    help: "Voters that share a rack or a machine although another live node would spread them better.",
    labels: [],
  },
  ottla_controller_differing_settings: {
    help: "Settings for logins and rights on which the running brokers disagree.",
    labels: [],
  },
  ottla_controller_missing_voters: {
    help: "Voters that do not answer, and voters that a cluster on three or more machines lacks to have three.",
    labels: [],
  },
  ottla_controller_limit_violations: {
    help: "Violations of a topic limit by existing topics. The prefix * is the limit for all topics.",
    labels: ["prefix"],
  },
  ottla_controller_limit_remaining_partitions: {
    help: "Partitions that can still be created under a topic limit. Negative above the limit.",
    labels: ["prefix"],
  },
  ottla_controller_repair_waiting: {
    help: "1 if an automatic repair is needed and does not proceed; otherwise 0, with the reason none.",
    labels: ["reason"],
  },
  ottla_controller_broker_set_aside: {
    help: "1 if a running broker is set aside as slow or unreachable; otherwise 0, with the cause none.",
    labels: ["broker", "cause"],
  },
  ottla_controller_pending_requests: {
    help: "Requests queued in the active controller.",
    labels: [],
  },
  ottla_controller_reassignment_remaining_moves: {
    help: "The reassignment job's unfinished moves.",
    labels: [],
  },
  ottla_controller_reassignment_remaining_bytes: {
    help: "Bytes of the reassignment job's unfinished moves.",
    labels: [],
  },
  kafka_log_log_logendoffset: {
    help: "Log end offset of the local replica.",
    labels: ["topic", "partition"],
  },
  kafka_log_log_logstartoffset: {
    help: "Log start offset of the local replica.",
    labels: ["topic", "partition"],
  },
  kafka_log_log_size: {
    help: "Bytes of batches in the local replica.",
    labels: ["topic", "partition"],
  },
  kafka_log_log_numlogsegments: {
    help: "Segments of the local replica.",
    labels: ["topic", "partition"],
  },
  kafka_log_logmanager_offlinelogdirectorycount: {
    help: "Log directories that are offline or have a failed replica.",
    labels: [],
  },
  kafka_log_logcleaner_cleaner_recopy_percent: {
    help: "Ratio of bytes written to bytes read in the last log cleaning.",
    labels: [],
  },
  kafka_log_logcleaner_max_buffer_utilization_percent: {
    help: "Utilization of the key map in the last log cleaning.",
    labels: [],
  },
  kafka_log_logcleaner_max_clean_time_secs: {
    help: "Duration of the last log cleaning.",
    labels: [],
  },
  kafka_log_logcleaner_max_compaction_delay_secs: {
    help: "Maximum time by which max.compaction.lag.ms is exceeded.",
    labels: [],
  },
  kafka_log_logcleanermanager_max_dirty_percent: {
    help: "Highest dirty ratio of a compacted log on this broker.",
    labels: [],
  },
  kafka_log_logcleanermanager_time_since_last_run_ms: {
    help: "Milliseconds since the log cleaner last ran.",
    labels: [],
  },
  kafka_log_logcleanermanager_uncleanable_partitions_count: {
    help: "Compacted logs that cannot be cleaned.",
    labels: ["logDirectory"],
  },
  kafka_log_logcleanermanager_uncleanable_bytes: {
    help: "Bytes of compacted logs that cannot be cleaned.",
    labels: ["logDirectory"],
  },
  ottla_replica_lag_records: {
    help: "Records by which a follower's durable end lags the leader's log end.",
    labels: ["topic", "partition", "follower"],
  },
  ottla_replica_lag_seconds: {
    help: "Time since the follower was last caught up with its leader; 0 while it is caught up.",
    labels: ["topic", "partition", "follower"],
  },
  ottla_partition_last_stable_offset: {
    help: "The offset below which read_committed consumers can read. Only for partitions with transactions.",
    labels: ["topic", "partition"],
  },
  kafka_cluster_partition_laststableoffsetlag: {
    help: "Offsets from the last stable offset to the high watermark. Only for partitions with transactions.",
    labels: ["topic", "partition"],
  },
  ottla_partition_open_transaction_age_seconds: {
    help: "Age of the oldest open transaction, or 0. Only for partitions with transactions.",
    labels: ["topic", "partition"],
  },
  ottla_partition_open_transaction_max_age_seconds: {
    help: "Age of the oldest open transaction in the partitions that this broker leads, or 0.",
    labels: [],
  },
  ottla_partition_series_dropped: {
    help: "Partition series omitted because of the series limit.",
    labels: [],
  },
  ottla_clock_offset_seconds: {
    help: "The machine's clock minus the cluster time; 0 while they are within a second.",
    labels: [],
  },
  ottla_broker_saturated: {
    help: "1 while the broker holds clients back most of the time. The cause is commits or cpu.",
    labels: ["cause"],
  },
  ottla_memory_pool_bytes: {
    help: "Bytes that a pool holds for clients' requests or responses.",
    labels: ["pool"],
  },
  ottla_memory_pool_limit_bytes: {
    help: "A pool's present limit, which can fall while other pools are full.",
    labels: ["pool"],
  },
  ottla_produce_waiting_batches: {
    help: "Unanswered batches, by what they wait for: opening, permit, order, validation, window, disk or acknowledgement.",
    labels: ["state"],
  },
  ottla_produce_in_flight_bytes: {
    help: "Bytes of in-flight batches awaiting acknowledgement.",
    labels: [],
  },
  kafka_server_group_coordinator_metrics_group_count: {
    help: "Groups that this broker coordinates.",
    labels: ["protocol"],
  },
  kafka_server_group_coordinator_metrics_consumer_group_count: {
    help: "Groups that this broker coordinates, by state.",
    labels: ["state"],
  },
  ottla_transactional_ids: { help: "Transactional ids that this broker coordinates.", labels: [] },
  ottla_share_sessions: {
    help: "Open share sessions. The limit is group.share.max.share.sessions.",
    labels: [],
  },
  ottla_share_locked_records: {
    help: "Records acquired and not yet acknowledged.",
    labels: [],
  },
  ottla_share_queue_records: {
    help: "Records of a share group with workers, by state: active or delayed. After 1,000 groups, the group label is empty.",
    labels: ["group", "state"],
  },
  ottla_share_queue_problem: {
    help: "1 for each current problem of a share group, by reason. The label stuck is true if jobs cannot run because of it.",
    labels: ["group", "reason", "stuck"],
  },
  ottla_share_queue_lost_records: {
    help: "Unfinished records of a share group that retention, compaction or DeleteRecords has removed, since its offsets were last reset.",
    labels: ["group"],
  },
  ottla_share_queue_dead_letters: {
    help: "Dead letters of a share group that were neither sent back nor discarded.",
    labels: ["group"],
  },
  ottla_share_queue_held_bytes: {
    help: "Expired segments that stay for a queue's unfinished jobs or dead letters, under a retention that nobody set. group is empty for letters that belong to no queue, and for queues that are unknown. refused is true while the partition takes no writes, because a disk is nearly full.",
    labels: ["group", "topic", "partition", "refused"],
  },
  ottla_share_pending_dead_letters: {
    help: "Records that wait for their dead letter to be written.",
    labels: [],
  },
  ottla_transactions_open: {
    help: "Transactions that are ongoing, or decided and waiting for their markers.",
    labels: [],
  },
  ottla_transaction_oldest_open_seconds: {
    help: "Age of this coordinator's oldest open transaction, or 0.",
    labels: [],
  },
  ottla_transaction_markers_pending: {
    help: "Markers of decided transactions that are not written yet.",
    labels: [],
  },
  kafka_consumergroup_members: { help: "Members of the group.", labels: ["consumergroup"] },
  kafka_consumergroup_current_offset: {
    help: "Committed offset of the group.",
    labels: ["consumergroup", "topic", "partition"],
  },
  kafka_consumergroup_current_offset_sum: {
    help: "Committed offsets, summed over partitions.",
    labels: ["consumergroup", "topic"],
  },
  kafka_consumergroup_lag: {
    help: "Consumer lag: records between the group's committed offset and the high watermark.",
    labels: ["consumergroup", "topic", "partition"],
  },
  kafka_consumergroup_lag_sum: {
    help: "Consumer lag, summed over partitions. While some have an unknown lag, it is a lower bound, and absent instead of 0.",
    labels: ["consumergroup", "topic"],
  },
  ottla_consumergroup_unknown_lag_partitions: {
    help: "Partitions whose lag is unknown: they have records and the running group has never committed there, or their leader has not answered. Absent if there are none.",
    labels: ["consumergroup", "topic"],
  },
  kafka_consumergroup_group_lag_seconds: {
    help: "Age of the oldest uncommitted record, or 0.",
    labels: ["group", "topic", "partition"],
  },
  kafka_consumergroup_group_max_lag: {
    help: "The group's maximum lag in any partition.",
    labels: ["group"],
  },
  kafka_consumergroup_group_max_lag_seconds: {
    help: "The group's maximum lag in any partition, in seconds.",
    labels: ["group"],
  },
  ottla_consumergroup_state: {
    help: "1 for the group's state.",
    labels: ["consumergroup", "state"],
  },
  ottla_consumergroup_generation: {
    help: "Increases with each rebalance, also across coordinator changes.",
    labels: ["consumergroup"],
  },
  ottla_consumergroup_retention_used_ratio: {
    help: "Age of a share group's oldest unfinished record, divided by its topic's retention.ms plus the queue's retention hold. Absent if the hold is unlimited.",
    labels: ["consumergroup", "topic"],
  },
  ottla_consumergroup_expiring_lag: {
    help: "Unread records in the topics that a group has not read for a week. Only for groups that ran for a day or more.",
    labels: ["consumergroup"],
  },
  ottla_consumergroup_series_dropped: {
    help: "Group series omitted because of the series limit.",
    labels: [],
  },
  kafka_server_raftmetrics_current_leader: {
    help: "Id of the metadata quorum's leader, or -1 if unknown.",
    labels: [],
  },
  kafka_server_raftmetrics_current_epoch: { help: "Term of the metadata quorum.", labels: [] },
  kafka_server_raftmetrics_high_watermark: {
    help: "Committed end of the metadata log.",
    labels: [],
  },
  kafka_server_raftmetrics_log_end_offset: { help: "End of the local metadata log.", labels: [] },
  kafka_server_raftmetrics_current_vote: {
    help: "The node voted for in this term, or -1.",
    labels: [],
  },
  kafka_server_raftmetrics_current_state: {
    help: "1 for this node's role in the metadata quorum.",
    labels: ["current_state"],
  },
  kafka_server_raftmetrics_append_records_rate: {
    help: "Metadata entries per second appended as leader.",
    labels: [],
  },
  kafka_server_raftmetrics_fetch_records_rate: {
    help: "Metadata entries per second received from the leader.",
    labels: [],
  },
  kafka_server_raftmetrics_commit_latency_avg: {
    help: "Recent latency from proposal to commit on the leader, in milliseconds.",
    labels: [],
  },
  ottla_raft_follower_lag_entries: {
    help: "Metadata log entries by which a node is behind, as seen by the leader.",
    labels: ["follower"],
  },
  kafka_server_broker_metadata_metrics_last_applied_record_offset: {
    help: "Last metadata index that this broker has applied.",
    labels: [],
  },
  kafka_network_requestmetrics_totaltimems: {
    help: "Recent request latency in milliseconds: a quantile of ottla_request_duration_seconds.",
    labels: ["request", "quantile"],
  },
  ottla_registry_subjects: {
    help: "Subjects in this broker's registry, including soft-deleted ones.",
    labels: [],
  },
  ottla_registry_versions: {
    help: "Schema versions in this broker's registry, including soft-deleted ones.",
    labels: [],
  },
  ottla_http_event_streams: { help: "Open HTTP event streams, such as live tails.", labels: [] },
  kafka_network_socketserver_networkprocessoravgidle_percent: {
    help: "Recent fraction of time that the event loop was idle, from 0 to 1.",
    labels: [],
  },
  kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent: {
    help: "Recent fraction of time that the event loop was idle. There are no handler threads.",
    labels: [],
  },
  kafka_server_socket_server_metrics_connection_count: {
    help: "Open connections.",
    labels: ["listener"],
  },
  kafka_server_kafkaserver_linux_disk_read_bytes: {
    help: "Bytes read from disk.",
    labels: [],
  },
  kafka_server_kafkaserver_linux_disk_write_bytes: {
    help: "Bytes written to disk.",
    labels: [],
  },
  ottla_producer_states: { help: "Producer states of all replicas on the broker.", labels: [] },
  ottla_producer_states_max: { help: "The effective max.producer.states.", labels: [] },
  ottla_storage_open_databases: { help: "LevelDB databases that are open.", labels: [] },
  ottla_storage_damaged_replicas: {
    help: "Replicas that the scrubber found damaged, and whose repair has not started.",
    labels: [],
  },
  ottla_storage_journal_size_bytes: {
    help: "Bytes in the files of a log directory's journal.",
    labels: ["directory"],
  },
  ottla_storage_journal_memory_bytes: {
    help: "Memory of the journaled batches that are not in their partitions' segments yet.",
    labels: ["directory"],
  },
  ottla_storage_journal_lag_seconds: {
    help: "Age of the oldest journal file with a batch that is not in its segment yet; 0 if none.",
    labels: ["directory"],
  },
  ottla_storage_queued_bytes: {
    help: "Bytes queued for writing to disk.",
    labels: [],
  },
  ottla_storage_oldest_operation_seconds: {
    help: "Age of the oldest in-flight storage operation, or 0.",
    labels: [],
  },
  ottla_storage_total_bytes: {
    help: "Size of a log directory's file system.",
    labels: ["directory"],
  },
  ottla_storage_free_bytes: {
    help: "Free bytes of a log directory's file system, including the broker's reserve.",
    labels: ["directory"],
  },
  ottla_storage_total_inodes: {
    help: "Inodes of a log directory's file system, or 0 if it has no limit.",
    labels: ["directory"],
  },
  ottla_storage_free_inodes: {
    help: "Free inodes of a log directory's file system, or 0 if it has no limit.",
    labels: ["directory"],
  },
  ottla_deduplication_ids: {
    help: "Deduplication ids that are kept for a topic's delivered records.",
    labels: ["topic"],
  },
  ottla_scheduled_records: {
    help: "Pending scheduled records for a topic.",
    labels: ["topic"],
  },
  ottla_scheduled_stopped_records: {
    help: "Scheduled records for a topic whose delivery is blocked. The reason is `unauthorized`, `throttled`, `refused` or `unavailable`.",
    labels: ["topic", "reason"],
  },
  ottla_scheduled_overdue_seconds: {
    help: "How long the oldest undelivered record for a topic has been due. For the topic `__scheduled`, how long a new leader has waited for its index.",
    labels: ["topic"],
  },
} as const satisfies Record<string, MetricRow>;

export const HISTOGRAMS = {
  ottla_http_request_duration_seconds: {
    help: "HTTP API latency until the response ends, except for event streams.",
    labels: ["route"],
    buckets: LATENCY_SECONDS,
  },
  ottla_request_duration_seconds: {
    help: "Request latency. Produce is measured per partition.",
    labels: ["request"],
    buckets: LATENCY_SECONDS,
  },
  ottla_log_write_duration_seconds: {
    help: "Duration of a write to a partition's log, with or without fsync.",
    labels: [],
    buckets: LATENCY_SECONDS,
  },
  ottla_log_flush_duration_seconds: {
    help: "Duration of an fsynced write to a partition's log.",
    labels: [],
    buckets: LATENCY_SECONDS,
  },
  ottla_raft_write_duration_seconds: {
    help: "Duration of an fsynced write to the metadata log.",
    labels: [],
    buckets: LATENCY_SECONDS,
  },
  ottla_raft_commit_duration_seconds: {
    help: "Time from a proposal by the active controller to its commit.",
    labels: [],
    buckets: LATENCY_SECONDS,
  },
  ottla_scheduled_lateness_seconds: {
    help: "Time from a scheduled record's due time to its acknowledgement by the target topic. Batches that needed a retry are not measured.",
    labels: [],
    buckets: LATENCY_SECONDS,
  },
} as const satisfies Record<string, HistogramRow>;

export type CounterName = keyof typeof COUNTERS;
export type GaugeName = keyof typeof GAUGES;
export type HistogramName = keyof typeof HISTOGRAMS;
