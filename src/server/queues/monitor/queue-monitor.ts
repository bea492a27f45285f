/**
 * Inspects the queues that this broker coordinates, with or without workers. An inspection also makes
 * each leader count lost jobs and resume its dead letters. It reads the coordinator's memory, so it
 * works while `__consumer_offsets` takes no writes.
 */

import { authorizerSettingsOf } from "../../../core/config/security/access-config.ts";
import {
  type HeldTopic,
  type UnreadStarts,
  unreadStarts,
} from "../../../core/group/offsets/unread.ts";
import type { DescribedShareOffsets } from "../../../core/group/share/calls.ts";
import type { ShareGroup } from "../../../core/group/share/group.ts";
import { ShareGroups } from "../../../core/group/share/share-groups.ts";
import { hasDefaultRetention } from "../../../core/metadata/default-retention.ts";
import { GroupConfigs } from "../../../core/metadata/group-configs.ts";
import { topicByName } from "../../../core/metadata/image.ts";
import { mayHold } from "../../../core/metadata/image-configs.ts";
import { lettersAwaitUpgrade } from "../../../core/metadata/letter-origins.ts";
import { isReadOnly } from "../../../core/metadata/mirrors.ts";
import { isDefaultLetterTopic } from "../../../core/model/dead-letters.ts";
import { NONE, type PartitionIndex } from "../../../core/model/ids.ts";
import { type QueueProblem, withoutLastError } from "../../../core/model/queue-problems.ts";
import { diagnose } from "../../../core/queue/diagnose.ts";
import { liveWorkersCount } from "../../../core/queue/live-workers.ts";
import type { TopicStarts } from "../../../core/queue/messages.ts";
import {
  describedOffsets,
  extraHoldMs,
  partitionsOf,
  startsOf,
  subscriptionOf,
} from "../../../core/queue/queue-partitions.ts";
import { marksIn, redriveGroupOf } from "../../../core/queue/redrive-offsets.ts";
import type { Timer } from "../../../ports/clock.ts";
import type { SetGauge } from "../../../ports/meter.ts";
import type { Ports } from "../../../ports/ports.ts";
import type { GroupCoordinator } from "../../coordinator/groups/group-coordinator.ts";
import type { Lifecycle } from "../../lifecycle/lifecycle.ts";
import type { DeadLetterTopics } from "./dead-letter-topics.ts";
import type { OldStarts } from "./old-starts.ts";
import type { QueueLinks } from "./queue-links.ts";

export interface QueueMonitorOptions {
  readonly lifecycle: Pick<Lifecycle, "config" | "configs" | "loader">;
  readonly groups: Pick<GroupCoordinator, "shards" | "shardFor" | "shardAt" | "now">;
  readonly links: QueueLinks;
  readonly deadLetterTopics: DeadLetterTopics;
  readonly oldStarts: Pick<OldStarts, "wake">;
}

interface Health {
  readonly problems: readonly QueueProblem[];
  readonly lostCount: number;
}

const INSPECT_MS = 5_000;

export class QueueMonitor {
  readonly #ports: Ports;
  readonly #options: QueueMonitorOptions;
  readonly #settings: GroupConfigs;
  readonly #health = new WeakMap<ShareGroup, Health>();
  readonly #rateLimitedUntilMs = new WeakMap<ShareGroup, number>();
  readonly #enforcesAcls: boolean;
  #timer: Timer | undefined;
  #isClosed = false;

  constructor(ports: Ports, options: QueueMonitorOptions) {
    this.#ports = ports;
    this.#options = options;
    this.#settings = new GroupConfigs(options.lifecycle.config);
    this.#enforcesAcls = authorizerSettingsOf(options.lifecycle.config)?.mode === "enforce";
    ports.meter.onCollect((set) => this.#collect(set));
  }

  /** Called when this broker coordinates a queue. */
  start(): void {
    if (this.#isClosed) return;
    this.#options.oldStarts.wake();
    this.#timer ??= this.#ports.timers.every(INSPECT_MS, () => {
      this.#inspectAll().catch((error: unknown) =>
        this.#ports.fatal("a queue's check failed", error),
      );
    });
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  noteRateLimit(groupId: string, forMs: number): void {
    const group = this.#find(groupId)?.group;
    if (group) this.#rateLimitedUntilMs.set(group, this.#nowMs() + forMs);
  }

