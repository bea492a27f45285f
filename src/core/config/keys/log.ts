/**
 * Broker keys of Kafka 4.4: logs, replication, tiered storage. Columns: see `definitions.ts`.
 */
export const BROKER_CONFIGS_LOG = `
compression.gzip.level | int | -1 | -1,1..9 | cluster-wide | yes | The broker's gzip level.
compression.lz4.level | int | 9 | 1..17 | cluster-wide | no | Ignored: the broker's lz4 encoder has one level, so batches that it recompresses may be larger than on Kafka.
compression.type | string | producer | uncompressed,zstd,lz4,snappy,gzip,producer | cluster-wide | yes | Codec that the leader recompresses batches to; producer keeps them unchanged.
compression.zstd.level | int | 3 | -131072..22 | cluster-wide | yes | The broker's zstd level.
cordoned.log.dirs | list |  | * | per-broker | no | Directories that get no new replicas.
default.replication.factor | int | 1 | * | read-only | yes | Default replication factor for new topics.
delete.records.purgatory.purge.interval.requests | int | 1 | * | read-only | no | Number of completed delete-records requests between purges.
delete.topic.enable | boolean | true | * | read-only | yes | Whether topics may be deleted.
fetch.max.bytes | int | 57671680 | 1024.. | read-only | yes | Maximum bytes that one fetch may request.
fetch.purgatory.purge.interval.requests | int | 1000 | * | read-only | no | Number of completed fetch requests between purges.
follower.fetch.last.tiered.offset.enable | boolean | false | * | cluster-wide | yes | Whether a new follower starts at the last tiered offset.
follower.replication.throttled.rate | long | 9223372036854775807 | 0.. | cluster-wide | yes | Combined fetch limit, in bytes per second, for the replicas in follower.replication.throttled.replicas.
leader.acks.enable | boolean | false | * | cluster-wide | yes | Whether the leader alone acknowledges acks=1, as in Kafka. Any change of leader can then lose acknowledged records. Otherwise acks=1 means acks=all.
leader.replication.throttled.rate | long | 9223372036854775807 | 0.. | cluster-wide | yes | Combined send limit, in bytes per second, for the replicas in leader.replication.throttled.replicas.
log.cleaner.backoff.ms | long | 15000 | 0.. | cluster-wide | yes | How long an idle log cleaner sleeps.
log.cleaner.dedupe.buffer.size | long | 134217728 | * | cluster-wide | yes | Memory for the log cleaner's key map.
log.cleaner.delete.retention.ms | long | 86400000 | 0.. | cluster-wide | yes | How long tombstones of compacted topics are kept.
log.cleaner.enable | boolean | true | * | read-only | yes | Whether compaction runs.
log.cleaner.io.buffer.load.factor | double | 0.9 | * | cluster-wide | yes | Maximum load factor of the log cleaner's key map.
log.cleaner.io.buffer.size | int | 524288 | 0.. | cluster-wide | no | Input and output buffers of the log cleaner.
log.cleaner.io.max.bytes.per.second | double | 1.7976931348623157e308 | * | cluster-wide | yes | Limits the log cleaner's reads and writes.
log.cleaner.max.compaction.lag.ms | long | 9223372036854775807 | 1.. | cluster-wide | yes | Maximum time that a record of a compacted topic stays uncompacted.
log.cleaner.min.cleanable.ratio | double | 0.5 | 0..1 | cluster-wide | yes | Fraction of a log that must be uncompacted before it is compacted.
log.cleaner.min.compaction.lag.ms | long | 0 | 0.. | cluster-wide | yes | Minimum time that a record of a compacted topic stays uncompacted.
log.cleaner.threads | int | 1 | 0.. | cluster-wide | yes | Number of logs that are compacted concurrently, besides those of the internal topics.
log.cleanup.policy | list | delete | compact,delete | cluster-wide | yes | What happens to old segments: delete, compact, both, or nothing.
log.dir | list | /tmp/kafka-logs | * | read-only | yes | Directory of the logs; used if log.dirs is not set.
log.dir.failure.timeout.ms | long | 30000 | 1.. | read-only | yes | How long a log directory may fail before its replicas are rebuilt in the broker's other directories.
log.dirs | list | ~ | * | read-only | yes | Comma-separated log directories, in any order; a new broker puts the metadata log in the first.
log.flush.interval.messages | long | 9223372036854775807 | 1.. | cluster-wide | yes | Maximum unflushed records per partition; 1 flushes before each acknowledgement.
log.flush.interval.ms | long | ~ | * | cluster-wide | yes | Maximum time that a record stays unflushed.
log.flush.offset.checkpoint.interval.ms | int | 60000 | 0.. | read-only | no | Interval between checkpoints of the recovery point.
log.flush.scheduler.interval.ms | long | 9223372036854775807 | * | read-only | yes | Interval between checks for logs to be flushed.
log.flush.start.offset.checkpoint.interval.ms | int | 60000 | 0.. | read-only | no | Interval between checkpoints of log start offsets.
log.index.interval.bytes | int | 4096 | 0.. | cluster-wide | no | Bytes of a log between two entries of its offset index.
log.index.size.max.bytes | int | 10485760 | 4.. | cluster-wide | no | Maximum size of an offset index of a segment.
log.initial.task.delay.ms | long | 30000 | 0.. | read-only | no | Wait after the start before the log's periodic tasks run.
log.local.retention.bytes | long | -2 | -2.. | cluster-wide | yes | Bytes of a tiered partition that stay local; -2 means log.retention.bytes.
log.local.retention.ms | long | -2 | -2.. | cluster-wide | yes | How long segments of a tiered partition stay local; -2 means log.retention.ms.
log.message.timestamp.after.max.ms | long | 3600000 | 0.. | cluster-wide | yes | How far a record's timestamp may be ahead of the broker's clock.
log.message.timestamp.before.max.ms | long | 9223372036854775807 | 0.. | cluster-wide | yes | How far a record's timestamp may be behind the broker's clock.
log.message.timestamp.type | string | CreateTime | CreateTime,LogAppendTime | cluster-wide | yes | Whether the producer or the leader sets timestamps.
log.preallocate | boolean | false | * | cluster-wide | no | Whether segment files are allocated at full size.
log.remote.copy.lag.bytes | long | -1 | -1.. | cluster-wide | no | Bytes that must follow a segment before it is uploaded; -1 means the local retention.
log.remote.copy.lag.ms | long | 0 | -1.. | cluster-wide | no | Age that a segment must reach before it is uploaded; -1 means the local retention.
log.retention.bytes | long | -1 | * => -1.. | cluster-wide | yes | Retention size per partition; -1 means unlimited.
log.retention.check.interval.ms | long | 300000 | 1.. | read-only | yes | Interval between checks for segments past their retention.
log.retention.hours | int | 168 | * | read-only | yes | Retention time in hours; used if neither log.retention.ms nor log.retention.minutes is set.
log.retention.minutes | int | ~ | * | read-only | yes | Retention time in minutes; used if log.retention.ms is not set.
log.retention.ms | long | ~ | * | cluster-wide | yes | Retention time; -1 means unlimited.
log.roll.hours | int | 168 | 1.. | read-only | yes | A segment is rolled after this many hours; used if log.roll.ms is not set.
log.roll.jitter.hours | int | 0 | 0.. | read-only | no | Maximum random jitter subtracted from log.roll.hours; used if log.roll.jitter.ms is not set.
log.roll.jitter.ms | long | ~ | * | cluster-wide | no | Maximum random jitter subtracted from log.roll.ms.
log.roll.ms | long | ~ | * | cluster-wide | yes | A segment is rolled after this time.
log.segment.bytes | int | 1073741824 | 1048576.. | cluster-wide | yes | A segment is rolled at this size.
log.segment.delete.delay.ms | long | 60000 | 0.. | cluster-wide | no | How long a removed segment stays on disk.
max.decompressed.message.bytes | int | 2147483639 | 1..2147483639 | cluster-wide | yes | Maximum size of one record of a compressed batch, after decompression. It is checked when a client produces the batch.
message.max.bytes | int | 1048588 | 0.. => 0..15728640 | cluster-wide | yes | Maximum size of a record batch. Ottla's limit is 15 MiB, because a batch must fit in one replication message.
min.insync.replicas | int | 1 | 1.. | cluster-wide | yes | In-sync replicas that an acks=all or acks=1 write needs; capped at the replication factor.
num.partitions | int | 1 | 1.. | read-only | yes | Default number of partitions for new topics.
num.recovery.threads.per.data.dir | int | 2 | 1.. | cluster-wide | no | Threads per directory that open logs at start.
num.replica.alter.log.dirs.threads | int | ~ | * | read-only | no | Threads that move replicas between directories.
num.replica.fetchers | int | 1 | 1.. | cluster-wide | no | Fetchers per leader that a follower runs.
remote.fetch.max.wait.ms | int | 500 | 1.. | cluster-wide | yes | Maximum wait for tiered data in a fetch.
remote.list.offsets.request.timeout.ms | long | 30000 | 1.. | cluster-wide | yes | Maximum wait for tiered data in a lookup of offsets.
remote.log.index.file.cache.total.size.bytes | long | 1073741824 | 1.. | cluster-wide | no | Local disk space for indexes of tiered segments.
remote.log.index.file.cache.ttl.ms | long | 900000 | -1.. | read-only | no | How long an unused index of a tiered segment stays cached.
remote.log.manager.copier.thread.pool.size | int | 10 | 1.. | cluster-wide | no | Threads that copy segments to the remote tier.
remote.log.manager.copy.max.bytes.per.second | long | 9223372036854775807 | 1.. | cluster-wide | yes | A broker's upload limit.
remote.log.manager.copy.quota.window.num | int | 11 | 1.. | read-only | no | Samples kept for the quota on copying to the remote tier.
remote.log.manager.copy.quota.window.size.seconds | int | 1 | 1.. | read-only | no | Length of one sample of the quota on copying to the remote tier.
remote.log.manager.expiration.thread.pool.size | int | 10 | 1.. | cluster-wide | no | Threads that remove expired tiered segments.
remote.log.manager.fetch.max.bytes.per.second | long | 9223372036854775807 | 1.. | cluster-wide | yes | A broker's download limit for consumers.
remote.log.manager.fetch.quota.window.num | int | 11 | 1.. | read-only | no | Samples kept for the quota on fetching from the remote tier.
remote.log.manager.fetch.quota.window.size.seconds | int | 1 | 1.. | read-only | no | Length of one sample of the quota on fetching from the remote tier.
remote.log.manager.follower.thread.pool.size | int | 2 | 1.. | cluster-wide | no | Threads that follow the remote tier on followers.
remote.log.manager.task.interval.ms | long | 30000 | 1.. | read-only | yes | How often a leader looks for records to upload and for objects to delete.
remote.log.manager.task.retry.backoff.max.ms | long | 30000 | 1.. | read-only | no | Maximum wait before a failed tiering task runs again.
remote.log.manager.task.retry.backoff.ms | long | 500 | 1.. | read-only | no | Initial wait before a failed tiering task runs again.
remote.log.manager.task.retry.jitter | double | 0.2 | 0..0.5 | read-only | no | Random jitter in the wait before a failed tiering task runs again.
remote.log.manager.thread.pool.size | int | 2 | 1.. | read-only | no | Threads that schedule tiering tasks.
remote.log.metadata.custom.metadata.max.bytes | int | 128 | 0.. | read-only | no | Maximum size of the custom metadata of a tiered segment.
remote.log.metadata.manager.class.name | string | org.apache.kafka.server.log.remote.metadata.storage.TopicBasedRemoteLogMetadataManager | non-empty | read-only | no | Class that keeps the metadata of tiered segments.
remote.log.metadata.manager.class.path | string | ~ | * | read-only | no | Class path of the tiering metadata manager.
remote.log.metadata.manager.impl.prefix | string | rlmm.config. | non-empty | read-only | no | Prefix of keys passed to the tiering metadata manager.
remote.log.metadata.manager.listener.name | string | ~ | non-empty | read-only | no | Listener that the tiering metadata manager connects to.
remote.log.reader.max.pending.tasks | int | 100 | 1.. | read-only | no | Maximum pending reads from the remote tier.
remote.log.reader.threads | int | 10 | 1.. | cluster-wide | no | Threads that read from the remote tier.
remote.log.storage.manager.class.name | string | ~ | non-empty | read-only | no | Class that stores tiered segments.
remote.log.storage.manager.class.path | string | ~ | * | read-only | no | Class path of the class that stores tiered segments.
remote.log.storage.manager.impl.prefix | string | rsm.config. | non-empty | read-only | no | Prefix of keys passed to the class that stores tiered segments.
remote.log.storage.system.enable | boolean | false | * | read-only | yes | Whether topics can be tiered. It defaults to true if remote.log.storage.url is set; with false, the store is used only for backups.
replica.alter.log.dirs.io.max.bytes.per.second | long | 9223372036854775807 | 0.. | cluster-wide | yes | Bytes per second that are moved between log.dirs.
replica.fetch.backoff.ms | int | 1000 | 0.. | read-only | no | Backoff after a follower's fetch fails.
replica.fetch.max.bytes | int | 1048576 | 0.. | read-only | no | Maximum bytes per partition in a follower's fetch.
replica.fetch.min.bytes | int | 1 | * | read-only | no | Minimum bytes that a follower's fetch waits for.
replica.fetch.response.max.bytes | int | 10485760 | 0.. | read-only | no | Maximum bytes in a follower's fetch response.
replica.fetch.wait.max.ms | int | 500 | * | read-only | no | Maximum wait time of a follower's fetch.
replica.high.watermark.checkpoint.interval.ms | long | 5000 | * | read-only | no | Interval between checkpoints of high watermarks.
replica.lag.time.max.ms | long | 30000 | 1.. | read-only | yes | A follower that has not caught up for this long is removed from the ISR.
replica.selector.class | string | ~ | * => org.apache.kafka.common.replica.LeaderSelector,org.apache.kafka.common.replica.RackAwareReplicaSelector | read-only | yes | Whether consumers read from the leader or within their rack (follower fetching, KIP-392).
replica.socket.receive.buffer.bytes | int | 65536 | * | read-only | no | Receive buffer of a follower's socket.
replica.socket.timeout.ms | int | 30000 | * | read-only | no | Timeout of a follower's socket.
replication.quota.window.num | int | 11 | 1.. | read-only | no | Samples kept for replication quotas.
replication.quota.window.size.seconds | int | 1 | 1.. | read-only | no | Length of one sample of replication quotas.
unclean.leader.election.enable | boolean | false | * | cluster-wide | yes | Whether an out-of-sync replica may become leader when no other is available. This can lose acknowledged records.
unclean.leader.election.interval.ms | long | 300000 | 1.. | read-only | no | Interval between checks for partitions that need an unclean election.
`;
