/**
 * Group metrics: members, state, committed offsets and lag. Only a group's coordinator exports
 * them, so sums over all brokers are correct. Log end offsets are fetched from the leaders during a
 * scrape. The work yields to the event loop regularly. Dormant offsets have one series for each
 * group that ran for long, so that throwaway groups neither fill the scrape nor keep an alert firing.
 */

import { retentionHoldOf } from "../../../core/config/group-config.ts";
import { effectiveTopicConfig } from "../../../core/config/values.ts";
import type { AnyGroupState } from "../../../core/group/calls.ts";
import type { MeasuredOffset } from "../../../core/group/classic/describe.ts";
import { type Dormancy, SHORT_LIVED_MS } from "../../../core/group/offsets/dormancy.ts";
import { lagRecords, lagSeconds } from "../../../core/group/offsets/lag.ts";
import type { GroupShard } from "../../../core/group/shard.ts";
import { hasDefaultRetention } from "../../../core/metadata/default-retention.ts";
import { groupSources } from "../../../core/metadata/group-configs.ts";
import { type MetadataImage, topicByName } from "../../../core/metadata/image.ts";
import { mayHold, topicSources } from "../../../core/metadata/image-configs.ts";
import { type Offset, partitionKey, type TopicId } from "../../../core/model/ids.ts";
import { LIMITS } from "../../../core/model/limits.ts";
import type { SetGauge } from "../../../ports/meter.ts";
import type { Ports } from "../../../ports/ports.ts";
import type { LogEnds, WantedPartition } from "./log-ends.ts";

export interface GroupMetricsOptions {
  readonly image: () => MetadataImage;
  /** The broker's static settings, which may hold the default retention. */
  readonly properties?: ReadonlyMap<string, string>;
  /** Groups of the partitions that this broker coordinates now. */
  readonly shards: () => Iterable<MeasuredShard>;
  readonly ends: Pick<
    LogEnds,
    "refresh" | "logStartOffset" | "highWatermark" | "timestamp" | "skippedCount"
  >;
}

type MeasuredShard = Pick<
  GroupShard,
  "groupsCount" | "groupIds" | "measure" | "typeOf" | "dormancyOf" | "topicsOf"
>;

interface MeasuredPartition extends MeasuredOffset {
  readonly topicId: TopicId;
}

interface Measured {
  readonly groupId: string;
  readonly state: AnyGroupState;
  readonly generation: number;
  readonly membersCount: number;
  readonly partitions: readonly MeasuredPartition[];
  /** The partitions that members subscribe to and have no offset in, with the offset 0. */
  readonly uncommitted: readonly MeasuredPartition[];
}

/** A group with dormant offsets, whose unread records are held only for a while. */
interface Expiring {
  readonly groupId: string;
  readonly ranMs: number;
  readonly partitions: readonly MeasuredPartition[];
}

const SLICE_MS = 2;
/** Members, state, generation, largest lag in records and in seconds. */
const GROUP_SERIES_COUNT = 5;
/** Sums of offsets and lag. */
const TOPIC_SERIES_COUNT = 2;
/** Offset, lag in records and in seconds. */
const PARTITION_SERIES_COUNT = 3;

export class GroupMetrics {
  readonly #ports: Ports;
  readonly #options: GroupMetricsOptions;
  #sliceMs = 0;
  #droppedCount = 0;
  #warnedOfDropped = false;

  constructor(ports: Ports, options: GroupMetricsOptions) {
    this.#ports = ports;
    this.#options = options;
  }

  register(): void {
    this.#ports.meter.onCollect((set) => this.#collect(set));
  }

  /** Without groups nothing has to be waited for. */
  #collect(set: SetGauge): void | Promise<void> {
    const shards = [...this.#options.shards()].filter(({ groupsCount }) => groupsCount > 0);
    const counts = { classic: 0, consumer: 0, share: 0 };
    for (const shard of shards) {
      for (const groupId of shard.groupIds()) counts[shard.typeOf(groupId) ?? "classic"]++;
    }
    for (const [protocol, count] of Object.entries(counts)) {
      set("kafka_server_group_coordinator_metrics_group_count", { protocol }, count);
    }
    if (shards.length > 0) return this.#collectGroups(set, shards);
  }

