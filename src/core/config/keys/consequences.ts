/**
 * What follows from each broker or topic key that Ottla ignores. A key is either harmless, because it
 * tunes a part of Kafka's implementation that Ottla does not have, or it has a consequence that an
 * operator should know. Patterns are separated by spaces, and `*` matches any text.
 */

const HARMLESS = `
  *.threads *.thread.pool.size num.recovery.threads.per.data.dir num.replica.fetchers queued.max.requests
  *.purgatory.purge.interval.requests *.cached.buffer.max.bytes log.cleaner.io.buffer.size
  *.checkpoint.interval.ms log.initial.task.delay.ms
  *index.interval.bytes log.index.size.max.bytes segment.index.bytes
  *.quota.window.num *.quota.window.size.seconds controller.performance.* early.start.listeners
  controller.quorum.append.linger.ms controller.quorum.fetch.max.bytes
  controller.quorum.fetch.snapshot.max.bytes internal.metadata.* metadata.log.segment.*
  metadata.max.idle.interval.ms metrics.num.samples metrics.sample.window.ms
  kafka.metrics.polling.interval.secs unstable.* *ssl.keystore.type *ssl.truststore.type
  *ssl.protocol *ssl.keymanager.algorithm *ssl.trustmanager.algorithm *ssl.allow.*.changes
  group.share.initialize.retry.interval.ms
  *.assignor.offload.enable`;

