/**
 * Where a group with `autoOffsetReset` "latest" starts in partitions without an offset. It skips what
 * existed when the group began, and nothing else.
 */

import { isNewerThanGroup } from "../../../core/group/offsets/beginning.ts";
import { NONE, partitionKey } from "../../../core/model/ids.ts";
import { callLeaders, QUICK_ATTEMPT_MS } from "../../cluster/leader-calls.ts";
import type { FetchedOffsetMessage } from "../../cluster/messages.ts";
import { type StartOffset, timestampOf } from "../core/partition-state.ts";
import type { GroupOffsets } from "./offsets.ts";
import type { GroupParts } from "./parts.ts";

type Lookup = Exclude<StartOffset, number>;

export interface PartitionStart
  extends Pick<FetchedOffsetMessage, "topic" | "partition" | "leaderEpoch" | "topicId"> {
  readonly start: StartOffset;
  readonly isCommitted: boolean;
}

type Wanted = Pick<PartitionStart, "topic" | "partition" | "start">;

/** A partition without a leader delays the others for this long. It then finds its start alone. */
const LOOKUP_MS = 5_000;

interface Found {
  readonly offset: number;
  readonly topicId: string;
}

export class LatestStarts {
  readonly #parts: GroupParts;
  readonly #offsets: GroupOffsets;
  /** The earliest beginning that this member has known. It outlasts a wipe of the cluster. */
  #beganMs = 0;
  #lastCreatedMs = Number.POSITIVE_INFINITY;
  /** By topic id and partition, the ends just before this member joined. Empty unless the group began then. */
  #ends = new Map<string, number>();

  constructor(parts: GroupParts, offsets: GroupOffsets) {
    this.#parts = parts;
    this.#offsets = offsets;
  }

  /**
   * The consumer is about to join from outside the group. Its first assignment can take seconds, so the
   * ends are noted now. Never rejects: a partition without a noted end goes by timestamps.
   */
  async begin(subscription: readonly string[] | RegExp | string): Promise<void> {
    this.#beganMs = Math.floor(this.#parts.cluster.environment.clock.wallMs());
    this.#lastCreatedMs = Number.POSITIVE_INFINITY;
    const ends = new Map<string, number>();
    this.#ends = ends;
    const partitions = await this.#partitionsOf(subscription).catch(() => []);
    for (const [{ partition }, { offset, topicId }] of await this.#lookUpAll(partitions))
      ends.set(partitionKey(topicId, partition), offset);
  }

  /** Commits the starts that it finds, so that the partitions' next owners begin there too. */
  async find(
    fetched: readonly FetchedOffsetMessage[],
    isCurrent: () => boolean,
  ): Promise<readonly PartitionStart[]> {
    this.#note(fetched[0]);
    const starts = fetched.map((one) => startOf(one, this.#resetOf(one)));
    const found = await this.#lookUpAll(starts.filter(({ isCommitted }) => !isCommitted));
    if (found.size === 0 || !isCurrent()) return starts;
    const offsets = [...found].map(([{ partition, topic }, { offset, topicId }]) => {
      return { topic, topicId, partition, offset, leaderEpoch: NONE, metadata: "" };
    });
    // The commit has retried already. Without it, the next owner goes by the group's beginning.
    const isCommitted = await this.#offsets.commit(offsets).then(
      () => true,
      () => false,
    );
    return starts.map((one) => {
      const at = found.get(one);
      return at === undefined
        ? one
        : { ...one, start: at.offset, topicId: at.topicId, isCommitted };
    });
  }

  async #partitionsOf(subscription: readonly string[] | RegExp | string): Promise<Wanted[]> {
    const { closing: signal, cluster } = this.#parts;
    const isList = Array.isArray(subscription);
    if (isList && subscription.length === 0) return [];
    const pattern = typeof subscription === "string" ? `^(?:${subscription})$` : subscription;
    const options = { allowAutoTopicCreation: false, signal, timeoutMs: LOOKUP_MS };
    const all = { topics: [], noTopics: false, allowAutoTopicCreation: false };
    const response = await (isList
      ? cluster.refresh(subscription, options)
      : cluster.find("Metadata", all, { hedge: true, ...options }));
    cluster.remember(response);
    return response.topics
      .filter(({ name }) => isList || name.search(pattern as RegExp | string) >= 0)
      .flatMap(({ name: topic, partitions }) =>
        partitions.map(({ partition }) => ({ topic, partition, start: "end" as const })),
      );
  }

  /** Brokers that store no beginnings report 0, which leaves the time of the subscription. */
  #note(fetched: FetchedOffsetMessage | undefined): void {
    if (fetched === undefined) return;
    this.#lastCreatedMs = Math.min(this.#lastCreatedMs, fetched.lastCreatedMs ?? 0);
    const beganMs = fetched.groupBeganMs || this.#beganMs;
    if (beganMs >= this.#beganMs) return;
    this.#beganMs = beganMs;
    this.#ends = new Map();
  }

  /** Without a noted end, only timestamps tell which records an older partition had when the group began. */
  #resetOf({ createdMs, partition, topic }: FetchedOffsetMessage): StartOffset {
    const beginning = { beganMs: this.#beganMs, lastCreatedMs: this.#lastCreatedMs };
    if (isNewerThanGroup(createdMs ?? 0, beginning)) return 0;
    const topicId = this.#parts.cluster.cache.topic(topic)?.id ?? "";
    return this.#ends.get(partitionKey(topicId, partition)) ?? { timestampMs: this.#beganMs };
  }

  /** Leaves out the partitions of a leader that does not answer. */
  async #lookUpAll<One extends Wanted>(wanted: readonly One[]): Promise<Map<One, Found>> {
    const { cache } = this.#parts.cluster;
    const byLeader = Map.groupBy(wanted, (one) => cache.leader(one.topic, one.partition)?.leader);
    const lookups = [...byLeader.values()].map((some) => this.#lookUp(some).catch(() => []));
    return new Map((await Promise.all(lookups)).flat());
  }

  async #lookUp<One extends Wanted>(wanted: readonly One[]): Promise<(readonly [One, Found])[]> {
    const { cache } = this.#parts.cluster;
    // Read first: if the topic is re-created meanwhile, the old id makes the commit fail.
    const topicIds = wanted.map(({ topic }) => cache.topic(topic)?.id ?? "");
    const unknown = wanted.filter(({ start }) => typeof start !== "number");
    // The end comes first, or a record that arrives between the two lookups would be skipped.
    const ends = await this.#listOffsets(unknown, () => "end");
    const timed = wanted.filter(({ start }) => typeof start === "object");
    const firsts = await this.#listOffsets(timed, (start) => start);
    return wanted.map((one, index) => {
      const first = typeof one.start === "number" ? one.start : (firsts.get(one) ?? NONE);
      const offset = first >= 0 ? first : (ends.get(one) as number);
      return [one, { offset, topicId: topicIds[index] as string }];
    });
  }

