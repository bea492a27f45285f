/**
 * Tells this broker's logs which records queues and consumer groups still need. Followers delete and compact on their own,
 * so every broker asks the coordinators.
 */

import { partitionOfGroup } from "../../../core/group/offsets-topic/partition-of.ts";
import {
  hasDefaultRetention,
  TOMBSTONE_RETENTION,
} from "../../../core/metadata/default-retention.ts";
import { configuredGroups, GroupConfigs } from "../../../core/metadata/group-configs.ts";
import { type MetadataImage, topicByName } from "../../../core/metadata/image.ts";
import { mayHold } from "../../../core/metadata/image-configs.ts";
import { mirrorOf } from "../../../core/metadata/mirrors.ts";
import { type BrokerId, NONE, type Offset, type PartitionIndex } from "../../../core/model/ids.ts";
import { internalTopic, OFFSETS_TOPIC } from "../../../core/model/internal-topics.ts";
import type { RetentionHold } from "../../../core/model/retention-hold.ts";
import { UNREAD_HOLD_MS } from "../../../core/model/retention-hold.ts";
import {
  awaitsQueues,
  describeHolds,
  type Hold,
  type HoldMoment,
  JobHolds,
  needs,
} from "../../../core/queue/holds.ts";
import { letterTopicsOf } from "../../../core/queue/letter-topics.ts";
import type { TopicStarts } from "../../../core/queue/messages.ts";
import { redriveGroupOf } from "../../../core/queue/redrive-offsets.ts";
import type { Timer } from "../../../ports/clock.ts";
import type { Ports } from "../../../ports/ports.ts";
import type { Lifecycle } from "../../lifecycle/lifecycle.ts";
import type { ReplicaName } from "../../storage/log-api.ts";
import { HeldTopics } from "./held-topics.ts";
import { LetterLogs } from "./letter-logs.ts";
import type { QueueLinks } from "./queue-links.ts";
import { UnreadHolds } from "./unread-holds.ts";

const SHORTEST_POLL_MS = 200;
const LONGEST_POLL_MS = 5_000;
/** Stands for the queues of the coordinators that have not listed theirs. */
const UNLISTED = "";
const OTHER_LETTERS: Hold = { groupId: "", holdMs: 0, isUnlimited: true, offsets: undefined };

export class RetentionHolds {
  readonly held: HeldTopics;
  readonly #ports: Ports;
  readonly #lifecycle: Lifecycle;
  readonly #links: QueueLinks;
  readonly #settings: GroupConfigs;
  readonly #letterLogs: LetterLogs;
  #letterTopicIds: ReadonlySet<string> = new Set();
  readonly #unread: UnreadHolds;
  readonly #holds = new JobHolds();
  /** By partition of `__consumer_offsets`, the queues that its coordinator last listed. */
  readonly #listed = new Map<PartitionIndex, readonly string[]>();
  /** By queue, the last known offsets of its redrives. */
  #marks = new Map<string, readonly TopicStarts[]>();
  #queueIds: readonly string[] = [];
  #letterQueueIds: readonly string[] = [];
  #image: MetadataImage | undefined;
  #timer: Timer | undefined;
  #isClosed = false;