/** The first match counts. */
const CONSEQUENCES: readonly (readonly [patterns: string, consequence: string])[] = [
  [
    "ssl.* *.ssl.* security.providers",
    "TLS comes from Node's OpenSSL: Java's providers are not used.",
  ],
  [
    "sasl.kerberos.* *.sasl.kerberos.* delegation.token.*",
    "There are no logins with Kerberos or delegation tokens.",
  ],
  [
    "*sasl.oauthbearer.allow.unverified.*",
    "The issuer and the audience of a token are always verified.",
  ],
  [
    "sasl.oauthbearer.scope.claim.name",
    "The scopes of a token are not used: ACLs decide what its subject may do.",
  ],
  [
    "sasl.*.class *.sasl.*.class principal.builder.class group.share.dlq.manager.class.name",
    "Java plug-ins are not loaded.",
  ],
  [
    "sasl.* *.sasl.*",
    "Brokers do not log in to each other with SASL: inter.broker.tls gives them mutual TLS.",
  ],
  ["listener.name.*", "Settings for one listener are not applied: the broker-wide value is used."],
  [
    "remote.log.storage.manager.* remote.log.metadata.* rlmm.config.* rsm.config.*",
    "Tiered storage is built in and loads no plug-in: remote.log.storage.url names the object store.",
  ],
  ["*remote.copy.lag.*", "Uploads to the object store are not delayed."],
  ["remote.log.manager.task.retry.*", "Failed uploads are retried with a built-in backoff."],
  [
    "remote.log.index.file.cache.* remote.log.reader.max.pending.tasks",
    "Remote reads share a bounded cache in memory; nothing is cached on disk.",
  ],
  [
    "producer.id.expiration.check.interval.ms",
    "Producer ids expire at each check of the retention: see log.retention.check.interval.ms.",
  ],
  [
    "transaction.abort.timed.out.transaction.cleanup.interval.ms",
    "A transaction is aborted as soon as its timeout has passed.",
  ],
  [
    "transaction.partition.verification.enable",
    "A partition always verifies a transaction with its coordinator.",
  ],
  [
    "transaction.two.phase.commit.enable",
    "There is no two-phase commit: a producer that asks for it fails.",
  ],
  [
    "add.partitions.to.txn.*",
    "The coordinator holds a request until the previous transaction has completed, so brokers do not back off.",
  ],
  [
    "group.coordinator.rebalance.protocols",
    "Classic, consumer and share groups are always enabled.",
  ],
  ["*share.*assignment.interval.ms", "A share group is assigned at once after every change."],
  [
    "errors.deadletterqueue.group.enable",
    "Dead letters need no opt-in: a user with Write on a topic can make it a group's dead-letter topic.",
  ],
  ["group.share.assignors", "Share groups always use the simple assignor."],
  [
    "share.coordinator.* group.share.persister.class.name",
    "The state of share groups is stored in __consumer_offsets, under the offsets.* settings.",
  ],
  [
    "group.streams.* streams.*",
    "There are no streams groups: an application with group.protocol=streams fails.",
  ],
  ["*.policy.class.name", "Java plug-ins are not loaded. Set topic limits with ottla limit."],
  ["client.quota.callback.class", "Java plug-ins are not loaded."],
  [
    "max.connection.creation.rate",
    "The rate of new connections is not limited; max.connections limits their number.",
  ],
  [
    "config.providers config.providers.*",
    "References to a config provider are not resolved: each value is used as written.",
  ],
  ["compression.lz4.level", "The broker compresses lz4 at its one fixed level."],
  ["cordoned.log.dirs", "New replicas are placed in every directory of log.dirs."],
  [
    "file.delete.delay.ms log.segment.delete.delay.ms",
    "A deleted segment is not kept on disk for this time, so it cannot be recovered.",
  ],
  ["preallocate log.preallocate", "Disk space for a segment is not reserved in advance."],
  [
    "segment.jitter.ms log.roll.jitter.*",
    "Segments roll without jitter, so many partitions may roll at the same time.",
  ],
  [
    "replica.fetch.* replica.socket.*",
    "Replication uses its own batch sizes and timeouts; any accepted batch can be replicated.",
  ],
  [
    "unclean.leader.election.interval.ms",
    "An enabled unclean election does not wait for this interval.",
  ],
  [
    "controller.quorum.auto.join.enable",
    "A broker does not become a voter through this setting; use ottla cluster voters.",
  ],
  [
    "controller.quorum.*.ms controller.socket.timeout.ms",
    "Controller failover is timed by controller.quorum.election.timeout.ms alone.",
  ],
  [
    "initial.broker.registration.timeout.ms server.max.startup.time.ms",
    "A broker that cannot reach the quorum keeps waiting and does not exit.",
  ],
  [
    "metadata.log.max.snapshot.interval.ms metadata.max.retention.*",
    "The metadata log is snapshotted and trimmed by size alone: see metadata.log.max.record.bytes.between.snapshots.",
  ],
  [
    "metric.reporters kafka.metrics.reporters metrics.recording.level telemetry.max.bytes",
    "There is no JMX, reporter plug-in or client telemetry: scrape /metrics on the HTTP listener.",
  ],
  [
    "socket.send.buffer.bytes socket.receive.buffer.bytes",
    "The operating system sizes the socket buffers.",
  ],
  ["socket.connection.setup.timeout.*", "Connections between brokers use built-in timeouts."],
  [
    "log.message.timestamp.difference.max.ms",
    "Kafka 4 removed this key: set log.message.timestamp.before.max.ms and log.message.timestamp.after.max.ms.",
  ],
  ["zookeeper.*", "ZooKeeper is not used."],
  ["confluent.*", "Confluent Platform's features are not available."],
];

const HARMLESS_KEYS = patternOf(HARMLESS);
const RULES = CONSEQUENCES.map(([patterns, consequence]) => ({
  keys: patternOf(patterns),
  consequence,
}));

/** Whether ignoring the key changes nothing that a client or an operator relies on. */
export function isHarmless(key: string): boolean {
  return HARMLESS_KEYS.test(key);
}

/** What follows from ignoring the key, as a sentence; undefined if nothing does. */
export function consequenceOf(key: string): string | undefined {
  return isHarmless(key) ? undefined : RULES.find(({ keys }) => keys.test(key))?.consequence;
}

function patternOf(patterns: string): RegExp {
  const each = patterns.trim().split(/\s+/).join("|");
  return new RegExp(`^(?:${each.replaceAll(".", "\\.").replaceAll("*", ".*")})$`);
}
