/**
 * What the clients of one run do, drawn from the seed swarm style: which kinds of clients there are
 * at all, and how busy each is. Some runs only write and read, some are all administration.
 */

import { type AssignorName, COMPRESSIONS, type Compression } from "../../../src/client/index.ts";
import type { Prng } from "../../../src/core/base/prng.ts";
import type { Acks } from "../../history/format.ts";
import type { Features } from "../simulations/features.ts";
import type { ClientProtocol } from "./client-types.ts";
import {
  type ConsumerProtocolPlan,
  drawConsumerProperties,
  drawConsumerProtocol,
} from "./consumer-group-plan.ts";
import { withTiering } from "./tiered-plan.ts";
import { drawTransactions, type TransactionsPlan } from "./transactions/transaction-plan.ts";

export interface ProducerPlan {
  readonly protocol: ClientProtocol;
  readonly acks: Acks;
  readonly idempotent: boolean;
  readonly compression: Compression;
  /** Null: the SDK decides. */
  readonly lingerMs: number | null;
  readonly maxInFlight: number;
  /** Mean time between two bursts. */
  readonly intervalMs: number;
  /** Most records of one burst. */
  readonly burstCount: number;
  readonly valueBytes: number;
  readonly deliveryTimeoutMs: number;
  readonly requestTimeoutMs: number;
}

export interface ConsumerPlan {
  readonly protocol: ClientProtocol;
  /** "tail" reads everything from the beginning on, "wander" assigns, seeks and pauses at will. */
  readonly habit: "tail" | "wander";
  readonly pollMs: number;
  readonly prefetchBytes: number;
  readonly autoOffsetReset: "earliest" | "latest" | "none";
  /** It is beside this broker, and reads its replicas, leading or not (KIP-392); 0: leaders alone. */
  readonly besideBroker: number;
  readonly readsUncommitted?: boolean;
}

export interface GroupPlan {
  readonly groupId: string;
  readonly membersCount: number;
  /** Of them, those with an instance id. */
  readonly staticCount: number;
  /** Of them, those that speak Kafka's protocol. */
  readonly kafkaCount: number;
  readonly strategy: AssignorName;
  readonly sessionTimeoutMs: number;
  readonly maxPollIntervalMs: number;
  /** 0: commits by hand. */
  readonly autoCommitMs: number;
  readonly pollMs: number;
  /** One poll in so many is followed by a rest of up to `slowMs`. */
  readonly slowOneIn: number;
  readonly slowMs: number;
  /** Mean time until one of its members is frozen, for up to twice its session; 0: none is. */
  readonly freezeMs: number;
  /** Default: all members are classic. */
  readonly consumerProtocol?: ConsumerProtocolPlan;
}

export interface AdminPlan {
  readonly protocol: ClientProtocol;
  readonly intervalMs: number;
  /** Topics that are created, written to, deleted and created again. */
  readonly churns: boolean;
  /** Whether records may be deleted, by offset or by retention. */
  readonly deletes: boolean;
  readonly flips: boolean;
  readonly elects: boolean;
  readonly grows: boolean;
}

export type TopicConfigs = Readonly<Record<string, string>>;

export interface WorkloadPlan {
  readonly topics: readonly {
    readonly name: string;
    readonly partitionsCount: number;
    readonly configs: TopicConfigs;
    /** As `PermanentTopic.keysCount`. */
    readonly keysCount: number | undefined;
  }[];
  /** For the topics that features add: jobs, dead letters, scheduled and transformed records. */
  readonly sideConfigs: TopicConfigs;
  /** Of all producers together, about. */
  readonly recordsPerSecond: number;
  readonly producers: readonly ProducerPlan[];
  readonly consumers: readonly ConsumerPlan[];
  readonly groups: readonly GroupPlan[];
  /** Brokers listen for Kafka's protocol. */
  readonly kafkaListener: boolean;
  /** Whether the offsets topic is compacted early. */
  readonly compactsOffsets: boolean;
  readonly admin: AdminPlan | undefined;
  /** What brokers are configured with because of the workload. */
  readonly properties: Readonly<Record<string, string>>;
  /** Mean time between two crashes of a client process; 0: none crashes. */
  readonly crashMs: number;
  /** Mean time between two breaks of a client's connections to one broker; 0: none. */
  readonly breakMs: number;
  /** Mean time between two calls that move a partition, or give a move up; 0: none does. */
  readonly moveMs: number;
  /**
   * There is a topic whose acknowledgements do not wait for fsync. Nobody writes to it, for a loss of
   * power may take what was acknowledged; who may lead it is judged.
   */
  readonly relaxed: boolean;
  /** Hours pass at the end, while the groups' members have nothing to read. */
  readonly groupsAge: boolean;
  readonly transactions?: TransactionsPlan;
}

