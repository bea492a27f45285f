/** One member's stream to one leader: the calls to send, and those that have no response yet. */
import type { BrokerId } from "../../../core/model/ids.ts";
import type { ShareCallMessage } from "../../cluster/messages.ts";
import type { Failure } from "./failure.ts";
import { isUnhurried, type LockTerms, type QueuePartition, rangesOf } from "./held-record.ts";
import type { Parcel } from "./outbox.ts";

/** How long a fetch waits at an idle leader. Its response shows that the leader is alive. */
const WAIT_MS = 1_000;
/**
 * A fetch that takes this much longer than a round trip gives its credit to other leaders, and makes
 * the client check metadata.
 */
export const STALL_MS = 500;
const OPENING = {
  partitions: [],
  maxRecords: 0,
  maxWaitMs: 0,
  watch: false,
  skipIsolated: false,
  topicOrder: [],
  topicsCount: 0,
};

export interface PartitionState extends QueuePartition {
  leader: BrokerId;
  isAwaited: boolean;
  failure: Failure | undefined;
}

export interface FetchPlan {
  /** "take" acquires what is ready. "watch" waits until records are ready, and acquires none. */
  readonly mode: "take" | "watch";
  readonly credit: number;
  readonly partitions: readonly PartitionState[];
  readonly skipIsolated: boolean;
  /** With priorities: all topic ids in their order, and how many of them the fetch is for. */
  readonly topicOrder: readonly string[];
  readonly topicsCount: number;
}

export interface Fetch extends FetchPlan {
  readonly id: number;
  readonly sentMs: number;
  /** When the fetch counts as stalled, and later when metadata is checked again. */
  stallAtMs: number;
  isStalled: boolean;
  /** When the broker was last asked to renew what it has acquired. At first `sentMs`. */
  renewedMs: number;
  /** The longest time between two of those requests. */
  longestGapMs: number;
}

export class LeaderStream {
  readonly brokerId: BrokerId;
  /** In the order in which they were sent. */
  readonly acknowledges = new Map<number, readonly Parcel[]>();
  fetch: Fetch | undefined;
  /** Whether a fetch was stopped or replaced, and the broker has not responded to any since. */
  isInterrupted = false;
  /** Whether the last fetch used all its credit, or found records ready. */
  hasBacklog = true;
  /** With priorities and a backlog: the index of its most urgent topic. */
  rank = 0;
  /** Whether the broker has answered on this stream. */
  hasAnswered = false;
  /** Whether the broker stopped answering on an open stream, and has answered on none since. */
  isSilent = false;
  failure: Failure | undefined;
  /** When a response was last seen arriving. All other responses wait behind it. */
  receivingMs = Number.NEGATIVE_INFINITY;
  /** The quickest answer to a fetch that does not wait. */
  #roundTripMs: number | undefined;
  /** The partitions of the last fetch. Undefined if the stream is not open. */
  #fetched: readonly PartitionState[] | undefined;
  readonly #calls: ShareCallMessage[] = [];
  #lastId = 0;

  constructor(brokerId: BrokerId) {
    this.brokerId = brokerId;
  }

  /** Since when the broker owes a response. Infinity if it owes none. */
  owedSinceMs(): number {
    const [oldest] = this.acknowledges.values();
    const never = Number.POSITIVE_INFINITY;
    const sinceMs = Math.min(oldest?.[0]?.sentMs ?? never, (this.fetch?.sentMs ?? never) + WAIT_MS);
    return Math.max(sinceMs, this.receivingMs);
  }

  onReceiving(nowMs: number): void {
    const { fetch } = this;
    this.receivingMs = nowMs;
    this.isSilent = false;
    if (fetch === undefined) return;
    fetch.isStalled = false;
    fetch.stallAtMs = Math.max(fetch.stallAtMs, nowMs + this.#stallMs);
    fetch.longestGapMs = Math.max(fetch.longestGapMs, nowMs - fetch.renewedMs);
    fetch.renewedMs = nowMs;
  }

  /** Ends the fetch, and returns the earliest time from which the locks in its response can count. */
  onFetched(fetch: Fetch, terms: LockTerms, nowMs: number): number {
    const { longestGapMs, mode, renewedMs, sentMs } = fetch;
    this.fetch = undefined;
    if (mode === "take") this.#roundTripMs = Math.min(this.#roundTripMs ?? WAIT_MS, nowMs - sentMs);
    return longestGapMs < terms.lockDurationMs ? renewedMs : sentMs;
  }

  get #stallMs(): number {
    return STALL_MS + (this.#roundTripMs ?? 0);
  }

  fetches(partitions: readonly PartitionState[]): boolean {
    const fetched = this.#fetched;
    return (
      fetched?.length === partitions.length && fetched.every((each, at) => each === partitions[at])
    );
  }

  /** Replaces a watch that is in flight. */
  startFetch(plan: FetchPlan, nowMs: number): void {
    const { credit, mode, partitions, skipIsolated, topicOrder, topicsCount } = plan;
    const id = this.#newId();
    const maxWaitMs = mode === "take" ? 0 : WAIT_MS;
    const stallAtMs = nowMs + maxWaitMs + this.#stallMs;
    const changed = this.fetches(partitions) ? [] : partitions;
    this.isInterrupted = this.fetch !== undefined;
    this.fetch = {
      id,
      mode,
      credit,
      partitions,
      skipIsolated,
      topicOrder,
      topicsCount,
      sentMs: nowMs,
      stallAtMs,
      isStalled: false,
      renewedMs: nowMs,
      longestGapMs: 0,
    };
    this.#fetched = partitions;
    this.#calls.push({
      correlationId: id,
      fetch: {
        partitions: changed.map(({ partition, topicId }) => ({ topicId, partition })),
        maxRecords: credit,
        maxWaitMs,
        watch: mode === "watch",
        skipIsolated,
        topicOrder,
        topicsCount,
      },
    });
  }

  stopFetch(): void {
    if (this.fetch === undefined || this.isInterrupted) return;
    this.isInterrupted = true;
    this.#calls.push({ correlationId: this.fetch.id, stopFetch: true });
  }

  /** A call names each partition once. It has one kind, because only outcomes wait for a commit. */
  acknowledge(parcels: readonly Parcel[]): void {
    if (this.#fetched === undefined) {
      this.#fetched = [];
      this.#calls.push({ correlationId: this.#newId(), fetch: OPENING });
    }
    const calls: Parcel[][] = [];
    for (const parcel of parcels) {
      const last = calls.at(-1);
      const fits = last?.every(({ kind, place }) => kind === parcel.kind && place !== parcel.place);
      if (fits === true) last?.push(parcel);
      else calls.push([parcel]);
    }
    for (const call of calls) {
      const correlationId = this.#newId();
      const partitions = call.map(({ id, kind, place: { partition, topicId }, records }) => ({
        topicId,
        partition,
        ranges: rangesOf(records, kind),
        id,
      }));
      const unhurried = call.every(({ records }) => records.every(isUnhurried));
      this.acknowledges.set(correlationId, call);
      this.#calls.push({ correlationId, acknowledge: { partitions, unhurried } });
    }
  }

  takeCalls(): ShareCallMessage[] {
    return this.#calls.splice(0);
  }

  #newId(): number {
    this.#lastId = (this.#lastId % 0xffff_ffff) + 1;
    return this.#lastId;
  }
}
