/**
 * Fetch sessions (KIP-227). The broker remembers a consumer's partitions, so that requests and
 * responses carry only those that changed.
 */

import { ZERO_UUID } from "../../core/kafka-wire/reader.ts";
import { LIMITS } from "../../core/model/limits.ts";
import type { Clock } from "../../ports/clock.ts";
import type { Random } from "../../ports/random.ts";
import { ANONYMOUS } from "../../server/operations/caller.ts";

/** What a client asks of one partition. */
export interface FetchTarget {
  /** "" where the client names topics by id. */
  readonly topic: string;
  /** Zero where it names them by name. */
  readonly topicId: string;
  readonly partition: number;
  readonly currentLeaderEpoch: number;
  readonly fetchOffset: number;
  readonly lastFetchedEpoch: number;
  readonly partitionMaxBytes: number;
}

export interface SessionPartition {
  target: FetchTarget;
  /** The value in the last response; -1 before the first. */
  highWatermark: number;
  logStartOffset: number;
}

export interface FetchSession {
  readonly id: number;
  readonly principal: string;
  /** The epoch that the next request must carry. */
  epoch: number;
  /** Whether topics are named by id. */
  readonly byId: boolean;
  /** In the order in which they are served. */
  readonly partitions: Map<string, SessionPartition>;
  usedMs: number;
}

/** As in Kafka, a session that was used within this time is never evicted. */
const EVICTABLE_MS = 120_000;
const EPOCH_END = 0x7fff_ffff;

export class FetchSessions {
  readonly #ports: { readonly clock: Clock; readonly random: Random };
  readonly #slotsCount: number;
  readonly #partitionsMaxCount: number;
  /** Least recently used first. */
  readonly #sessions = new Map<number, FetchSession>();
  /**
   * The total over all sessions. It has its own limit, because one session can be as large as a
   * request.
   */
  #partitionsCount = 0;

  /** `slotsCount`: `max.incremental.fetch.session.cache.slots` */
  constructor(
    ports: { readonly clock: Clock; readonly random: Random },
    slotsCount: number,
    partitionsMaxCount: number = LIMITS.fetchSessionsPartitionsCount,
  ) {
    this.#ports = ports;
    this.#slotsCount = slotsCount;
    this.#partitionsMaxCount = partitionsMaxCount;
  }

  get size(): number {
    return this.#sessions.size;
  }

  /**
   * Returns undefined if the cache is full of active sessions. The client then sends full requests.
   */
  create(
    targets: readonly FetchTarget[],
    byId: boolean,
    principal = ANONYMOUS,
  ): FetchSession | undefined {
    const nowMs = this.#ports.clock.monotonicMs();
    while (
      this.#sessions.size >= this.#slotsCount ||
      this.#partitionsCount + targets.length > this.#partitionsMaxCount
    ) {
      const [oldest] = this.#sessions.values();
      if (oldest === undefined || nowMs - oldest.usedMs < EVICTABLE_MS) return undefined;
      this.remove(oldest.id);
    }
    let id = 0;
    while (id === 0 || this.#sessions.has(id)) id = this.#ports.random.below(EPOCH_END);
    const partitions = new Map<string, SessionPartition>();
    for (const target of targets) partitions.set(keyOf(target), fresh(target));
    const session = { id, principal, epoch: 1, byId, partitions, usedMs: nowMs };
    this.#sessions.set(id, session);
    this.#partitionsCount += partitions.size;
    return session;
  }

  remove(id: number): void {
    this.#partitionsCount -= this.#sessions.get(id)?.partitions.size ?? 0;
    this.#sessions.delete(id);
  }

  find(id: number): FetchSession | undefined {
    return this.#sessions.get(id);
  }

  /**
   * Applies a request's new partitions, new positions and forgotten partitions. Returns false, and
   * removes the session, if it no longer fits into the cache.
   */
  update(
    session: FetchSession,
    targets: readonly FetchTarget[],
    forgotten: readonly Pick<FetchTarget, "topic" | "topicId" | "partition">[],
  ): boolean {
    const { id, partitions } = session;
    const before = partitions.size;
    for (const target of targets) {
      const known = partitions.get(keyOf(target));
      if (known === undefined) partitions.set(keyOf(target), fresh(target));
      else known.target = target;
    }
    for (const target of forgotten) partitions.delete(keyOf(target));
    this.#partitionsCount += partitions.size - before;
    if (partitions.size <= before || this.#partitionsCount <= this.#partitionsMaxCount) return true;
    this.remove(id);
    return false;
  }

  /** Marks the session as used and advances its epoch. */
  advance(session: FetchSession): void {
    session.epoch = session.epoch === EPOCH_END ? 1 : session.epoch + 1;
    session.usedMs = this.#ports.clock.monotonicMs();
    this.#sessions.delete(session.id);
    this.#sessions.set(session.id, session);
  }
}

/** As in Kafka, the last entry counts for a partition that is named twice. */
export function onceEach(targets: readonly FetchTarget[]): readonly FetchTarget[] {
  if (!mayRepeat(targets)) return targets;
  return [...new Map(targets.map((target) => [keyOf(target), target])).values()];
}

/** Rules out repeats without a key for each partition, if the partitions are grouped by topic. */
function mayRepeat(targets: readonly FetchTarget[]): boolean {
  if (targets.length < 2) return false;
  const topics = new Set<string>();
  const partitions = new Set<number>();
  let current: string | undefined;
  for (const target of targets) {
    const topic = topicOf(target);
    if (topic !== current) {
      if (topics.has(topic)) return true;
      topics.add(topic);
      partitions.clear();
      current = topic;
    }
    if (partitions.has(target.partition)) return true;
    partitions.add(target.partition);
  }
  return false;
}

/** Moves a partition that returned data to the end, so that partitions take turns. */
export function moveBehind(session: FetchSession, partition: SessionPartition): void {
  const key = keyOf(partition.target);
  session.partitions.delete(key);
  session.partitions.set(key, partition);
}

function fresh(target: FetchTarget): SessionPartition {
  return { target, highWatermark: -1, logStartOffset: -1 };
}

function keyOf(of: Pick<FetchTarget, "topic" | "topicId" | "partition">): string {
  return `${topicOf(of)}/${of.partition}`;
}

/** Uses the topic id if the client sent one, because the name is then unknown or may change. */
function topicOf({ topic, topicId }: Pick<FetchTarget, "topic" | "topicId">): string {
  return topicId === ZERO_UUID ? topic : topicId;
}
