/** The share partitions of a broker: opened by a fetch or an inspection, and dropped when they are idle. */

import type { ItemError } from "../../../core/metadata/commands.ts";
import { defaultLetterTopic, isDefaultLetterTopic } from "../../../core/model/dead-letters.ts";
import { partitionKey, type TopicPartition } from "../../../core/model/ids.ts";
import type { InspectedPartition, PartitionReport } from "../../../core/queue/messages.ts";
import type { Timer } from "../../../ports/clock.ts";
import type { Ports } from "../../../ports/ports.ts";
import { CoordinatorClock } from "../../coordinator/clock.ts";
import type { Partitions, Refusal } from "../../operations/partitions.ts";
import { BatchSlicer } from "./batch-slicer.ts";
import { QueueSeries } from "./queue-series.ts";
import { HANDOVER_MS } from "./read-state.ts";
import {
  type ShareContext,
  type ShareLeader,
  SharePartition,
  UNHURRIED_MS,
} from "./share-partition.ts";

export interface SharePartitionsOptions
  extends Pick<ShareContext, "store" | "image" | "settingsOf" | "brokerEpoch"> {
  readonly partitions: Pick<Partitions, "openings" | "refusal" | "readRefusal" | "hint"> & {
    leader(topic: string, partition: number): ShareLeader | undefined;
  };
}

/** Why the caller may not read a topic. */
export type TopicCheck = ((topic: string) => ItemError | undefined) | undefined;

const SWEEP_MS = 1_000;
const HANDOVER_POLL_MS = 10;
const IDLE_SWEEPS = 60;
const EVENTS = [
  "acquired",
  "accepted",
  "released",
  "rejected",
  "renewed",
  "expired",
  "exhausted",
  "dead_lettered",
];
const UNUSED: ItemError = {
  code: "NOT_LEADER_OR_FOLLOWER",
  message: "the share partition was closed",
};

export class SharePartitions {
  readonly slicer: BatchSlicer;
  readonly #ports: Ports;
  readonly #options: SharePartitionsOptions;
  readonly #context: ShareContext;
  readonly #clock: CoordinatorClock;
  readonly #open = new Map<string, { readonly partition: SharePartition; idleSweeps: number }>();
  readonly #series: QueueSeries;
  #sweeper: Timer | undefined;
  #sharedWrite: Promise<void> | undefined;
  #sequence = 0;
  #isClosed = false;

