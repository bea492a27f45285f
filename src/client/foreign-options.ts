/**
 * Options of kafkajs, @platformatic/kafka and librdkafka, and what Ottla has in their place. Names
 * are compared without case and punctuation, so `autoCommit` also stands for `auto.commit`.
 */

/** What an options object configures. An option that is unsafe to ignore in one is not in another. */
export type OptionScope = "producer" | "consumer" | "queue" | "admin" | "topic" | "call" | "record";

type Options = Readonly<Record<string, unknown>>;

export interface ForeignOption {
  readonly names: readonly string[];
  /** Default: every scope. */
  readonly scope?: OptionScope;
  /** Completes "X is not an option of Y; ...". */
  readonly advice: string;
  /** Whether ignoring this value would lose data or protection. Default: it would not. */
  readonly isUnsafe?: (value: unknown, options: Options) => boolean;
}

export function normalizedName(name: string): string {
  return name.replace(/[._-]/g, "").toLowerCase();
}

const always = (): boolean => true;
const isOff = (value: unknown): boolean => value === false || value === "false";
const isOn = (value: unknown): boolean => !isOff(value) && value !== "";
/** Unsafe unless the caller also set Ottla's option. */
const without =
  (name: string, isUnsafe: (value: unknown) => boolean = always) =>
  (value: unknown, options: Options): boolean =>
    options[name] === undefined && isUnsafe(value);

/** Unsafe if the value asks for another start than the consumer's. A method's options inherit that. */
const startsElsewhere =
  (starts: Readonly<Record<string, string>>) =>
  (value: unknown, { autoOffsetReset = "earliest" }: Options): boolean =>
    Object.hasOwn(starts, String(value)) && starts[String(value)] !== autoOffsetReset;

const FOREIGN_TLS: ForeignOption = {
  names: ["ssl", "tls", "socketFactory"],
  advice: "set tls in the client's constructor: true, or { caFile, certFile, keyFile }",
  isUnsafe: isOn,
};
const FOREIGN_SASL: ForeignOption = {
  names: ["sasl", "username", "password", "oauthbearer_token_refresh_cb"],
  advice: "set auth in the client's constructor: { username, password } or { token }",
  isUnsafe: isOn,
};

/** Options that only have another name, as `Ottla's name: their names`. */
const RENAMED: Readonly<Record<string, readonly string[]>> = {
  bootstrapServers: ["brokers", "bootstrapBrokers", "metadata.broker.list"],
  connectTimeoutMs: ["connectionTimeout", "socket.connection.setup.timeout.ms"],
  requestTimeoutMs: ["timeout", "socket.timeout.ms"],
  compressionType: ["compression", "compression.codec"],
  lingerMs: ["queue.buffering.max.ms"],
  bufferMemory: ["queue.buffering.max.kbytes"],
  deliveryTimeoutMs: ["retry", "retries", "message.timeout.ms", "message.send.max.retries"],
  maxRequestSize: ["message.max.bytes"],
  maxInFlightRequests: ["maxInflights", "max.in.flight", "max.in.flight.requests.per.connection"],
  metadataMaxAgeMs: ["topic.metadata.refresh.interval.ms"],
  fetchMaxBytes: ["maxBytes"],
  maxPartitionFetchBytes: ["maxBytesPerPartition", "fetch.message.max.bytes"],
  maxPollIntervalMs: ["rebalanceTimeout"],
  partitionAssignmentStrategy: ["partitionAssigners", "partitionAssigner", "protocols"],
  autoCommitIntervalMs: ["autoCommitThreshold"],
  clientRack: ["rackId", "rack"],
  concurrency: ["partitionsConsumedConcurrently"],
  topics: ["topic"],
  name: ["topic"],
  signal: ["abortSignal"],
};

function hasBackoff({ retry, retryDelayMs }: Options): boolean {
  const { backoff, backoffMs } = (retry ?? {}) as Options;
  return (backoff ?? backoffMs ?? retryDelayMs) !== undefined;
}

/**
 * BullMQ's worker options, and Ottla's own in the wrong call. The latter only warn, because one object
 * may be passed to both calls.
 */
