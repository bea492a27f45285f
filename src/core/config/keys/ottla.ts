/** Broker keys of Ottla's own. Columns: see `definitions.ts`. */
export const BROKER_CONFIGS_OTTLA = `
inter.broker.removed.ids | list |  | * | cluster-wide | yes | Brokers whose certificates are refused. ottla security remove-broker adds to it.
auto.repair.after.ms | long | -1 | -1.. | cluster-wide | yes | After a broker has been down for this long, the controller copies its replicas to other brokers. It also repairs replicas that share a rack or a machine without need. -1 turns repairs off.
auto.repair.throttle.bytes.per.second | long | 52428800 | 1.. | cluster-wide | yes | The most that each broker sends, and receives, for an automatic repair.
backup.interval.ms | long | 0 | 0.. | cluster-wide | yes | Time between scheduled backups; 0 turns the schedule off. Needs remote.log.storage.url.
backup.retention.ms | long | 604800000 | -1.. | cluster-wide | yes | How long a restore point is kept, and with it the deleted records and topics that it holds; -1 means unlimited.
broker.clock.offset.max.ms | long | 300000 | 0.. | read-only | yes | A starting broker waits until another node's clock is this close to its own, and exits if most voters' clocks are not; 0 disables the check.
broker.machine | string | ~ | * | read-only | yes | The machine that the broker runs on; defaults to the advertised host. A partition's replicas are spread over racks first, and then over machines.
broker.session.reconnect.ms | int | 150 | 1.. | read-only | yes | A broker is fenced if its session stream breaks and does not reconnect within this time plus five of its round trips to the controller.
broker.slow.threshold.ms | int | 50 | 0.. | read-only | yes | A broker is set aside if its peers keep waiting longer than this for it, and four times as long as for the others; 0 sets no slow broker aside. The active controller's value applies.
cluster.id | string | ~ | non-empty | read-only | yes | The broker creates or joins only a cluster with this id. Random if not set.
compressed.batch.validation.enable | boolean | true | * | read-only | yes | Whether the leader decompresses each produced batch to validate its records. Set to false only for trusted producers: a malformed batch then blocks the partition's consumers.
controlled.shutdown.max.ms | int | 30000 | 0.. | read-only | yes | Maximum time that a graceful shutdown waits for leadership transfers.
controller.quorum.formation.delay.ms | int | 3000 | 0.. | read-only | yes | How long a voter with an empty disk waits to be found by a running cluster, before it founds a new one.
internal.leveldb.rotation.bytes | int | 262144 | 1.. | read-only | yes | For tests: how much a database's manifest and info log grow before the broker reopens it.
internal.transaction.first.producer.epoch | short | 0 | 0..32766 | read-only | yes | For tests: the epoch with which a new transactional id begins.
log.journal.max.bytes | int | 67108864 | 0..1073741824 | read-only | yes | Limit for the journal of each log directory, on disk and in memory. The journal makes small writes of all partitions durable with one fsync; 0 turns it off. If unset, the limit grows to 96 KiB per replica, up to 256 MiB.
log.scrub.interval.ms | long | 86400000 | 1.. | cluster-wide | yes | Interval between background checks of all segments. The first starts within 30 s.
log.scrub.io.max.bytes.per.second | long | 4194304 | 0.. | cluster-wide | yes | Read limit of the background check; 0 turns it off.
max.producer.states | int | ~ | 100.. | read-only | yes | Limit for the producer states of all replicas on a broker; a producer has one in each partition that it writes to. Idle producers are evicted above half of it, and new producers wait at three quarters. By default, one for each 2 KiB of the heap limit, and at most 2,000,000.
producer.id.active.ms | int | 300000 | 1.. | read-only | yes | A producer counts as active for this long after a write, and max.producer.states does not cost it its idempotence. Set it to at least the longest delivery timeout of your producers.
remote.log.object.bytes | int | 67108864 | 1..268435456 | read-only | yes | A leader uploads once this many bytes of a partition are waiting, and holds them in memory meanwhile.
remote.log.storage.url | string | ~ | * | read-only | yes | The object store for backups and tiered storage: s3://BUCKET/PREFIX?region=NAME&endpoint=URL, or file:///DIRECTORY for a directory that all nodes share. Set the same store on every node.
remote.log.unknown.changes | string | wait | wait,accept,replace,ignore | cluster-wide | yes | What a starting tiered partition does if the object store has records or deletions that it does not know. accept suits disks that were rolled back, and ignore the writes of a clone. replace is like accept, and also deletes local records that cannot be compared with the store. With wait, it serves no clients until you choose.
socket.sendfile.enable | boolean | false | * | read-only | yes | Whether Kafka listeners without TLS use sendfile, on Linux, for stored batches whose CRC the broker has checked within the last minute. It helps when many consumers read the same backlog.
transactional.id.max.expired.count | int | 10000 | 0.. | read-only | yes | How many expired transactional ids the cluster remembers, so that their last producers can continue. Each partition of the transaction topic has an equal share. With 0, a producer is fenced when its id expires.
`;