/** How often coordinators look for old offsets, where groups age. */
export const EXPIRY_CHECK_MS = 1_000;

export function drawWorkload(prng: Prng, features: Features, minIsr: number): WorkloadPlan {
  let plan = drawClients(prng.fork("clients"), features, minIsr);
  if (features.has("transactions"))
    plan = withTransactions(plan, prng.fork("transactions"), features);
  if (features.has("new-groups")) plan = withConsumerProtocol(plan, prng.fork("new groups"));
  if (features.has("tiered")) plan = withTiering(plan, prng.fork("tiering"));
  return plan;
}

function drawClients(prng: Prng, features: Features, minIsr: number): WorkloadPlan {
  const admin = features.has("admin") ? drawAdmin(prng.fork("admin"), features) : undefined;
  const compaction = prng.fork("compaction");
  const segments = prng.fork("segments");
  const isCompacted = features.has("compaction");
  // A compacted topic cannot be tiered, so a run with both features has one topic of each kind.
  const hasBothKinds = isCompacted && features.has("tiered");
  const topicsCount = hasBothKinds || prng.chance(1, 4) ? 2 : 1;
  const compactedIndex = compaction.below(topicsCount);
  const compactsAll = !hasBothKinds && compaction.chance(1, 2);
  const topics = ["orders", "payments"].slice(0, topicsCount).map((name, index) => {
    const partitionsCount = prng.between(1, 4);
    const configs = {
      "min.insync.replicas": String(minIsr),
      ...(prng.chance(1, 3) ? { "segment.bytes": String(1024 * 1024) } : {}),
      // Else a segment is never full within a run, and retention finds only what it closes itself.
      ...(admin?.deletes === true && segments.chance(1, 2)
        ? { "internal.segment.bytes": String(segments.pick([800, 3_000])) }
        : {}),
    };
    if (!isCompacted || (index !== compactedIndex && !compactsAll)) {
      return { name, partitionsCount, configs, keysCount: undefined };
    }
    const keysCount = compaction.pick([1, 4, 20]);
    return {
      name,
      partitionsCount,
      configs: { ...configs, ...drawCompaction(compaction) },
      keysCount,
    };
  });
  const grouping = prng.fork("groups");
  const groups = features.has("groups") ? drawGroups(grouping) : [];
  const usesOffsetsTopic = groups.length > 0 || features.has("queues");
  const protocols = prng.fork("protocols");
  const kafkaListener = features.has("kafka");
  const protocolOf = (): ClientProtocol =>
    kafkaListener && protocols.chance(1, 2) ? "kafka" : "grpc";
  const producersCount = prng.between(1, 4);
  const perSecond = features.has("light") ? 15 : prng.pick([60, 150]);
  const hasRacks = prng.chance(1, 3);
  // A cleaner keeps nothing for producers that have expired, which P20 does not know of.
  const groupsAge = prng.chance(1, 2) && groups.length > 0 && !isCompacted;
  return {
    topics,
    sideConfigs: { "min.insync.replicas": "2" },
    recordsPerSecond: perSecond,
    producers: Array.from({ length: producersCount }, (_, index) =>
      drawProducer(prng.fork(`producer ${index}`), index, perSecond / producersCount),
    ).map((each) => ({ ...each, protocol: protocolOf() })),
    consumers: Array.from({ length: prng.pick([1, 1, 2, 3]) }, (_, index) => ({
      habit: index === 0 || prng.chance(1, 3) ? "tail" : "wander",
      pollMs: prng.pick([30, 100, 400]),
      prefetchBytes: prng.pick([16 * 1024, 1024 * 1024]),
      // Where nothing may be deleted nobody is ever out of range: a reset would be seen as a skip.
      autoOffsetReset: admin?.deletes === true ? "none" : prng.pick(["none", "earliest", "latest"]),
      protocol: protocolOf(),
      besideBroker: hasRacks ? prng.between(1, 3) : 0,
    })),
    admin: admin === undefined ? undefined : { ...admin, protocol: protocolOf() },
    groups: groups.map((each) => ({
      ...each,
      kafkaCount: Array.from({ length: each.membersCount }, protocolOf).filter(
        (protocol) => protocol === "kafka",
      ).length,
    })),
    kafkaListener,
    compactsOffsets: usesOffsetsTopic && grouping.chance(1, 2),
    properties: {
      ...(isCompacted || usesOffsetsTopic ? drawCleaner(compaction) : {}),
      ...(usesOffsetsTopic ? drawCoordinator(grouping) : {}),
      ...(groupsAge ? EXPIRING : {}),
    },
    crashMs: prng.pick([0, 0, 4_000, 15_000]),
    breakMs: prng.pick([0, 0, 800, 5_000]),
    moveMs: features.has("reassignments") ? prng.pick([700, 3_000]) : 0,
    relaxed: prng.chance(1, 8),
    groupsAge,
  };
}

