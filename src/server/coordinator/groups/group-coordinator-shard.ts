/**
 * Runs the groups of one partition of `__consumer_offsets`. It adds to the generic shard what only
 * groups need: offset expiry, cleanup after deleted topics, and rebalance notifications.
 */

import {
  type GroupCall,
  type GroupResults,
  type Now,
  REFUSED,
  type Token,
} from "../../../core/group/calls.ts";
import { DORMANT_OFFSETS_COUNT, type Dormancy } from "../../../core/group/offsets/dormancy.ts";
import type { LossOf } from "../../../core/group/offsets/losses.ts";
import type { MisplacedOffset, TopicOfOffset } from "../../../core/group/offsets/misplaced.ts";
import type { GroupShard } from "../../../core/group/shard.ts";
import { ShareGroups } from "../../../core/group/share/share-groups.ts";
import type { MetadataImage } from "../../../core/metadata/image.ts";
import { currentName } from "../../../core/metadata/migration.ts";
import { recoveriesOf } from "../../../core/metadata/recoveries.ts";
import { type Offset, partitionKey, type TopicId } from "../../../core/model/ids.ts";
import { holdsRedriveMarks } from "../../../core/queue/redrive-marks.ts";
import type { Ports } from "../../../ports/ports.ts";
import type { LeaderReplica } from "../../replication/leader-replica.ts";
import { CoordinatorShard, type LoadSummary, type ShardContext } from "../shard.ts";
import { createGroups, type GroupKindsOptions } from "./group-kinds.ts";
import type { WantedPartition } from "./log-ends.ts";
import type { LogStarts } from "./partition-starts.ts";

export interface GroupCoordinatorShardOptions extends GroupKindsOptions {
  readonly onShareGroups?: (() => void) | undefined;
  readonly onRebalancing: (groupId: string) => void;
  readonly isWatched: GroupShard["isWatched"];
  readonly newLogStarts: () => LogStarts;
}

/** A scan over all groups yields to the event loop after this long. */
const SLICE_MS = 2;
/** How often background work checks whether the partition accepts writes again. */
const WRITE_RETRY_MS = 100;
const LOGGED_GROUPS_COUNT = 20;
const LOSS_RETRY_MS = 1_000;

export class GroupCoordinatorShard extends CoordinatorShard<GroupShard> {
  readonly #ports: Ports;
  readonly #context: ShardContext;
  readonly #options: GroupCoordinatorShardOptions;
  /** The names, by id, of topics that were deleted during the load. */
  readonly #deletedTopics = new Map<TopicId, string>();
  /** By group. */
  readonly #misplaced = new Map<string, readonly MisplacedOffset[]>();
  #expiring = false;
  #working = false;
  /** Counts the calls of `onLosses`. A later one ends the earlier. */
  #lossChecksCount = 0;

  constructor(ports: Ports, context: ShardContext, options: GroupCoordinatorShardOptions) {
    const { config, isWatched } = options;
    super(ports, context, {
      createMachine: () => Object.assign(createGroups(ports, options), { isWatched }),
      appendLingerMs: config.appendLingerMs,
      compression: config.offsetsTopicCompression,
      loadBufferBytes: config.offsetsLoadBufferBytes,
    });
    this.#ports = ports;
    this.#context = context;
    this.#options = options;
  }

  call<Call extends GroupCall>(
    call: Call,
    run: (groups: GroupShard, token: Token, now: Now) => void,
  ): Promise<GroupResults[Call]> {
    return this.submit<GroupResults[Call]>(run, REFUSED[call]);
  }

  get leader(): LeaderReplica {
    return this.#context.leader;
  }

  onTopicDeleted(topic: string, topicId: TopicId): void {
    if (!this.active) {
      this.#deletedTopics.set(topicId, topic);
      return;
    }
    this.machine.onTopicDeleted(topic, topicId);
    this.afterChange();
  }