const WORKER_OPTIONS: readonly ForeignOption[] = [
  {
    names: ["limiter"],
    advice: "set rateLimit: { max, durationMs } in QueueConsumer.run(); it applies to each worker",
    isUnsafe: without("rateLimit"),
  },
  {
    names: ["backoff", "backoffMs", "backoffStrategy"],
    advice: "set retry: { attempts, backoffMs } or retry: { backoff } in QueueConsumer.run()",
    isUnsafe: (_: unknown, options: Options) => !hasBackoff(options),
  },
  {
    names: ["settings"],
    advice: "for a backoffStrategy, set retry: { backoff } in QueueConsumer.run()",
    isUnsafe: (value: unknown, options: Options) =>
      Object.hasOwn(value as object, "backoffStrategy") && !hasBackoff(options),
  },
  {
    names: ["lockDuration"],
    advice: "set lockDurationMs in new QueueConsumer()",
    // A job that blocks the event loop would run twice under the shorter default.
    isUnsafe: without("lockDurationMs", (value) => Number(value) > 30_000),
  },
  { names: ["concurrency", "rateLimit", "retryDelayMs"], advice: "set it in QueueConsumer.run()" },
  { names: ["lockDurationMs", "maxProcessingMs"], advice: "set it in new QueueConsumer()" },
  {
    names: ["timeout", "timeoutMs"],
    advice:
      "set maxProcessingMs for jobs, or requestTimeoutMs for requests, in new QueueConsumer()",
  },
  {
    names: ["maxStalledCount", "maxStartedAttempts", "skipStalledCheck"],
    advice: "a job whose worker dies spends one of retry.attempts, and runs again",
  },
  { names: ["orderBy"], advice: 'a queue has no order; use orderBy: "key" in Consumer.run()' },
  { names: ["removeOnFail"], advice: "failed jobs are kept only with a deadLetterTopic" },
  { names: ["removeOnComplete"], advice: "the topic's retention.ms removes finished jobs" },
].map((option) => ({ scope: "queue", ...option }));