/** Adds transactional clients to a plan, and the listener and the coordinators that they need. */
function withTransactions(plan: WorkloadPlan, prng: Prng, features: Features): WorkloadPlan {
  const transactions = drawTransactions(prng, features);
  // The transformers' group has no members at the end, and its offsets must stay.
  const transforms = transactions.transformers.length > 0;
  const consumers = plan.consumers.map((each, index) => ({
    ...each,
    readsUncommitted: index > 0 && prng.chance(1, 3),
  }));
  const properties = {
    ...drawCleaner(prng),
    ...drawCoordinator(prng),
    ...plan.properties,
    ...transactions.properties,
    ...(transforms ? { "offsets.retention.check.interval.ms": "600000" } : {}),
  };
  const compactsOffsets = transforms ? prng.chance(1, 2) : plan.compactsOffsets;
  return {
    ...plan,
    consumers,
    transactions,
    properties,
    compactsOffsets,
    // The transformers' final offsets are read with Kafka's protocol.
    kafkaListener: plan.kafkaListener || transforms,
    groupsAge: plan.groupsAge && !transforms,
  };
}

/** Lets the SDK's members use the consumer protocol. */
function withConsumerProtocol(plan: WorkloadPlan, prng: Prng): WorkloadPlan {
  const { admin, transactions } = plan;
  const groups = plan.groups.map((each) => ({
    ...each,
    kafkaCount: Math.min(each.kafkaCount, each.membersCount - 1),
    consumerProtocol: drawConsumerProtocol(prng),
  }));
  const consumerProtocol = drawConsumerProtocol(prng);
  const transformers =
    transactions?.transformers.map((each) => ({ ...each, consumerProtocol })) ?? [];
  return {
    ...plan,
    groups,
    ...(transactions && { transactions: { ...transactions, transformers } }),
    admin: admin && { ...admin, grows: prng.chance(2, 3) },
    // O4 reads only the records of classic groups.
    groupsAge: false,
    properties: {
      ...plan.properties,
      ...drawConsumerProperties(prng),
      "offsets.retention.check.interval.ms": "600000",
    },
  };
}

