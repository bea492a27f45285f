/** Exports each queue's number of dead letters, on the broker that coordinates the marks of its redrives. */
import { configuredGroups } from "../../../core/metadata/group-configs.ts";
import { isReadOnly } from "../../../core/metadata/mirrors.ts";
import { markedOffsets } from "../../../core/model/dead-letters.ts";
import type { Offset } from "../../../core/model/ids.ts";
import { type LetterTopic, letterTopicsOf } from "../../../core/queue/letter-topics.ts";
import { redriveGroupOf } from "../../../core/queue/redrive-offsets.ts";
import type { SetGauge } from "../../../ports/meter.ts";
import type { Ports } from "../../../ports/ports.ts";
import type { GroupCoordinator } from "../../coordinator/groups/group-coordinator.ts";
import { LogEnds, type WantedPartition } from "../../coordinator/groups/log-ends.ts";
import type { Lifecycle } from "../../lifecycle/lifecycle.ts";

interface MarkedPartition extends WantedPartition {
  readonly group: string;
  readonly offset: Offset;
  readonly metadata: string;
}

const NO_OFFSETS: ReadonlySet<Offset> = new Set();

export class LetterCounts {
  readonly #lifecycle: Lifecycle;
  readonly #groups: Pick<GroupCoordinator, "shardFor">;
  readonly #ends: LogEnds;

  constructor(ports: Ports, lifecycle: Lifecycle, groups: Pick<GroupCoordinator, "shardFor">) {
    const { config, leaderHere, loader } = lifecycle;
    const { interBrokerListenerName, nodeId: self } = config;
    const image = () => loader.image;
    this.#lifecycle = lifecycle;
    this.#groups = groups;
    this.#ends = new LogEnds(ports, { self, image, interBrokerListenerName, leaderHere });
  }

  /** Without dead-letter topics nothing has to be waited for. */
  collect(set: SetGauge): void | Promise<void> {
    const { image } = this.#lifecycle.loader;
    const topics = letterTopicsOf(image, configuredGroups(image));
    const partitions = topics.flatMap((topic) => this.#marksOf(topic));
    if (partitions.length > 0) return this.#count(set, partitions);
  }

  async #count(set: SetGauge, partitions: readonly MarkedPartition[]): Promise<void> {
    await this.#ends.refresh(partitions);
    const counts = new Map<string, number>();
    for (const { group, metadata, offset, partition, topicId } of partitions) {
      const to = this.#ends.highWatermark(topicId, partition);
      if (to === undefined) continue;
      const from = Math.min(to, Math.max(offset, this.#ends.logStartOffset(topicId, partition)));
      const count = to - from - markedOffsets(metadata, from, to).size;
      counts.set(group, (counts.get(group) ?? 0) + count);
    }
    for (const [group, count] of counts) set("ottla_share_queue_dead_letters", { group }, count);
  }

  /** The letters in a mirror are reported by its source. */
  #marksOf({ groupId: group, topicId }: LetterTopic): MarkedPartition[] {
    const { image } = this.#lifecycle.loader;
    const topic = image.topics.get(topicId);
    if (topic === undefined || isReadOnly(image, topicId)) return [];
    const groupId = redriveGroupOf(group);
    const shard = this.#groups.shardFor(groupId);
    if ("code" in shard || shard.refusal !== undefined) return [];
    const partitions = topic.partitions.map((_, partition) => ({ topic: topic.name, partition }));
    const marks = shard.machine.fetch({ groupId, partitions, requireStable: false }).partitions;
    return partitions.map(({ partition }) => {
      const { metadata = "", offset = 0 } = marks[partition] ?? {};
      return { group, topicId, partition, offset, metadata, offsets: NO_OFFSETS };
    });
  }
}