  /**
   * As of the last inspection, which may have come before the first worker joined, or before a promotion.
   * Workers report their own failures.
   */
  problemsForWorkers(groupId: string): readonly QueueProblem[] {
    const group = this.#find(groupId)?.group;
    const problems = (group && this.#health.get(group)?.problems) ?? [];
    const { image } = this.#options.lifecycle.loader;
    return problems.filter(({ reason, topic }) =>
      reason === "topic-read-only"
        ? isReadOnly(image, image.topicIds.get(topic) ?? "")
        : reason !== "no-workers" && reason !== "jobs-failing",
    );
  }

  /** Null unless this broker coordinates the group. */
  startsOf(groupId: string): readonly TopicStarts[] | null {
    const found = this.#find(groupId);
    if (found === undefined) return null;
    const { image } = this.#options.lifecycle.loader;
    return found.group ? startsOf(found.group, image, this.#settings.of(image, groupId).share) : [];
  }

  /** The offsets of the queue's redrives. Null unless this broker coordinates their group. */
  marksOf(queueId: string): readonly TopicStarts[] | null {
    const groupId = redriveGroupOf(queueId);
    const shard = this.#options.groups.shardFor(groupId);
    if ("code" in shard || shard.refusal !== undefined) return null;
    const offsets = shard.machine.measure(groupId)?.offsets() ?? [];
    return marksIn(offsets, this.#options.lifecycle.loader.image);
  }

  /** Null unless this broker has loaded that partition of `__consumer_offsets`. */
  queuesOf(partition: PartitionIndex): readonly string[] | null {
    const shard = this.#options.groups.shardAt(partition);
    return shard === undefined ? null : [...shard.kind(ShareGroups).ids()];
  }

  /** Null unless this broker has loaded that partition of `__consumer_offsets`. */
  unreadOf(partition: PartitionIndex): UnreadStarts | null {
    const { groups, lifecycle } = this.#options;
    const { image } = lifecycle.loader;
    const topicFor = (name: string, groupId: string): HeldTopic | undefined => {
      const topic = mayHold(image, name, groupId) ? topicByName(image, name) : undefined;
      return topic && { id: topic.id, partitionsCount: topic.partitions.length };
    };
    const shard = groups.shardAt(partition);
    if (shard === undefined) return null;
    const nowMs = this.#ports.clock.wallMs();
    return unreadStarts(shard.offsetOwners(), topicFor, (id) => shard.beginningOf(id), nowMs);
  }

  /** Undefined unless this broker coordinates such a queue. */
  async inspect(groupId: string): Promise<DescribedShareOffsets | undefined> {
    const { deadLetterTopics, lifecycle, links } = this.#options;
    const { image } = lifecycle.loader;
    const { group, writeRefusal } = this.#find(groupId) ?? {};
    if (group === undefined) return undefined;
    const settings = this.#settings.of(image, groupId).share;
    const dead = settings.deadLetterTopic;
    const isDefault = isDefaultLetterTopic(dead);
    const isMissing = !isDefault && !image.topicIds.has(dead);
    const configOf = (topic: string) => lifecycle.configs.topic(image, topic);
    const known = partitionsOf(group, image, (topic) => ({
      hasDefaultRetention: hasDefaultRetention(image, topic, lifecycle.config),
      ...configOf(topic),
    }));
    const reports = await links.ask(
      "inspect",
      known.filter((one) => one.isStarted && !one.isReadOnly).map(({ id }) => id),
      ({ partition, topicId }) => image.topics.get(topicId)?.partitions[partition]?.leader ?? NONE,
    );
    const partitions = known.map((one) => {
      const report = reports.get(one.id);
      const { losses } = report?.jobs ?? one.stored?.state ?? {};
      return { ...one, report, losses };
    });
    const isCompacted =
      image.topicIds.has(dead) && configOf(dead).cleanupPolicy.includes("compact");
    if (isMissing && partitions.some(({ report }) => report?.jobs?.archivingCount)) {
      deadLetterTopics.create(dead, settings.createsDeadLetterTopic);
    }
    const wallMs = this.#ports.clock.wallMs();
    const problems = diagnose({
      wallMs,
      settings: {
        ...settings,
        retentionHoldMs: settings.retentionHoldMs + extraHoldMs(group, settings),
      },
      partitions,
      isRateLimited: this.#nowMs() < (this.#rateLimitedUntilMs.get(group) ?? 0),
      writeRefusal: writeRefusal?.message,
      missingTopics: [...subscriptionOf(group)].filter((topic) => !image.topicIds.has(topic)),
      lettersAwaitUpgrade:
        (isDefault || isCompacted) && lettersAwaitUpgrade(image, this.#enforcesAcls),
      deadLetterTopic: isMissing ? "missing" : isCompacted ? "compacted" : "usable",
    });
    const lostCount = partitions.reduce((sum, { losses }) => sum + (losses?.count ?? 0), 0);
    this.#note(group, { problems: problems.map(withoutLastError), lostCount });
    const workersCount = liveWorkersCount(group.members.values(), settings, this.#nowMs());
    return {
      error: undefined,
      partitions: describedOffsets(partitions, wallMs),
      problems,
      workersCount,
      deadLetterTopic: dead,
    };
  }

  async #inspectAll(): Promise<void> {
    const { turns } = this.#ports;
    const inspections: Promise<unknown>[] = [];
    for (const { id } of this.#groups()) {
      if (turns.isSpent) await turns.next("large");
      if (!this.#isClosed) inspections.push(this.inspect(id));
    }
    await Promise.all(inspections);
  }

  #note(group: ShareGroup, health: Health): void {
    const before = new Set(this.#health.get(group)?.problems.map(({ reason }) => reason));
    this.#health.set(group, health);
    for (const { message, reason, remedy } of health.problems) {
      if (before.has(reason) || reason === "topic-read-only" || this.#isClosed) continue;
      const fields = { groupId: group.id, reason, detail: message, action: remedy };
      this.#ports.logger.warn("a queue has a problem", fields);
    }
  }

  #collect(set: SetGauge): void {
    for (const one of this.#groups()) {
      const health = this.#health.get(one);
      if (health === undefined) continue;
      const group = one.id;
      set("ottla_share_queue_lost_records", { group }, health.lostCount);
      const reasons = new Map(health.problems.map(({ reason, stuck }) => [reason, `${stuck}`]));
      if (!reasons.has("jobs-lost")) {
        set("ottla_share_queue_problem", { group, reason: "jobs-lost", stuck: "false" }, 0);
      }
      for (const [reason, stuck] of reasons) {
        set("ottla_share_queue_problem", { group, reason, stuck }, 1);
      }
    }
  }

  /** Sessions run on the coordinator's clock, which leaves out stalls of this process. */
  #nowMs(): number {
    return this.#options.groups.now().monotonicMs;
  }

  #groups(): ShareGroup[] {
    return [...this.#options.groups.shards()].flatMap((shard) => {
      const groups = shard.kind(ShareGroups);
      return [...groups.ids()].map((id) => groups.peek(id) as ShareGroup);
    });
  }

  #find(groupId: string) {
    const shard = this.#options.groups.shardFor(groupId);
    if ("code" in shard || shard.refusal !== undefined) return undefined;
    const { machine, writeRefusal } = shard;
    return { group: machine.kind(ShareGroups).peek(groupId), writeRefusal };
  }
}