  onDisconnected(groupId: string, memberId: string): void {
    if (!this.active) return;
    this.machine.onDisconnected(groupId, memberId, this.#context.now());
    this.afterChange();
  }

  /** A shard that is loading compares its groups with the metadata afterwards. */
  onTopicsChanged(): void {
    if (!this.active) return;
    this.machine.onTopicsChanged(this.#context.now());
    this.afterChange();
  }

  /**
   * Stores the offsets that members would get after an unclean election or a recovery. Backups, mirrors
   * and the lag read the stored ones, and a partition remembers only its last loss.
   */
  onLosses(): void {
    const image = this.#options.image();
    if (!this.active || image.uncleanElectionsCount + recoveriesOf(image).length === 0) return;
    this.#moveBack(image, ++this.#lossChecksCount).catch((error: unknown) =>
      this.#ports.fatal("moving offsets back after a loss failed", error),
    );
  }

  async #moveBack({ topics }: MetadataImage, check: number): Promise<void> {
    const starts = this.#options.newLogStarts();
    const offsets = new Map<string, Offset>();
    const open = new Map<string, WantedPartition>();
    const lossOf: LossOf = (topicId, partition) => {
      const epoch = topics.get(topicId)?.partitions[partition]?.lossEpoch;
      return epoch === undefined
        ? undefined
        : { epoch, offset: offsets.get(partitionKey(topicId, partition)) };
    };
    const scan = (): void => {
      open.clear();
      this.machine.moveBack(lossOf, (topicId, partition, lossEpoch) =>
        open.set(partitionKey(topicId, partition), {
          topicId,
          partition,
          lossEpoch,
          offsets: new Set(),
        }),
      );
      this.afterChange();
    };
    scan();
    while (open.size > 0) {
      await starts.refresh([...open.values()]);
      if (!this.active || check !== this.#lossChecksCount) return;
      for (const [key, { partition, topicId }] of open) {
        const offset = starts.lossOffset(topicId, partition);
        if (offset !== undefined) offsets.set(key, offset);
      }
      if (this.writeRefusal === undefined && open.keys().some((key) => offsets.has(key))) scan();
      else await this.#ports.timers.sleep(LOSS_RETRY_MS);
    }
  }

  /** Deletes expired offsets and groups, and forgets expired producers. */
  async expireOffsets(): Promise<void> {
    if (!this.active || this.#expiring || this.writeRefusal !== undefined) return;
    this.#expiring = true;
    const { clock, timers } = this.#ports;
    try {
      const { producers } = this.leader.log;
      this.machine.expireProducers((id) => producers.get(id) !== undefined);
      const dormant = new Map<string, Dormancy>();
      let sliceMs = clock.monotonicMs();
      for (const groupId of this.machine.groupIds()) {
        if (holdsRedriveMarks(this.#options.image(), groupId)) continue;
        const now = this.#context.now();
        this.machine.expire(groupId, now);
        const dormancy = this.machine.dormancyOf(groupId, now.wallMs);
        if (dormancy !== undefined) dormant.set(groupId, dormancy);
        if (clock.monotonicMs() - sliceMs < SLICE_MS) continue;
        this.afterChange();
        await timers.yield();
        if (!this.active) return;
        sliceMs = clock.monotonicMs();
      }
      const beyond = this.machine.limitDormant(dormant, this.#context.now());
      this.afterChange();
      if (beyond.length === 0) return;
      this.#ports.logger.warn(
        "too many groups are abandoned, so the shortest-lived lost their offsets",
        {
          groups: beyond.slice(0, LOGGED_GROUPS_COUNT),
          count: beyond.length,
          limit: DORMANT_OFFSETS_COUNT,
        },
      );
    } finally {
      this.#expiring = false;
    }
  }

  /**
   * Finds offsets of topics that were deleted or renamed while the partition had no coordinator. The
   * topic id reveals a topic that has since been recreated. This broker's metadata is at least as new
   * as the record that made it leader, so it has every topic that an earlier coordinator accepted offsets
   * for, unless that topic was deleted. Later deletions arrive through `onTopicDeleted`.
   */
  protected override async afterReplay(): Promise<void> {
    const { clock, timers } = this.#ports;
    const topicOf: TopicOfOffset = (name, topicId) => {
      const { topicIds, topics } = this.#options.image();
      return topics.get(topicId ?? topicIds.get(currentName(name, topicIds)) ?? "");
    };
    let sliceMs = clock.monotonicMs();
    for (const groupId of this.machine.groupIds()) {
      const found = this.machine.misplacedOffsets(groupId, topicOf);
      if (found.length > 0) this.#misplaced.set(groupId, found);
      if (clock.monotonicMs() - sliceMs < SLICE_MS) continue;
      await timers.yield();
      sliceMs = clock.monotonicMs();
    }
  }

  protected override onLoaded({ durationMs, endOffset }: LoadSummary): void {
    for (const [groupId, found] of this.#misplaced) this.machine.placeOffsets(groupId, found);
    this.#misplaced.clear();
    for (const [id, topic] of this.#deletedTopics) this.machine.onTopicDeleted(topic, id);
    this.#deletedTopics.clear();
    this.onLosses();
    if (endOffset === 0) return;
    this.#ports.logger.info("groups were loaded", {
      partition: this.partition,
      leaderEpoch: this.#context.leader.leaderEpoch,
      groups: this.machine.groupsCount,
      offsets: endOffset,
      durationMs,
    });
  }

  protected override onChanged(): void {
    if (this.machine.kind(ShareGroups).size > 0) this.#options.onShareGroups?.();
    for (const groupId of this.machine.takeRebalancing()) this.#options.onRebalancing(groupId);
    const rebalancedCount = this.machine.takeRebalancedCount();
    if (rebalancedCount > 0) {
      const name = "kafka_server_group_coordinator_metrics_group_completed_rebalance_count";
      this.#ports.meter.count(name, {}, rebalancedCount);
    }
    if (this.#working || !this.machine.hasWork) return;
    this.#working = true;
    this.#work().catch((error: unknown) =>
      this.#ports.fatal("the background work of the group coordinator failed", error),
    );
  }

  /** Runs the state machine's background work in slices, with the event loop in between. */
  async #work(): Promise<void> {
    const { clock, timers } = this.#ports;
    while (this.active && this.machine.hasWork) {
      if (this.writeRefusal === undefined) await timers.yield();
      else await timers.sleep(WRITE_RETRY_MS);
      const sliceMs = clock.monotonicMs();
      while (this.writeRefusal === undefined && this.machine.hasWork) {
        this.machine.work(this.#context.now());
        if (clock.monotonicMs() - sliceMs >= SLICE_MS) break;
      }
      this.afterChange();
    }
    this.#working = false;
  }
}
