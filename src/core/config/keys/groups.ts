/**
 * Broker keys of Kafka 4.4: consumer, share and streams groups, transactions. Columns: see `definitions.ts`.
 */
export const BROKER_CONFIGS_GROUPS = `
add.partitions.to.txn.retry.backoff.max.ms | int | 100 | 0.. | read-only | no | Maximum wait between a broker's attempts to add a partition to a transaction.
add.partitions.to.txn.retry.backoff.ms | int | 20 | 1.. | read-only | no | Initial wait between a broker's attempts to add a partition to a transaction.
errors.deadletterqueue.auto.create.topics.enable | boolean | false | * | cluster-wide | yes | Whether a share group's missing dead-letter topic is auto-created when a letter needs it.
errors.deadletterqueue.topic.name.prefix | string | dlq. | * | cluster-wide | yes | A dead-letter topic is auto-created only if its name has this prefix. Unlike on Kafka, an existing topic may have any name.
group.consumer.assignment.interval.ms | int | 1000 | 0.. | cluster-wide | yes | Minimum interval between assignments of a consumer group.
group.consumer.assignor.offload.enable | boolean | true | * | cluster-wide | no | Whether a background thread computes the assignments of a consumer group.
group.consumer.assignors | list | uniform,range | * | read-only | yes | Server-side assignors for consumer groups; the first is the default.
group.consumer.heartbeat.interval.ms | int | 5000 | 1.. | read-only | yes | Heartbeat interval given to members of consumer groups.
group.consumer.max.assignment.interval.ms | int | 15000 | 0.. | read-only | yes | Upper bound for the group-level consumer.assignment.interval.ms.
group.consumer.max.heartbeat.interval.ms | int | 15000 | 1.. | read-only | yes | Upper bound for the group-level consumer.heartbeat.interval.ms.
group.consumer.max.session.timeout.ms | int | 60000 | 1.. | read-only | yes | Upper bound for the group-level consumer.session.timeout.ms.
group.consumer.max.size | int | 2147483647 | 1.. | read-only | yes | Maximum members per consumer group.
group.consumer.migration.policy | string | bidirectional | i:DISABLED,DOWNGRADE,UPGRADE,BIDIRECTIONAL | read-only | yes | Which changes between the classic and the consumer protocol are allowed.
group.consumer.min.assignment.interval.ms | int | 0 | 0.. | read-only | yes | Lower bound for the group-level consumer.assignment.interval.ms.
group.consumer.min.heartbeat.interval.ms | int | 5000 | 1.. | read-only | yes | Lower bound for the group-level consumer.heartbeat.interval.ms.
group.consumer.min.session.timeout.ms | int | 45000 | 1.. | read-only | yes | Lower bound for the group-level consumer.session.timeout.ms.
group.consumer.regex.refresh.interval.ms | int | 600000 | 10000.. | read-only | yes | How often a consumer group's patterns are matched again, so that changed ACLs take effect.
group.consumer.session.timeout.ms | int | 45000 | 1.. | read-only | yes | A member of a consumer group is removed after this long without a heartbeat.
group.coordinator.append.linger.ms | int | -1 | -1.. | read-only | yes | How long the group coordinator batches records before writing them; -1 means adaptive.
group.coordinator.background.threads | int | 2 | 1.. | read-only | no | Background threads of the group coordinator.
group.coordinator.cached.buffer.max.bytes | int | 1048588 | 524288.. | cluster-wide | no | Maximum size of the write buffer that the group coordinator keeps for reuse.
group.coordinator.rebalance.protocols | list | classic,consumer,streams | consumer,classic,share,streams | read-only | no | Group protocols that are offered.
group.coordinator.threads | int | 4 | 1.. | read-only | no | Threads of the group coordinator.
group.initial.rebalance.delay.ms | int | 3000 | * => 0.. | read-only | yes | How long a new classic group waits for more members.
group.max.session.timeout.ms | int | 1800000 | * | read-only | yes | A classic member's maximum session timeout.
group.max.size | int | 2147483647 | 1.. | read-only | yes | Maximum members per classic group.
group.min.session.timeout.ms | int | 6000 | * => 0.. | read-only | yes | A classic member's minimum session timeout.
group.share.assignment.interval.ms | int | 1000 | 0.. | cluster-wide | no | Minimum interval between assignments of a share group.
group.share.assignor.offload.enable | boolean | true | * | cluster-wide | no | Whether a background thread computes the assignments of a share group.
group.share.assignors | list | simple | * | read-only | no | Server-side assignors for share groups.
group.share.delivery.count.limit | int | 5 | 1..50 | read-only | yes | Delivery attempts for a record in a share group before it becomes a dead letter.
group.share.dlq.manager.class.name | string | org.apache.kafka.server.share.dlq.DefaultShareGroupDLQManager | * | read-only | no | Class that writes the dead letters of share groups.
group.share.heartbeat.interval.ms | int | 5000 | 1.. | read-only | yes | Heartbeat interval given to members of share groups.
group.share.initialize.retry.interval.ms | int | 30000 | 1.. | read-only | no | Wait before the state of a share partition is initialized again.
group.share.max.assignment.interval.ms | int | 15000 | 0.. | read-only | no | Upper bound for the group-level share.assignment.interval.ms.
group.share.max.delivery.count.limit | int | 50 | 5..50 | read-only | yes | Upper bound for the group-level share.delivery.count.limit.
group.share.max.heartbeat.interval.ms | int | 15000 | 1.. | read-only | yes | Upper bound for the group-level share.heartbeat.interval.ms.
group.share.max.partition.max.record.locks | int | 4000 | 2000..10000 | read-only | yes | Upper bound for the group-level share.partition.max.record.locks.
group.share.max.record.lock.duration.ms | int | 60000 | 30000..3600000 | read-only | yes | Upper bound for the group-level share.record.lock.duration.ms.
group.share.max.session.timeout.ms | int | 60000 | 1.. | read-only | yes | Upper bound for the group-level share.session.timeout.ms.
group.share.max.share.sessions | int | 2000 | 1.. | read-only | yes | Maximum share sessions per broker.
group.share.max.retention.hold.ms | int | 2073600000 | 0.. | read-only | yes | Maximum share.retention.hold.ms of a group. With 0, no share group delays retention or compaction.
group.share.max.size | int | 200 | 1..1000 | read-only | yes | Maximum members per share group.
group.share.min.assignment.interval.ms | int | 0 | 0.. | read-only | no | Lower bound for the group-level share.assignment.interval.ms.
group.share.min.delivery.count.limit | int | 1 | 1..5 | read-only | yes | Lower bound for the group-level share.delivery.count.limit.
group.share.min.heartbeat.interval.ms | int | 5000 | 1.. | read-only | yes | Lower bound for the group-level share.heartbeat.interval.ms.
group.share.min.partition.max.record.locks | int | 100 | 100..2000 | read-only | yes | Lower bound for the group-level share.partition.max.record.locks.
group.share.min.record.lock.duration.ms | int | 15000 | 1000..30000 | read-only | yes | Lower bound for the group-level share.record.lock.duration.ms.
group.share.min.session.timeout.ms | int | 45000 | 1.. | read-only | yes | Lower bound for the group-level share.session.timeout.ms.
group.share.partition.max.record.locks | int | 2000 | 100..10000 | read-only | yes | Records of one share partition that may be acquired at a time.
group.share.persister.class.name | string | org.apache.kafka.server.share.persister.DefaultStatePersister | * | read-only | no | Class that keeps the state of share groups.
group.share.record.lock.duration.ms | int | 30000 | 1000..3600000 | read-only | yes | How long a share consumer holds the lock on an acquired record.
group.share.session.timeout.ms | int | 45000 | 1.. | read-only | yes | A member of a share group is removed after this long without a heartbeat.
group.streams.acceptable.recovery.lag | long | 10000 | 0.. | read-only | no | Lag up to which a member of a streams group may take over a task.
group.streams.assignment.interval.ms | int | 1000 | 0.. | cluster-wide | no | Minimum interval between assignments of a streams group.
group.streams.assignor.offload.enable | boolean | true | * | cluster-wide | no | Whether a background thread computes the assignments of a streams group.
group.streams.assignors | list | sticky | * | read-only | no | Task assignors that streams groups may use.
group.streams.heartbeat.interval.ms | int | 5000 | 1.. | read-only | no | Heartbeat interval given to members of streams groups.
group.streams.initial.rebalance.delay.ms | int | 3000 | 0.. | read-only | no | How long a new streams group waits for more members.
group.streams.max.assignment.interval.ms | int | 15000 | 0.. | read-only | no | Upper bound for the group-level streams.assignment.interval.ms.
group.streams.max.heartbeat.interval.ms | int | 15000 | 1.. | read-only | no | Upper bound for the group-level streams.heartbeat.interval.ms.
group.streams.max.session.timeout.ms | int | 60000 | 1.. | read-only | no | Upper bound for the group-level streams.session.timeout.ms.
group.streams.max.size | int | 2147483647 | 1.. | read-only | no | Maximum members per streams group.
group.streams.max.standby.replicas | int | 2 | 0.. | read-only | no | Upper bound for the group-level streams.num.standby.replicas.
group.streams.max.warmup.replicas | int | 20 | 0.. | read-only | no | Upper bound of a group's streams.num.warmup.replicas.
group.streams.min.assignment.interval.ms | int | 0 | 0.. | read-only | no | Lower bound for the group-level streams.assignment.interval.ms.
group.streams.min.heartbeat.interval.ms | int | 5000 | 1.. | read-only | no | Lower bound for the group-level streams.heartbeat.interval.ms.
group.streams.min.session.timeout.ms | int | 45000 | 1.. | read-only | no | Lower bound for the group-level streams.session.timeout.ms.
group.streams.min.task.offset.interval.ms | int | 15000 | 1.. | read-only | no | Lower bound of a group's streams.task.offset.interval.ms.
group.streams.num.standby.replicas | int | 0 | 0.. | read-only | no | Standby replicas of each task of a streams group.
group.streams.num.warmup.replicas | int | 2 | 0.. | read-only | no | Tasks of a streams group that may warm up at a time.
group.streams.rack.aware.assignment.tags | list |  | * | read-only | no | Client tags over which a streams group spreads its standby tasks.
group.streams.session.timeout.ms | int | 45000 | 1.. | read-only | no | A member of a streams group is removed after this long without a heartbeat.
group.streams.task.offset.interval.ms | int | 60000 | 1.. | read-only | no | Interval at which members of a streams group report their tasks' offsets.
group.streams.topology.description.plugin.class | class | ~ | * | read-only | no | Plug-in that stores the topologies of streams groups.
offset.metadata.max.bytes | int | 4096 | * => 0.. | read-only | yes | Maximum size of the metadata stored with a committed offset.
offsets.commit.timeout.ms | int | 5000 | 1.. | read-only | yes | Timeout for replicating an offset commit.
offsets.load.buffer.size | int | 5242880 | 1.. | read-only | yes | Read size for loading offsets.
offsets.retention.check.interval.ms | long | 600000 | 1.. | read-only | yes | Interval between checks for expired offsets.
offsets.retention.minutes | int | 10080 | 1.. | read-only | yes | How long offsets are kept once their group is empty, or no longer subscribes to their topic. Unless this is set, the number of offsets that are unused for over a week is limited too.
offsets.topic.compression.codec | int | 0 | * | read-only | yes | Compression of the offsets topic, as a number.
offsets.topic.num.partitions | int | 50 | 1.. | read-only | yes | Partitions of the offsets topic.
offsets.topic.replication.factor | short | 3 | 1.. | read-only | yes | Replication factor of the offsets topic.
offsets.topic.segment.bytes | int | 104857600 | 1.. | read-only | yes | Segment size of the offsets topic.
share.coordinator.append.linger.ms | int | -1 | -1.. | read-only | no | How long the share coordinator batches records before writing them; -1 means adaptive.
share.coordinator.cached.buffer.max.bytes | int | 1048588 | 524288.. | cluster-wide | no | Maximum size of the write buffer that the share coordinator keeps for reuse.
share.coordinator.cold.partition.snapshot.interval.ms | int | 300000 | 1.. | read-only | no | Time after which a quiet share partition gets a snapshot.
share.coordinator.load.buffer.size | int | 5242880 | 1.. | read-only | no | Bytes read at a time while share state is loaded.
share.coordinator.snapshot.update.records.per.snapshot | int | 500 | 0..500 | read-only | no | Updates of share state between two snapshots.
share.coordinator.state.topic.compression.codec | int | 0 | * | read-only | no | Compression of the share state topic, as a number.
share.coordinator.state.topic.min.isr | short | 2 | 1.. | read-only | no | The min.insync.replicas of the share state topic.
share.coordinator.state.topic.num.partitions | int | 50 | 1.. | read-only | no | Partitions of the share state topic.
share.coordinator.state.topic.prune.interval.ms | int | 300000 | 1.. | read-only | no | Interval for pruning the share state topic.
share.coordinator.state.topic.replication.factor | short | 3 | 1.. | read-only | no | Replication factor of the share state topic.
share.coordinator.state.topic.segment.bytes | int | 104857600 | 1.. | read-only | no | Segment size of the share state topic.
share.coordinator.threads | int | 1 | 1.. | read-only | no | Threads of the share coordinator.
share.coordinator.write.timeout.ms | int | 5000 | 1.. | read-only | no | Timeout for replicating share state.
share.fetch.purgatory.purge.interval.requests | int | 1000 | * | read-only | no | Number of completed share fetches between purges.
transaction.abort.timed.out.transaction.cleanup.interval.ms | int | 10000 | 1.. | read-only | no | Interval between checks for transactions past their timeout.
transaction.max.timeout.ms | int | 900000 | 1.. | read-only | yes | Maximum timeout that a transaction may request.
transaction.partition.verification.enable | boolean | true | * | cluster-wide | no | Whether a partition verifies a transaction with the coordinator before accepting its first batch.
transaction.remove.expired.transaction.cleanup.interval.ms | int | 3600000 | 1.. | read-only | yes | Interval between checks for expired transactional ids.
transaction.state.log.load.buffer.size | int | 5242880 | 1.. | read-only | yes | Read size for loading transactions.
transaction.state.log.min.isr | int | 2 | 1.. | read-only | yes | The min.insync.replicas of the transaction topic.
transaction.state.log.num.partitions | int | 50 | 1.. | read-only | yes | Partitions of the transaction topic.
transaction.state.log.replication.factor | short | 3 | 1.. | read-only | yes | Replication factor of the transaction topic.
transaction.state.log.segment.bytes | int | 104857600 | 1.. | read-only | yes | Segment size of the transaction topic.
transaction.two.phase.commit.enable | boolean | false | * | read-only | no | Whether a client may prepare transactions for an outside coordinator.
transactional.id.expiration.ms | int | 604800000 | 1.. | read-only | yes | A transactional id expires after being unused for this long.
`;