  constructor(ports: Ports, options: SharePartitionsOptions) {
    this.#ports = ports;
    this.#options = options;
    this.#series = new QueueSeries(ports.meter);
    this.slicer = new BatchSlicer(ports);
    this.#clock = new CoordinatorClock(ports, ({ monotonicMs }, stallMs) => {
      for (const { partition } of this.#open.values()) partition.tick(monotonicMs, stallMs);
    });
    this.#context = {
      ...options,
      ports,
      handingOver: new Set(),
      nextSequence: () => ++this.#sequence,
      nowMs: () => this.nowMs(),
      requestTick: (atMs) => this.#clock.requestTick(atMs),
      nextSharedWrite: () => {
        this.#sharedWrite ??= ports.timers.sleep(UNHURRIED_MS).then(() => {
          this.#sharedWrite = undefined;
        });
        return this.#sharedWrite;
      },
      count: (groupId, event, amount) => {
        ports.meter.count("ottla_share_records_total", { event }, amount);
        if (event === "exhausted") this.#series.countExhausted(groupId, amount);
      },
    };
    for (const event of EVENTS) ports.meter.count("ottla_share_records_total", { event }, 0);
    ports.meter.onCollect((set) => {
      this.#dropUnusedSeries();
      this.#series.onScrape();
      let locked = 0;
      let archiving = 0;
      const groups = new Map<string, { active: number; delayed: number }>();
      for (const { partition } of this.#open.values()) {
        if (partition.ended !== undefined) continue;
        locked += partition.lockedCount;
        archiving += partition.archivingCount;
        const group = this.#series.labelOf(partition.groupId);
        const sum = groups.get(group) ?? { active: 0, delayed: 0 };
        groups.set(group, sum);
        sum.active += partition.lockedCount;
        sum.delayed += partition.delayedCount;
      }
      for (const [group, { active, delayed }] of groups) {
        set("ottla_share_queue_records", { group, state: "active" }, active);
        set("ottla_share_queue_records", { group, state: "delayed" }, delayed);
      }
      set("ottla_share_locked_records", {}, locked);
      set("ottla_share_pending_dead_letters", {}, archiving);
    });
  }

  /** The clock of the locks. */
  nowMs(): number {
    return this.#clock.now().monotonicMs;
  }

  exists({ topicId, partition }: TopicPartition): boolean {
    return this.#options.image().topics.get(topicId)?.partitions[partition] !== undefined;
  }

  /** The share partition if it is open. */
  peek(groupId: string, id: TopicPartition): SharePartition | undefined {
    return this.#open.get(keyOf(groupId, id))?.partition;
  }

  /** The group's open share partitions. */
  ofGroup(groupId: string): SharePartition[] {
    const all = Array.from(this.#open.values(), ({ partition }) => partition);
    return all.filter((partition) => partition.groupId === groupId);
  }

  /** Null if this broker cannot serve the partition. */
  async inspect(id: InspectedPartition): Promise<PartitionReport | null> {
    this.peek(id.groupId, id)?.checkStateEpoch(id.stateEpoch);
    const partition = this.open(id.groupId, id, undefined, true);
    return partition instanceof SharePartition ? await partition.inspect() : null;
  }

  /** Opens the share partition if necessary, or says why this broker cannot serve it. */
  open(
    groupId: string,
    id: TopicPartition,
    check: TopicCheck,
    ifStarted = false,
  ): SharePartition | Refusal {
    const { image, partitions } = this.#options;
    const topic = image().topics.get(id.topicId)?.name;
    if (topic === undefined) {
      const message = `no topic has the id ${id.topicId}`;
      return { error: { code: "UNKNOWN_TOPIC_ID", message }, leader: undefined };
    }
    const denied = check?.(topic) ?? partitions.readRefusal(topic) ?? loopRefusal(groupId, topic);
    if (denied !== undefined) return { error: denied, leader: undefined };
    const leader = partitions.leader(topic, id.partition);
    if (leader === undefined || leader.closed) {
      return this.refusal(id, partitions.refusal(topic, id.partition).error);
    }
    if (this.#isClosed) return this.refusal(id, UNUSED);
    const key = keyOf(groupId, id);
    const known = this.#open.get(key);
    if (known?.partition.leader === leader) {
      known.idleSweeps = 0;
      const { ended } = known.partition;
      if (ended === undefined) return known.partition;
      // Other errors are repeated until the next sweep, which spares the coordinator.
      if (ended.code !== "FENCED_STATE_EPOCH") return this.refusal(id, ended);
    }
    known?.partition.end(UNUSED);
    const partition = new SharePartition(this.#context, groupId, leader, ifStarted);
    // Prometheus sees no increase in a series that begins above 0.
    this.#series.countExhausted(groupId, 0);
    this.#open.set(key, { partition, idleSweeps: 0 });
    this.#sweeper ??= this.#ports.timers.every(SWEEP_MS, () => this.#sweep());
    return partition;
  }

  /** Kafka's share consumers retry after NOT_LEADER_OR_FOLLOWER, and fail on its relatives. */
  refusal({ topicId, partition }: TopicPartition, error: ItemError): Refusal {
    const { image, partitions } = this.#options;
    if (!/^(NOT_LEADER_OR_FOLLOWER|LEADER_NOT_AVAILABLE|FENCED_.*)$/.test(error.code)) {
      return { error, leader: undefined };
    }
    const leader = partitions.hint(image().topics.get(topicId)?.name ?? "", partition);
    return { error: { code: "NOT_LEADER_OR_FOLLOWER", message: error.message }, leader };
  }

  /** Closes, and waits a limited time until the workers' locks are stored. */
  async handOver(): Promise<void> {
    const { clock, timers } = this.#ports;
    const untilMs = clock.monotonicMs() + HANDOVER_MS;
    this.close();
    while (this.#context.handingOver.size > 0 && clock.monotonicMs() < untilMs) {
      await timers.sleep(HANDOVER_POLL_MS);
    }
  }

  close(): void {
    this.#isClosed = true;
    this.#clock.close();
    this.#sweeper?.cancel();
    for (const { partition } of this.#open.values()) partition.end(UNUSED);
    this.#open.clear();
  }

  /** Inspections keep the partitions of a queue open for as long as it exists. */
  #dropUnusedSeries(): void {
    this.#series.retain(new Set(Array.from(this.#open.values(), (one) => one.partition.groupId)));
  }

  #sweep(): void {
    for (const [key, entry] of this.#open) {
      const { partition } = entry;
      partition.pages.drop();
      // A change of the settings, such as the end of a pause, wakes no fetch by itself.
      partition.onWatermark();
      if (partition.isIdle && ++entry.idleSweeps >= IDLE_SWEEPS) partition.end(UNUSED);
      if (partition.ended !== undefined) this.#open.delete(key);
    }
    this.#dropUnusedSeries();
    this.slicer.sweep();
    if (this.#open.size > 0) return;
    this.slicer.clear();
    this.#sweeper?.cancel();
    this.#sweeper = undefined;
  }
}

/** Each letter that failed again would come back as another one. */
function loopRefusal(groupId: string, topic: string): ItemError | undefined {
  if (!isDefaultLetterTopic(topic) || topic !== defaultLetterTopic(groupId)) return undefined;
  const message = `queue ${groupId} cannot read its own dead letters; redrive them, or use another group`;
  return { code: "INVALID_TOPIC_EXCEPTION", message };
}

function keyOf(groupId: string, { topicId, partition }: TopicPartition): string {
  return `${partitionKey(topicId, partition)} ${groupId}`;
}
