/**
 * Watches the partitions that this broker leads and that an unlimited hold keeps beyond their retention.
 * Such a partition takes no writes while the disk of any of its replicas is nearly full. Its jobs stay,
 * and the other topics on that disk keep working.
 */
import { OttlaError } from "../../../core/model/errors.ts";
import { partitionKey, type TopicPartition } from "../../../core/model/ids.ts";
import { hasSpare, isLow, isNearlyFull } from "../../../core/queue/disk-space.ts";
import { type Hold, needs } from "../../../core/queue/holds.ts";
import type { SetGauge } from "../../../ports/meter.ts";
import type { Ports } from "../../../ports/ports.ts";
import type { Lifecycle } from "../../lifecycle/lifecycle.ts";
import type { LeaderReplica } from "../../replication/leader-replica.ts";
import { lacksInodes } from "../../storage/directory/inode-limit.ts";
import type { ReplicaName } from "../../storage/log-api.ts";
import type { QueueLinks } from "./queue-links.ts";

/** Multiples of the free inodes that appends need. */
const LOW_INODES_FACTOR = 2;
const NEARLY_FULL_INODES_FACTOR = 1.5;

/** A hold that keeps less, such as one old dead letter, is not what fills the disk. */
const REFUSED_BYTES = 1024 * 1024;

interface HeldPartition {
  readonly name: ReplicaName;
  /** By queue, the size of the expired segments that it needs. "" stands for unknown queues. */
  readonly bytes: ReadonlyMap<string, number>;
}

export class HeldTopics {
  readonly #ports: Ports;
  readonly #lifecycle: Lifecycle;
  readonly #links: QueueLinks;
  readonly #unlimitedHolds: (replica: ReplicaName) => readonly Hold[];
  #lacksSpare: ReadonlySet<string | undefined> = new Set();
  #low: ReadonlySet<string | undefined> = new Set();
  #nearlyFull: ReadonlySet<string | undefined> = new Set();
  #held: readonly HeldPartition[] = [];
  #refusals = new Map<string, { readonly topic: string; readonly message: string }>();