const FOREIGN: readonly ForeignOption[] = [
  FOREIGN_TLS,
  FOREIGN_SASL,
  {
    names: ["security.protocol"],
    advice: "set tls and auth in the client's constructor",
    isUnsafe: (value) => typeof value !== "string" || value.toLowerCase() !== "plaintext",
  },
  {
    names: ["kafkaJS"],
    advice: "pass the options at the top level, by Ottla's names",
    isUnsafe: always,
  },
  {
    names: ["transactional.id"],
    scope: "producer",
    advice: "use transactionalId, and send in transaction((tx) => ...)",
    isUnsafe: without("transactionalId", isOn),
  },
  {
    names: ["readUncommitted"],
    scope: "consumer",
    advice: 'set isolationLevel: "read_uncommitted" in new Consumer()',
  },
  {
    names: ["isolation.level"],
    scope: "consumer",
    advice: 'set isolationLevel in new Consumer(), where the default is "read_committed"',
  },
  {
    names: ["idempotent", "enable.idempotence"],
    scope: "producer",
    advice: 'use enableIdempotence, which is on by default with acks "all"',
    isUnsafe: (value, { acks = "all", enableIdempotence }) =>
      isOn(value) && (enableIdempotence === false || (acks !== "all" && acks !== -1)),
  },
  {
    names: ["acks", "request.required.acks", "requiredAcks"],
    advice: 'set acks in new Producer(), where the default is "all"',
  },
  {
    names: ["compression"],
    scope: "call",
    advice: "set compressionType in new Producer()",
  },
  {
    names: ["compression"],
    scope: "record",
    advice: "set compressionType in new Producer()",
  },
  {
    names: ["createPartitioner", "partitioner_cb"],
    scope: "producer",
    advice: "use partitioner; the default hashes keys as Kafka's Java client does",
    isUnsafe: without("partitioner"),
  },
  {
    names: ["allow.auto.create.topics", "autocreateTopics"],
    scope: "producer",
    advice: "use allowAutoTopicCreation",
    isUnsafe: without("allowAutoTopicCreation", isOff),
  },
  {
    names: ["serializers", "serializer"],
    scope: "producer",
    advice: "use keySerializer and valueSerializer",
    isUnsafe: without("valueSerializer"),
  },
  {
    names: ["deserializers", "deserializer"],
    scope: "consumer",
    advice: "use keyDeserializer and valueDeserializer",
    isUnsafe: without("valueDeserializer"),
  },
  {
    names: ["autoCommit", "enable.auto.commit", "enable.auto.offset.store"],
    scope: "consumer",
    advice: "set enableAutoCommit in new Consumer()",
    isUnsafe: (value, { enableAutoCommit }) => isOff(value) && enableAutoCommit !== false,
  },
  {
    names: ["eachBatchAutoResolve"],
    scope: "consumer",
    advice: "set enableAutoCommit: false in new Consumer(), and call commit()",
    isUnsafe: isOff,
  },
  {
    names: [
      "fromBeginning",
      "mode",
      "auto.offset.reset",
      "share.auto.offset.reset",
      "fallbackMode",
    ],
    scope: "consumer",
    advice:
      'set autoOffsetReset in the constructor: "earliest" (the default), "latest" or a Consumer\'s "none"',
    isUnsafe: startsElsewhere({
      true: "earliest",
      earliest: "earliest",
      smallest: "earliest",
      beginning: "earliest",
      false: "latest",
      latest: "latest",
      largest: "latest",
      end: "latest",
      none: "none",
      error: "none",
      fail: "none",
      manual: "none",
    }),
  },
  {
    names: ["group.id", "group"],
    scope: "consumer",
    advice: "set groupId in new Consumer()",
    isUnsafe: without("groupId"),
  },
  {
    names: [
      "deadLetter",
      "deadLetterTopic",
      "deadLetterQueue",
      "dlq",
      "dlqTopic",
      "errors.deadletterqueue.topic.name",
    ],
    advice: "set deadLetterTopic in new QueueConsumer(), or deadLetter in Consumer.run()",
    isUnsafe: (value, { deadLetter, deadLetterTopic }) =>
      isOn(value) && [deadLetter, deadLetterTopic].every((set) => !set || set === value),
  },
  {
    // Ignoring these would run a job more or less often than asked.
    names: [
      "attempts",
      "maxAttempts",
      "maxDeliver",
      "maxDeliveries",
      "maxRetries",
      "deliveryCountLimit",
      "share.delivery.count.limit",
    ],
    scope: "queue",
    advice: "set retry: { attempts, backoffMs } in QueueConsumer.run()",
    isUnsafe: without("deliveryCountLimit"),
  },
  ...WORKER_OPTIONS,
  {
    // In a constructor, this is kafkajs's option for requests.
    names: ["retry"],
    scope: "queue",
    advice: "set retry: { attempts, backoffMs } in QueueConsumer.run()",
    isUnsafe: (_, { groupId }) => groupId === undefined,
  },
  {
    names: ["autoAck", "autoCommit", "enable.auto.commit", "share.acknowledgement.mode"],
    scope: "queue",
    advice:
      "run() accepts a message when its handler returns; to acknowledge later, use messages()",
    isUnsafe: (value, { eachMessage }) =>
      eachMessage !== undefined && (isOff(value) || value === "explicit"),
  },
  {
    names: ["validateOnly", "dryRun"],
    scope: "admin",
    advice: "the call would make the change; where it can be validated only, use validateOnly",
    isUnsafe: isOn,
  },
  {
    names: ["numPartitions", "partitionCount", "partitionsCount"],
    scope: "topic",
    advice: "use partitions",
    isUnsafe: without("partitions", (value) => value !== -1),
  },
  {
    names: ["replicas", "replication.factor"],
    scope: "topic",
    advice: "use replicationFactor",
    isUnsafe: without("replicationFactor", (value) => value !== -1),
  },
  {
    names: ["replicaAssignment", "replicaAssignments", "assignments"],
    scope: "topic",
    advice: "use assignment, with a list of broker ids for each partition",
    isUnsafe: without("assignment", (value) => !Array.isArray(value) || value.length > 0),
  },
  {
    names: ["configEntries", "config"],
    scope: "topic",
    advice: 'use configs, as in { "cleanup.policy": "compact" }',
    isUnsafe: (value) => !Array.isArray(value) || value.length > 0,
  },
];

/** Looks up a name that is not among `known`. */
export function foreignOption(
  name: string,
  scope: OptionScope,
  known: readonly string[],
): ForeignOption | undefined {
  const wanted = normalizedName(name);
  const isWanted = (each: string): boolean => normalizedName(each) === wanted;
  const find = (within: OptionScope) =>
    FOREIGN.find((each) => (each.scope ?? within) === within && each.names.some(isWanted));
  const listed = find(scope) ?? (scope === "queue" ? find("consumer") : undefined);
  // A record's other fields, such as `username`, are the application's data and protect nothing.
  if (scope === "record") return listed?.isUnsafe === undefined ? listed : undefined;
  if (listed !== undefined) return listed;
  // librdkafka has dozens of `ssl.*` and `sasl.*` properties.
  if (wanted.startsWith("ssl")) return FOREIGN_TLS;
  if (wanted.startsWith("sasl")) return FOREIGN_SASL;
  const ours =
    known.find((each) => isWanted(each) || isWanted(each.replace(/Ms$/, ""))) ??
    known.find((each) => RENAMED[each]?.some(isWanted) === true);
  return ours === undefined ? undefined : { names: [name], advice: `use ${ours}` };
}