  async #listOffsets(
    starts: readonly Wanted[],
    lookupOf: (start: Lookup) => Lookup,
  ): Promise<ReadonlyMap<Wanted, number>> {
    const { closing: signal, cluster, options } = this.#parts;
    const { readCommitted = true } = options;
    const items = starts.map(({ partition, start, topic }) => {
      return { topic, partition, timestamp: timestampOf(lookupOf(start as Lookup)) };
    });
    const results = await callLeaders(
      cluster,
      {
        items,
        attemptMs: QUICK_ATTEMPT_MS,
        send: async (connection, partitions, call) =>
          (await connection.call("ListOffsets", { partitions, readCommitted }, call)).partitions,
      },
      { timeoutMs: LOOKUP_MS, signal },
    );
    return new Map(results.map(({ offset }, index) => [starts[index] as Wanted, offset]));
  }
}

/** The committed offset, or `reset` if there is none. */
export function startOf(fetched: FetchedOffsetMessage, reset: StartOffset): PartitionStart {
  const { leaderEpoch, offset, partition, topic, topicId } = fetched;
  return offset >= 0
    ? { topic, partition, start: offset, isCommitted: true, leaderEpoch, topicId }
    : { topic, partition, start: reset, isCommitted: false, leaderEpoch: NONE, topicId: "" };
}

/**
 * The start with `earliest`. Every record of a partition that is newer than the group was meant for it, so
 * it asks for offset 0, and learns of a gap if retention came first.
 */
export function earliestOf(fetched: FetchedOffsetMessage): PartitionStart {
  const beginning = {
    beganMs: fetched.groupBeganMs ?? 0,
    lastCreatedMs: fetched.lastCreatedMs ?? 0,
  };
  return startOf(fetched, isNewerThanGroup(fetched.createdMs ?? 0, beginning) ? 0 : "beginning");
}