  constructor(ports: Ports, lifecycle: Lifecycle, links: QueueLinks) {
    this.#ports = ports;
    this.#lifecycle = lifecycle;
    this.#links = links;
    this.#settings = new GroupConfigs(lifecycle.config);
    this.#unread = new UnreadHolds(ports.clock, links, lifecycle.config.retentionCheckIntervalMs);
    this.#letterLogs = new LetterLogs(ports, lifecycle.replicas);
    this.held = new HeldTopics(ports, lifecycle, links, (replica) => [
      ...this.#holdsOn(replica).filter(({ isUnlimited }) => isUnlimited),
      ...(this.#hasOtherLetters(replica, 0) === true ? [OTHER_LETTERS] : []),
    ]);
  }

  /** A bounded hold ends when the disk runs low. An unlimited one does not: see `HeldTopics`. */
  holdMs(replica: ReplicaName, endOffset: Offset, { against, isDiskFull }: HoldMoment): number {
    const { image } = this.#lifecycle.loader;
    if (internalTopic(replica.topic) !== undefined) return 0;
    // Tombstones are small, and a reader cannot tell that it has missed one.
    if (against === "tombstone-expiry")
      return this.#isUnread(replica, endOffset, TOMBSTONE_RETENTION) ? UNREAD_HOLD_MS : 0;
    const awaitsCopy = awaitsQueues(mirrorOf(image, replica.topicId));
    let longestMs = awaitsCopy ? Infinity : 0;
    for (const hold of this.#holdsOn(replica)) {
      if (!needs(hold, replica.partition, endOffset)) continue;
      if (hold.isUnlimited && against !== "compaction") return Infinity;
      longestMs = Math.max(longestMs, hold.holdMs);
    }
    if (against !== "compaction") {
      // Both are asked before either decides, so that the next check has both answers.
      const isUnread =
        !awaitsCopy && this.held.hasSpare(replica) && this.#isUnread(replica, endOffset);
      if (this.#hasOtherLetters(replica, endOffset) !== false) return Infinity;
      if (isUnread) longestMs = Math.max(longestMs, UNREAD_HOLD_MS);
    }
    return longestMs > 0 && (isDiskFull || this.held.isLow(replica)) ? 0 : longestMs;
  }

  /** The holds as this broker applies them. Unknown and internal topics have none. */
  async describe(names: readonly string[]): Promise<readonly RetentionHold[]> {
    await this.#askForQueues();
    await this.#askForStarts(this.#holds.unansweredIds);
    const { image } = this.#lifecycle.loader;
    return [...new Set(names)].flatMap((name) => {
      const topic = topicByName(image, name);
      if (topic === undefined) return [];
      return describeHolds(topic, this.#holdsOn({ topic: name, topicId: topic.id }));
    });
  }

  /** Only new settings and topics change which queues and dead-letter topics the metadata names. */
  onMetadata(): void {
    const { image } = this.#lifecycle.loader;
    const before = this.#image;
    if (image.metadataVersion === 0) return;
    if (image.configs === before?.configs && image.topicIds === before.topicIds) return;
    this.#image = image;
    this.#configure();
    if (before === undefined) this.#schedule();
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  /** Whether the log has dead letters that no queue's marks account for. Undefined until it is read up to `endOffset`. */
  #hasOtherLetters(replica: ReplicaName, endOffset: Offset): boolean | undefined {
    const { config, loader } = this.#lifecycle;
    const { image } = loader;
    const applies =
      this.#image !== undefined &&
      internalTopic(replica.topic) === undefined &&
      hasDefaultRetention(image, replica.topic, config);
    const isOfQueue = this.#letterTopicIds.has(replica.topicId);
    return applies && this.#letterLogs.hasLetter(replica, endOffset, isOfQueue);
  }

  #isUnread(replica: ReplicaName, endOffset: Offset, key?: string): boolean {
    const { config, loader } = this.#lifecycle;
    const { image } = loader;
    const coordinatorsCount = topicByName(image, OFFSETS_TOPIC)?.partitions.length ?? 0;
    return (
      this.#image !== undefined &&
      hasDefaultRetention(image, replica.topic, config, key) &&
      this.#unread.needs(replica, endOffset, coordinatorsCount)
    );
  }

  /** A hold is unlimited only if the topic has the default retention. */
  #holdsOn({ topic, topicId }: Omit<ReplicaName, "partition">): readonly Hold[] {
    const { config, loader } = this.#lifecycle;
    const { image } = loader;
    const holds = this.#holds
      .on(topicId, this.#ports.clock.monotonicMs())
      .filter(({ groupId }) => mayHold(image, topic, groupId));
    if (holds.length === 0 || internalTopic(topic)) return [];
    if (hasDefaultRetention(image, topic, config)) return holds;
    return holds.map((hold) => ({ ...hold, isUnlimited: false }));
  }

  #configure(): void {
    const { image } = this.#lifecycle.loader;
    // The coordinators of the previous release list no queues, but those with a hold have settings.
    const ids = new Set([...configuredGroups(image), ...[...this.#listed.values()].flat()]);
    const isListed = this.#coordinators().every((_, partition) => this.#listed.has(partition));
    const limits = [...ids, ...(isListed ? [] : [UNLISTED])].map(
      (id) => [id, this.#settings.of(image, id).share.retentionHoldMs] as const,
    );
    this.#queueIds = limits.map(([id]) => id).filter((id) => id !== UNLISTED);
    this.#holds.configure(limits, this.#ports.clock.monotonicMs());
    const letters = letterTopicsOf(image, ids).map(({ groupId, topicId }) => {
      const marks = this.#marks.get(groupId)?.find((one) => one.topicId === topicId);
      return { groupId, topicId, offsets: marks?.offsets ?? {} };
    });
    this.#letterQueueIds = [...new Set(letters.map(({ groupId }) => groupId))];
    this.#letterTopicIds = new Set(letters.map(({ topicId }) => topicId));
    this.#holds.holdLetters(letters);
  }

  #schedule(): void {
    if (this.#isClosed) return;
    const { config, configs } = this.#lifecycle;
    const { backoffMs } = configs.logCleaner();
    const pollMs = Math.min(LONGEST_POLL_MS, config.retentionCheckIntervalMs, backoffMs);
    this.#timer = this.#ports.timers.after(Math.max(SHORTEST_POLL_MS, pollMs), () => {
      this.#poll().then(
        () => this.#schedule(),
        (error: unknown) => this.#ports.fatal("the queues' retention holds failed", error),
      );
    });
  }

  async #poll(): Promise<void> {
    await Promise.all([this.#askForMarks(), this.#askForQueues()]);
    await this.#askForStarts(this.#queueIds);
    if (!this.#isClosed) await this.#letterLogs.read();
    if (!this.#isClosed) await this.held.check();
    if (!this.#isClosed) await this.#unread.ask(this.#coordinators());
  }

  async #askForQueues(): Promise<void> {
    if (this.#image === undefined) return;
    const leaders = this.#coordinators();
    const answers = await this.#links.ask("queues", [...leaders.keys()], (at) => leaders[at]!);
    for (const [partition, ids] of answers) if (ids !== null) this.#listed.set(partition, ids);
    this.#configure();
  }

  async #askForStarts(groupIds: readonly string[]): Promise<void> {
    const leaders = this.#coordinators();
    const named = groupIds.filter((id) => id !== UNLISTED);
    const answers = await this.#links.ask("starts", named, (id) => leaderOf(id, leaders));
    for (const [groupId, starts] of answers) {
      if (starts !== null || leaders.length === 0) this.#holds.answered(groupId, starts ?? []);
    }
  }

  async #askForMarks(): Promise<void> {
    const leaders = this.#coordinators();
    const answers = await this.#links.ask("marks", this.#letterQueueIds, (id) =>
      leaderOf(redriveGroupOf(id), leaders),
    );
    this.#marks = new Map(
      [...answers].map(([id, marks]) => [id, marks ?? this.#marks.get(id) ?? []]),
    );
  }

  /** The leader of each partition of `__consumer_offsets`. */
  #coordinators(): readonly BrokerId[] {
    const topic = topicByName(this.#lifecycle.loader.image, OFFSETS_TOPIC);
    return topic?.partitions.map(({ leader }) => leader) ?? [];
  }
}

function leaderOf(groupId: string, leaders: readonly BrokerId[]): BrokerId {
  return leaders[partitionOfGroup(groupId, leaders.length)] ?? NONE;
}