  constructor(
    ports: Ports,
    lifecycle: Lifecycle,
    links: QueueLinks,
    unlimitedHolds: (replica: ReplicaName) => readonly Hold[],
  ) {
    this.#ports = ports;
    this.#lifecycle = lifecycle;
    this.#links = links;
    this.#unlimitedHolds = unlimitedHolds;
    ports.meter.onCollect((set) => this.#collect(set));
  }

  hasSpare(replica: TopicPartition): boolean {
    return !this.#lacksSpare.has(this.#lifecycle.logs.pathOf(replica));
  }

  isLow(replica: TopicPartition): boolean {
    return this.#low.has(this.#lifecycle.logs.pathOf(replica));
  }

  isNearlyFull(replica: TopicPartition): boolean {
    return this.#nearlyFull.has(this.#lifecycle.logs.pathOf(replica));
  }

  /** The error is retriable, so that scheduled records and dead letters wait instead of being dropped. */
  writeRefusal({ partition, topicId }: TopicPartition): OttlaError | undefined {
    if (this.#refusals.size === 0) return undefined;
    const refusal = this.#refusals.get(partitionKey(topicId, partition));
    return refusal && new OttlaError("DISK_FULL", refusal.message);
  }

  async check(): Promise<void> {
    const { loader, replicas } = this.#lifecycle;
    await this.#measureDisks();
    const leaders = [...replicas.hosts()].flatMap(({ leader }) => leader ?? []);
    this.#held = leaders
      .map((leader) => ({ name: leader.name, bytes: this.#heldBytes(leader) }))
      .filter(({ bytes }) => bytes.size > 0);
    const large = this.#held.filter(({ bytes }) => Math.max(...bytes.values()) >= REFUSED_BYTES);
    const asked = large.flatMap((held) => {
      const { partition, topicId } = held.name;
      const brokerIds = loader.image.topics.get(topicId)?.partitions[partition]?.replicas ?? [];
      return brokerIds.map((brokerId) => ({ held, item: { brokerId, topicId, partition } }));
    });
    const items = asked.map(({ item }) => item);
    const answers = await this.#links.ask("nearlyFull", items, ({ brokerId }) => brokerId);
    const warned = new Set([...this.#refusals.values()].map(({ topic }) => topic));
    this.#refusals = new Map();
    for (const { held, item } of asked) {
      if (answers.get(item) !== true) continue;
      const { partition, topic, topicId } = held.name;
      const message = refusalOf(held, item.brokerId);
      this.#refusals.set(partitionKey(topicId, partition), { topic, message });
      if (warned.has(topic)) continue;
      warned.add(topic);
      this.#ports.logger.warn("a topic that a queue holds takes no writes", { detail: message });
    }
  }

  /** A tiered topic grows in the object store, and its hold keeps no local segment. */
  #heldBytes({ config, log, name }: LeaderReplica): ReadonlyMap<string, number> {
    const bytes = new Map<string, number>();
    if (config.tiering !== undefined || !config.cleanupPolicy.includes("delete")) return bytes;
    const expired = log.expiredSegments(this.#ports.clock.wallMs());
    if (expired.length === 0) return bytes;
    for (const hold of this.#unlimitedHolds(name)) {
      const needed = expired.filter(({ endOffset }) => needs(hold, name.partition, endOffset));
      const sum = needed.reduce((total, { sizeBytes }) => total + sizeBytes, 0);
      if (sum > 0) bytes.set(hold.offsets === undefined ? "" : hold.groupId, sum);
    }
    return bytes;
  }

  async #measureDisks(): Promise<void> {
    const [lacksSpare, low, nearlyFull] = [new Set<string>(), new Set<string>(), new Set<string>()];
    // A directory that cannot be measured goes offline by itself.
    for (const space of await this.#lifecycle.logs.spaces().catch(() => [])) {
      const { directory, freeBytes, inodes } = space;
      if (!hasSpare(space)) lacksSpare.add(directory);
      if (lacksSpare.has(directory) && !this.#lacksSpare.has(directory)) {
        const message = "disk space is short, so the default retention no longer waits for groups";
        this.#ports.logger.info(message, { directory, freeBytes });
      }
      if (isNearlyFull(space) || lacksInodes(inodes, NEARLY_FULL_INODES_FACTOR))
        nearlyFull.add(directory);
      if (!isLow(space) && !lacksInodes(inodes, LOW_INODES_FACTOR)) continue;
      low.add(directory);
      if (this.#low.has(directory)) continue;
      const message = "disk space is low, so a retention that was set no longer waits for jobs";
      this.#ports.logger.warn(message, { directory, freeBytes, freeInodes: inodes?.freeCount });
    }
    [this.#lacksSpare, this.#low, this.#nearlyFull] = [lacksSpare, low, nearlyFull];
  }

  #collect(set: SetGauge): void {
    const refusals = this.#refusals;
    for (const { bytes, name } of this.#held) {
      const { partition, topic, topicId } = name;
      const refused = `${refusals.has(partitionKey(topicId, partition))}`;
      for (const [group, sum] of bytes)
        set(
          "ottla_share_queue_held_bytes",
          { group, topic, partition: `${partition}`, refused },
          sum,
        );
    }
  }
}

function refusalOf({ bytes, name: { topic } }: HeldPartition, brokerId: number): string {
  const queues = [...bytes.keys()].filter((groupId) => groupId !== "");
  const start = `topic ${topic} takes no writes, because the disk of broker ${brokerId} is nearly full and`;
  if (queues.length === 0) {
    return `${start} its expired records are dead letters, or are kept for a coordinator that does not answer; free space, delete records, or set the topic's retention.ms`;
  }
  return `${start} its expired records are kept for queue ${queues.join(" and queue ")}; let it finish its jobs, redrive or discard its dead letters, or free space. To let retention remove them, now and later, run: ottla topic end-hold ${topic} ${queues[0]}`;
}
