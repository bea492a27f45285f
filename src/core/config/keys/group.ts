/**
 * The keys of one group, from Kafka 4.4. Columns: see `definitions.ts`.
 * `share.paused`, `share.retention.*` and `share.retry.*` are Ottla's own.
 * A key with a broker synonym is also bounded by the broker's `min` and `max` keys.
 */
export const GROUP_CONFIGS = `
consumer.assignment.interval.ms | int | 1000 | 0.. | group.consumer.assignment.interval.ms | yes | Minimum interval between assignments of the consumer group.
consumer.assignor.offload.enable | boolean | true | * | group.consumer.assignor.offload.enable | no | Whether a background thread computes the assignments of a consumer group.
consumer.heartbeat.interval.ms | int | 5000 | 1.. | group.consumer.heartbeat.interval.ms | yes | Interval between a member's heartbeats.
consumer.session.timeout.ms | int | 45000 | 1.. | group.consumer.session.timeout.ms | yes | A member is removed after this long without a heartbeat.
errors.deadletterqueue.copy.record.enable | boolean | true | * |  | yes | Whether a dead letter holds the record's key, value and headers, besides its origin. Kafka's default is false.
errors.deadletterqueue.topic.name | string | ~ | * |  | yes | Topic for records that are rejected or reach the delivery limit. By default it is __dead-letters.GROUP, which the broker creates. Kafka skips such records.
share.assignment.interval.ms | int | 1000 | 0.. | group.share.assignment.interval.ms | no | Minimum interval between assignments of the share group.
share.assignor.offload.enable | boolean | true | * | group.share.assignor.offload.enable | no | Whether a background thread computes the assignments of a share group.
share.auto.offset.reset | string | latest | * |  | yes | Where the share group starts in a partition that is new to it: earliest, latest, or by_duration: and an ISO 8601 duration such as PT1H.
share.delivery.count.limit | int | 5 | 1.. | group.share.delivery.count.limit | yes | Delivery attempts for a record before it becomes a dead letter.
share.heartbeat.interval.ms | int | 5000 | 1.. | group.share.heartbeat.interval.ms | yes | Interval between a member's heartbeats.
share.isolation.level | string | read_uncommitted | read_committed,read_uncommitted |  | yes | With read_committed, records of open and aborted transactions are not delivered.
share.partition.max.record.locks | int | 2000 | 100.. | group.share.partition.max.record.locks | yes | Records of one partition that may be in flight at a time.
share.paused | boolean | false | * |  | yes | Stops deliveries to the share group. Members can still settle the records that they hold.
share.record.lock.duration.ms | int | 30000 | 1000.. | group.share.record.lock.duration.ms | yes | How long a member holds the lock on an acquired record.
share.renew.acknowledge.enable | boolean | true | * |  | yes | Whether members may renew their locks.
share.retention.hold.ms | int | ~ | 0.. |  | yes | How much longer than a retention.ms that was set unfinished records are kept, and how long compaction spares them. Unset, it is 7 days. The default retention removes none of them.
share.retry.backoff.max.ms | int | 300000 | 0.. |  | yes | The longest delay to which share.retry.backoff.ms doubles.
share.retry.backoff.ms | int | 1000 | 0.. |  | yes | How long a record is withheld after a release that names no delay. It doubles with each delivery. With 0, it returns at once, as in Kafka.
share.session.timeout.ms | int | 45000 | 1.. | group.share.session.timeout.ms | yes | A member is removed after this long without a heartbeat.
streams.acceptable.recovery.lag | long | 10000 | 0.. | group.streams.acceptable.recovery.lag | no | Lag up to which a member of a streams group may take over a task.
streams.assignment.interval.ms | int | 1000 | 0.. | group.streams.assignment.interval.ms | no | Minimum interval between assignments of the streams group.
streams.assignor.name | string | sticky | * |  | no | The task assignor of the streams group.
streams.assignor.offload.enable | boolean | true | * | group.streams.assignor.offload.enable | no | Whether a background thread computes the assignments of a streams group.
streams.heartbeat.interval.ms | int | 5000 | 1.. | group.streams.heartbeat.interval.ms | no | Heartbeat interval given to members of the streams group.
streams.initial.rebalance.delay.ms | int | 3000 | 0.. | group.streams.initial.rebalance.delay.ms | no | How long the new streams group waits for more members.
streams.num.standby.replicas | int | 0 | 0.. | group.streams.num.standby.replicas | no | Standby replicas of each task of the streams group.
streams.num.warmup.replicas | int | 2 | 0.. | group.streams.num.warmup.replicas | no | Tasks of a streams group that may warm up at a time.
streams.rack.aware.assignment.tags | list |  | * | group.streams.rack.aware.assignment.tags | no | Client tags over which a streams group spreads its standby tasks.
streams.session.timeout.ms | int | 45000 | 1.. | group.streams.session.timeout.ms | no | A member of the streams group is removed after this long without a heartbeat.
streams.task.offset.interval.ms | int | 60000 | 1.. | group.streams.task.offset.interval.ms | no | Interval at which members of a streams group report their tasks' offsets.
`;