  async #collectGroups(set: SetGauge, shards: readonly MeasuredShard[]): Promise<void> {
    this.#sliceMs = this.#ports.clock.monotonicMs();
    const { expiring, groups } = await this.#measure(set, shards);
    await this.#options.ends.refresh(
      wantedOf([
        ...groups,
        ...expiring,
        ...groups.map(({ uncommitted }) => ({ partitions: uncommitted })),
      ]),
    );
    this.#sliceMs = this.#ports.clock.monotonicMs();
    for (const group of groups) {
      this.#show(set, group);
      await this.#slice();
    }
    for (const group of expiring) {
      this.#showExpiring(set, group);
      await this.#slice();
    }
    if (this.#droppedCount === 0) return;
    set("ottla_consumergroup_series_dropped", {}, this.#droppedCount);
    if (this.#warnedOfDropped) return;
    this.#warnedOfDropped = true;
    this.#ports.logger.warn("metrics show only a part of the groups: there are too many series", {
      dropped: this.#droppedCount,
      limit: LIMITS.groupSeriesCount,
    });
  }

  /** Measures groups and their partitions until the series limit is reached. */
  async #measure(
    set: SetGauge,
    shards: readonly MeasuredShard[],
  ): Promise<{ readonly groups: readonly Measured[]; readonly expiring: readonly Expiring[] }> {
    const { topicIds } = this.#options.image();
    const states = new Map<AnyGroupState, number>();
    const groups: Measured[] = [];
    const expiring: Expiring[] = [];
    const wallMs = this.#ports.clock.wallMs();
    let seriesCount = 0;
    this.#droppedCount = 0;
    const take = (groupId: string, count: number): boolean => {
      // Each series repeats the group id, so a very long id counts as several series.
      const cost = count * Math.max(1, Math.ceil(groupId.length / LIMITS.groupIdCharacters));
      const fits = seriesCount + cost <= LIMITS.groupSeriesCount;
      if (fits) seriesCount += cost;
      else this.#droppedCount += count;
      return fits;
    };
    for (const shard of shards) {
      for (const groupId of shard.groupIds()) {
        const measured = shard.measure(groupId);
        if (measured === undefined) continue;
        const { state } = measured;
        states.set(state, (states.get(state) ?? 0) + 1);
        const dormancy = shard.dormancyOf(groupId, wallMs);
        if (dormancy !== undefined && dormancy.ranMs >= SHORT_LIVED_MS) {
          expiring.push(expiringOf(groupId, dormancy, topicIds));
        }
        if (dormancy?.isWhole) {
          await this.#slice();
          continue;
        }
        const dormant = dormancy && new Set(dormancy.offsets.map(nameOf));
        const shown = take(groupId, GROUP_SERIES_COUNT);
        const topics = new Set<string>();
        const partitions: MeasuredPartition[] = [];
        for (const one of measured.offsets()) {
          const topicId = topicIds.get(one.topic);
          if (topicId === undefined || dormant?.has(nameOf(one))) continue;
          const isNew = !topics.has(one.topic);
          // A share group also has the ratio of its topic's retention.
          const topicCount = TOPIC_SERIES_COUNT + (one.finishedCount === undefined ? 0 : 1);
          if (!take(groupId, PARTITION_SERIES_COUNT + (isNew ? topicCount : 0))) continue;
          topics.add(one.topic);
          partitions.push({ ...one, topicId });
        }
        const subscribed = shown && measured.membersCount > 0 ? shard.topicsOf(groupId) : [];
        // They have no series of their own, but the limit also bounds the work of a scrape.
        const uncommitted = this.#uncommitted(subscribed, measured.offsets).filter(() =>
          take(groupId, 1),
        );
        if (shown) groups.push({ groupId, ...measured, partitions, uncommitted });
        await this.#slice();
      }
    }
    for (const [state, count] of states) {
      set("kafka_server_group_coordinator_metrics_consumer_group_count", { state }, count);
    }
    // Groups in use come first, and then the abandoned ones that ran longest.
    expiring.sort((a, b) => b.ranMs - a.ranMs);
    return { groups, expiring: expiring.filter(({ groupId }) => take(groupId, 1)) };
  }

  #uncommitted(
    subscribed: readonly string[],
    offsets: () => Iterable<MeasuredOffset>,
  ): MeasuredPartition[] {
    if (subscribed.length === 0) return [];
    const committed = new Set(Array.from(offsets(), nameOf));
    return subscribed.flatMap((topic) => {
      const { id: topicId = "", partitions = [] } = topicByName(this.#options.image(), topic) ?? {};
      return partitions
        .map((_, partition) => ({ topic, topicId, partition, offset: 0 }))
        .filter((one) => !committed.has(nameOf(one)));
    });
  }

  #showExpiring(set: SetGauge, { groupId, partitions }: Expiring): void {
    const nowMs = this.#ports.clock.wallMs();
    let lag = 0;
    for (const one of partitions) lag += this.#lagOf(one, nowMs).records ?? 0;
    if (lag > 0) set("ottla_consumergroup_expiring_lag", { consumergroup: groupId }, lag);
  }

  #show(set: SetGauge, group: Measured): void {
    const { generation, groupId, membersCount, partitions, state } = group;
    const consumergroup = groupId;
    set("kafka_consumergroup_members", { consumergroup }, membersCount);
    set("ottla_consumergroup_state", { consumergroup, state }, 1);
    set("ottla_consumergroup_generation", { consumergroup }, generation);
    const sums = new Map<string, { offset: number; lag: number }>();
    const queueSeconds = new Map<string, number>();
    const nowMs = this.#ports.clock.wallMs();
    const unknown = new Map<string, number>();
    const noteUnknown = (topic: string) => unknown.set(topic, (unknown.get(topic) ?? 0) + 1);
    for (const one of group.uncommitted) {
      // A client with `latest` may have started after these records, so their number is not the lag.
      const start = this.#options.ends.logStartOffset(one.topicId, one.partition);
      const isEmpty = this.#options.ends.highWatermark(one.topicId, one.partition) === start;
      if (!isEmpty && this.#lagOf(one, nowMs).records !== 0) noteUnknown(one.topic);
    }
    let maxLag: number | undefined;
    let maxSeconds: number | undefined;
    for (const one of partitions) {
      const { offset, partition, topic } = one;
      const labels = { consumergroup, topic, partition };
      const sum = sums.get(topic) ?? { offset: 0, lag: 0 };
      sums.set(topic, sum);
      sum.offset += offset;
      set("kafka_consumergroup_current_offset", labels, offset);
      const { records, seconds } = this.#lagOf(one, nowMs);
      if (records !== undefined) {
        set("kafka_consumergroup_lag", labels, records);
        sum.lag += records;
        maxLag = Math.max(maxLag ?? 0, records);
      } else noteUnknown(topic);
      if (seconds !== undefined) {
        const inSeconds = { group: groupId, topic, partition };
        set("kafka_consumergroup_group_lag_seconds", inSeconds, seconds);
        maxSeconds = Math.max(maxSeconds ?? 0, seconds);
        if (one.finishedCount === undefined) continue;
        queueSeconds.set(topic, Math.max(queueSeconds.get(topic) ?? 0, seconds));
      }
    }
    for (const [topic, seconds] of queueSeconds) this.#showRetention(set, groupId, topic, seconds);
    for (const [topic, sum] of sums) {
      const labels = { consumergroup, topic };
      set("kafka_consumergroup_current_offset_sum", labels, sum.offset);
      // A sum with unknown parts is a lower bound. Alerts can use that, but 0 would mean "caught up".
      if (sum.lag > 0 || !unknown.has(topic)) set("kafka_consumergroup_lag_sum", labels, sum.lag);
    }
    for (const [topic, count] of unknown) {
      set("ottla_consumergroup_unknown_lag_partitions", { consumergroup, topic }, count);
    }
    if (maxLag === 0 && unknown.size > 0) return;
    const labels = { group: groupId };
    if (maxLag !== undefined) set("kafka_consumergroup_group_max_lag", labels, maxLag);
    if (maxSeconds !== undefined) {
      set("kafka_consumergroup_group_max_lag_seconds", labels, maxSeconds);
    }
  }

  #showRetention(set: SetGauge, consumergroup: string, topic: string, ageSeconds: number): void {
    const { image, properties = new Map<string, string>() } = this.#options;
    const { cleanupPolicy, retentionMs } = effectiveTopicConfig(
      topicSources(image(), topic, properties),
    );
    if (retentionMs <= 0 || !cleanupPolicy.includes("delete")) return;
    const holds = mayHold(image(), topic, consumergroup);
    const sources = groupSources(image(), consumergroup, { properties });
    if (holds && hasDefaultRetention(image(), topic, { properties })) return;
    const holdMs = holds ? retentionHoldOf(sources) : 0;
    const ratio = (ageSeconds * 1000) / (retentionMs + holdMs);
    set("ottla_consumergroup_retention_used_ratio", { consumergroup, topic }, ratio);
  }

  /** A value is undefined until the leader has reported what it needs. */
  #lagOf(
    { finishedCount = 0, offset, partition, topicId }: MeasuredPartition,
    nowMs: number,
  ): { readonly records: number | undefined; readonly seconds: number | undefined } {
    const { ends } = this.#options;
    const end = ends.highWatermark(topicId, partition);
    if (end === undefined) return { records: undefined, seconds: undefined };
    // A share group may have finished the markers that follow its start offset.
    const skippedCount = Math.max(finishedCount, ends.skippedCount(topicId, partition, offset));
    const records = lagRecords(offset + skippedCount, end);
    if (records === 0) return { records, seconds: 0 };
    return { records, seconds: lagSeconds(ends.timestamp(topicId, partition, offset), nowMs) };
  }

  async #slice(): Promise<void> {
    const { clock, timers } = this.#ports;
    if (clock.monotonicMs() - this.#sliceMs < SLICE_MS) return;
    await timers.yield();
    this.#sliceMs = clock.monotonicMs();
  }
}

function nameOf({ partition, topic }: MeasuredOffset): string {
  return `${topic}/${partition}`;
}

function expiringOf(
  groupId: string,
  { offsets, ranMs }: Dormancy,
  topicIds: MetadataImage["topicIds"],
): Expiring {
  const partitions = offsets.flatMap((one) => {
    const topicId = topicIds.get(one.topic);
    return topicId === undefined || one.offset < 0 ? [] : { topicId, ...one };
  });
  return { groupId, ranMs, partitions };
}

function wantedOf(groups: readonly Pick<Measured, "partitions">[]): readonly WantedPartition[] {
  const wanted = new Map<string, WantedPartition & { readonly offsets: Set<Offset> }>();
  for (const { partitions } of groups) {
    for (const { offset, partition, topicId } of partitions) {
      const key = partitionKey(topicId, partition);
      const one = wanted.get(key) ?? { topicId, partition, offsets: new Set<Offset>() };
      one.offsets.add(offset);
      wanted.set(key, one);
    }
  }
  return [...wanted.values()];
}
