/**
 * Topic keys of Kafka 4.4. Columns: see `definitions.ts`; the fifth names the broker keys that
 * give the default, in the order in which they are asked, with the factor of a coarser unit.
 */
export const TOPIC_CONFIGS = `
backup.enable | boolean | true | * |  | yes | Whether backups include the topic's records.
cleanup.policy | list | delete | compact,delete | log.cleanup.policy | yes | The policy delete drops old segments; compact keeps the last record of each key.
compression.gzip.level | int | -1 | -1,1..9 | compression.gzip.level | yes | The broker's gzip level.
compression.lz4.level | int | 9 | 1..17 | compression.lz4.level | no | Ignored: the broker's lz4 encoder has one level, so batches that it recompresses may be larger than on Kafka.
compression.type | string | producer | uncompressed,zstd,lz4,snappy,gzip,producer | compression.type | yes | Codec that the leader recompresses batches to; producer keeps them unchanged.
compression.zstd.level | int | 3 | -131072..22 | compression.zstd.level | yes | The broker's zstd level.
confluent.key.schema.validation | boolean | false | * |  | yes | Whether the leader refuses a key that does not name a schema of its subject in the registry. A null key passes.
confluent.key.subject.name.strategy | string | io.confluent.kafka.serializers.subject.TopicNameStrategy | io.confluent.kafka.serializers.subject.TopicNameStrategy,io.confluent.kafka.serializers.subject.RecordNameStrategy,io.confluent.kafka.serializers.subject.TopicRecordNameStrategy |  | yes | How confluent.key.schema.validation finds the subject: from the topic's name, the record's name or both.
confluent.value.schema.validation | boolean | false | * |  | yes | Whether the leader refuses a value that does not name a schema of its subject in the registry. A null value passes.
confluent.value.subject.name.strategy | string | io.confluent.kafka.serializers.subject.TopicNameStrategy | io.confluent.kafka.serializers.subject.TopicNameStrategy,io.confluent.kafka.serializers.subject.RecordNameStrategy,io.confluent.kafka.serializers.subject.TopicRecordNameStrategy |  | yes | How confluent.value.schema.validation finds the subject: from the topic's name, the record's name or both.
delete.retention.ms | long | 86400000 | 0.. | log.cleaner.delete.retention.ms | yes | The least time that tombstones are kept. They also wait for every replica and, unless this is set, for groups that have not read them.
errors.deadletterqueue.group.enable | boolean | false | * |  | no | Whether share groups may write dead letters to the topic.
file.delete.delay.ms | long | 60000 | 0.. | log.segment.delete.delay.ms | no | How long a removed segment stays on disk.
flush.messages | long | 9223372036854775807 | 1.. | log.flush.interval.messages | yes | Maximum unflushed records. 1 fsyncs before each acknowledgement; other values acknowledge first.
flush.ms | long | 9223372036854775807 | 0.. | log.flush.interval.ms log.flush.scheduler.interval.ms | yes | Maximum time that a record stays unflushed if flush.messages is not 1.
follower.replication.throttled.replicas | list |  | * |  | yes | Replicas whose fetching is throttled, as partition:broker or *.
index.interval.bytes | int | 4096 | 0.. | log.index.interval.bytes | no | Bytes of a log between two entries of its offset index.
internal.dead.letter.group | string | ~ | * |  | yes | Set by the controller on a default dead-letter topic: the id of its queue.
internal.dead.letter.sources | string | ~ | * |  | yes | Set by the controller on a default dead-letter topic: the topics whose jobs it holds, or * if they are unknown.
internal.remote.storage.dormant | boolean | false | * |  | yes | Set by the controller if remote.storage.enable=true was stored while it had no effect. It is not described.
internal.segment.bytes | int | ~ | * |  | yes | Segment size without a lower bound, for tests; overrides segment.bytes.
leader.acks.enable | boolean | false | * | leader.acks.enable | yes | Whether the leader alone acknowledges acks=1, as in Kafka. Any change of leader can then lose acknowledged records. Otherwise acks=1 means acks=all.
leader.replication.throttled.replicas | list |  | * |  | yes | Replicas whose serving is throttled, as partition:broker or *.
local.retention.bytes | long | -2 | -2.. | log.local.retention.bytes | yes | Bytes of a tiered partition that stay on the brokers' disks; -2 means retention.bytes.
local.retention.ms | long | -2 | -2.. | log.local.retention.ms | yes | How long records of a tiered partition stay on the brokers' disks; -2 means retention.ms.
max.compaction.lag.ms | long | 9223372036854775807 | 1.. | log.cleaner.max.compaction.lag.ms | yes | Maximum time that a record stays uncompacted.
max.decompressed.message.bytes | int | 2147483639 | 1..2147483639 | max.decompressed.message.bytes | yes | Maximum size of one record of a compressed batch, after decompression. It is checked when a client produces the batch.
max.message.bytes | int | 1048588 | 0.. => 0..15728640 | message.max.bytes | yes | Maximum size of a record batch. Ottla's limit is 15 MiB, because a batch must fit in one replication message.
message.timestamp.after.max.ms | long | 3600000 | 0.. | log.message.timestamp.after.max.ms | yes | How far a record's timestamp may be ahead of the broker's clock.
message.timestamp.before.max.ms | long | 9223372036854775807 | 0.. | log.message.timestamp.before.max.ms | yes | How far a record's timestamp may be behind the broker's clock.
message.timestamp.type | string | CreateTime | CreateTime,LogAppendTime | log.message.timestamp.type | yes | Whether the producer or the leader sets timestamps.
min.cleanable.dirty.ratio | double | 0.5 | 0..1 | log.cleaner.min.cleanable.ratio | yes | Fraction of a log that must be uncompacted before it is compacted.
min.compaction.lag.ms | long | 0 | 0.. | log.cleaner.min.compaction.lag.ms | yes | Minimum time that a record stays uncompacted.
min.insync.replicas | int | 1 | 1.. | min.insync.replicas | yes | In-sync replicas that an acks=all or acks=1 write needs; capped at the replication factor.
preallocate | boolean | false | * | log.preallocate | no | Whether segment files are allocated at full size.
remote.copy.lag.bytes | long | -1 | -1.. | log.remote.copy.lag.bytes | no | Bytes that must follow a segment before it is uploaded; -1 means the local retention.
remote.copy.lag.ms | long | 0 | -1.. | log.remote.copy.lag.ms | no | Age that a segment must reach before it is uploaded; -1 means the local retention.
remote.log.copy.disable | boolean | false | * |  | yes | Whether a tiered topic stops moving records to the object store. Records that were moved stay readable.
remote.log.delete.on.disable | boolean | false | * |  | yes | Must be true to turn remote.storage.enable off, which deletes the records that are only in the object store.
remote.storage.enable | boolean | false | * |  | yes | Whether old records move to the object store. If the cluster had no store when this was set, it has no effect until it is set again.
retention.bytes | long | -1 | * => -1.. | log.retention.bytes | yes | Retention size per partition; -1 means unlimited.
retention.ms | long | 604800000 | -1.. | log.retention.ms log.retention.minutes*60000 log.retention.hours*3600000 | yes | Retention time; -1 means unlimited. If nobody has set it, records that a queue or a consumer group still needs stay longer.
segment.bytes | int | 1073741824 | 1048576.. | log.segment.bytes | yes | A segment is rolled at this size.
segment.index.bytes | int | 10485760 | 4.. | log.index.size.max.bytes | no | Maximum size of an offset index of a segment.
segment.jitter.ms | long | 0 | 0.. | log.roll.jitter.ms log.roll.jitter.hours*3600000 | no | Maximum random jitter subtracted from segment.ms.
segment.ms | long | 604800000 | 1.. | log.roll.ms log.roll.hours*3600000 | yes | A segment is rolled after this time.
share.retention.hold.excluded.groups | list |  | * |  | yes | Queues and consumer groups whose retention hold does not apply to this topic. An entry that ends in * is a prefix of group ids.
unclean.leader.election.enable | boolean | false | * | unclean.leader.election.enable | yes | Whether an out-of-sync replica may become leader when no other is available. This can lose acknowledged records.
`;