function drawProducer(
  prng: Prng,
  index: number,
  recordsPerSecond: number,
): Omit<ProducerPlan, "protocol"> {
  // The first one always makes the promise that matters most.
  const kind = index === 0 ? 0 : prng.below(6);
  const burstCount = prng.pick([1, 4, 20]);
  return {
    acks: kind === 4 ? 1 : kind === 5 ? 0 : "all",
    idempotent: kind < 3,
    compression: prng.chance(1, 2) ? "none" : prng.pick(COMPRESSIONS),
    lingerMs: prng.pick([null, null, 0, 30]),
    maxInFlight: prng.between(1, 5),
    intervalMs: Math.max(2, Math.round((500 * (burstCount + 1)) / recordsPerSecond)),
    burstCount,
    valueBytes: prng.pick([10, 200, 2_000]),
    deliveryTimeoutMs: prng.pick([1_500, 10_000, 120_000]),
    requestTimeoutMs: prng.pick([1_000, 5_000, 30_000]),
  };
}

function drawGroups(prng: Prng): readonly Omit<GroupPlan, "kafkaCount">[] {
  return Array.from({ length: prng.pick([1, 1, 2]) }, (_, index) => {
    const membersCount = prng.between(1, 5);
    const sessionTimeoutMs = prng.pick([600, 1_500, 4_000]);
    return {
      groupId: `group-${index + 1}`,
      membersCount,
      staticCount: prng.chance(1, 3) ? prng.between(1, membersCount) : 0,
      strategy: prng.pick(["range", "roundrobin", "sticky", "cooperative-sticky"] as const),
      sessionTimeoutMs,
      maxPollIntervalMs: prng.pick([2_000, 60_000]),
      autoCommitMs: prng.pick([0, 100, 1_000]),
      pollMs: prng.pick([50, 300]),
      slowOneIn: prng.pick([5, 50]),
      slowMs: prng.pick([50, 400, 3_000]),
      freezeMs: prng.pick([0, 2_000, 6_000]),
    };
  });
}

function drawCoordinator(prng: Prng): Readonly<Record<string, string>> {
  return {
    "offsets.topic.num.partitions": String(prng.between(1, 3)),
    "group.initial.rebalance.delay.ms": prng.pick(["0", "0", "300"]),
    "group.min.session.timeout.ms": "300",
    "group.coordinator.append.linger.ms": prng.pick(["-1", "0", "5"]),
  };
}

/** Offsets of groups without members are kept for longer than clocks are ever off. */
const EXPIRING: Readonly<Record<string, string>> = {
  "offsets.retention.minutes": "600",
  "offsets.retention.check.interval.ms": String(EXPIRY_CHECK_MS),
};

/** Small segments that are closed early, and little patience with what is dirty. */
function drawCompaction(prng: Prng): Readonly<Record<string, string>> {
  const rollMs = prng.pick([0, 400, 2_000]);
  const lagMs = prng.pick([0, 0, 1_000]);
  return {
    // Without retention of their own, logs that may also be deleted lose nothing within a run.
    "cleanup.policy": prng.chance(1, 3) ? "compact,delete" : "compact",
    "internal.segment.bytes": String(prng.pick([800, 3_000, 20_000])),
    ...(rollMs === 0 ? {} : { "segment.ms": String(rollMs) }),
    "min.cleanable.dirty.ratio": prng.pick(["0", "0.01", "0.3", "0.6"]),
    "delete.retention.ms": String(prng.pick([0, 300, 4_000])),
    "min.compaction.lag.ms": String(lagMs),
    ...(prng.chance(1, 4) ? { "max.compaction.lag.ms": "1500" } : {}),
  };
}

function drawCleaner(prng: Prng): Readonly<Record<string, string>> {
  return {
    "log.cleaner.backoff.ms": String(prng.pick([30, 300, 1_500])),
    "log.cleaner.threads": String(prng.between(1, 2)),
    // So slow that much happens while a log is cleaned.
    ...(prng.chance(1, 3) ? { "log.cleaner.io.max.bytes.per.second": "30000" } : {}),
  };
}

function drawAdmin(prng: Prng, features: Features): Omit<AdminPlan, "protocol"> {
  return {
    intervalMs: prng.pick([50, 300, 1_500]),
    churns: prng.chance(1, 2),
    deletes: prng.chance(features.has("backups") ? 2 : 1, 3),
    flips: prng.chance(1, 2),
    elects: prng.chance(1, 2),
    grows: prng.chance(1, 3),
  };
}
