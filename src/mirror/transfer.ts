/** Moves the records: one fetch at a time from each source broker, while earlier ones are appended. */
import { AssertionError } from "../core/base/assert.ts";
import { toOttlaError } from "../core/model/errors.ts";
import { type BrokerId, NONE, type Offset } from "../core/model/ids.ts";
import { SCHEDULED_TOPIC } from "../core/model/internal-topics.ts";
import type { Timer } from "../ports/clock.ts";
import type { MirrorContext } from "./context.ts";
import type { FetchResponse } from "./core/partition/pieces.ts";
import type { PartitionCopy, Side } from "./core/partition-copy.ts";
import type { TopicCopy } from "./core/topic-copy.ts";
import type { KnownTopics } from "./known-topics.ts";
import { APPEND_PARTITIONS_COUNT, failAll } from "./requests.ts";
import type { FetchedRecords, FetchPosition } from "./source/source.ts";
import type { MirrorAppend } from "./target.ts";

const MIB = 1024 * 1024;
/** Shared by the fetches in flight. They are large, so that a long round trip costs little. */
const FETCHES_BYTES = 12 * MIB;
const FETCH_BYTES = 4 * MIB;
/** No fetch starts while this much waits for the target. */
const WAITING_BYTES = 16 * MIB;
const APPEND_BYTES = 4 * MIB;
const APPENDS_PER_BROKER_COUNT = 2;
const FETCH_WAIT_MS = 500;
/** A pause after a fetch that left no backlog, so that records share requests and fsyncs. */
const LINGER_MS = 25;
const LINGER_PER_PARTITION_MS = 0.1;
const TICK_MS = 200;

interface Misplaced {
  readonly copy: PartitionCopy;
  readonly asked: FetchPosition;
  readonly divergesAt: Offset | undefined;
}

export class Transfer {
  copiedBytes = 0;
  readonly #context: MirrorContext;
  readonly #rateLimit: number;
  readonly #known: KnownTopics;
  readonly #timer: Timer;
  #topics: readonly TopicCopy[] = [];
  #responses: FetchResponse[] = [];
  readonly #fetching = new Set<BrokerId>();
  readonly #appendsCounts = new Map<string, number>();
  /** Topics whose leaders must be looked up again. */
  readonly #stale = { source: new Set<string>(), target: new Set<string>() };
  readonly #isRefreshing = { source: false, target: false };
  #limitedUntilMs = -Infinity;

  constructor(context: MirrorContext, rateLimit: number, known: KnownTopics) {
    this.#known = known;
    this.#context = context;
    this.#rateLimit = rateLimit;
    this.#timer = context.ports.timers.every(TICK_MS, () => {
      void this.#refresh("source");
      void this.#refresh("target");
      this.#advance();
    });
  }

  get topics(): readonly TopicCopy[] {
    return this.#topics;
  }

  setTopics(topics: readonly TopicCopy[]): void {
    const kept = new Set(topics);
    for (const topic of this.#topics) if (!kept.has(topic)) topic.close();
    this.#topics = topics;
    this.#advance();
  }

  close(): void {
    this.#timer.cancel();
    this.setTopics([]);
  }

  get #nowMs(): number {
    return this.#context.ports.clock.monotonicMs();
  }

  #advance(): void {
    const copies: PartitionCopy[] = [];
    for (const topic of this.#topics) {
      if (topic.stop !== undefined) topic.close();
      else for (const copy of topic.partitions) copies.push(copy);
    }
    this.#startAppends(copies);
    this.#startFetches(copies);
  }

  #startFetches(copies: readonly PartitionCopy[]): void {
    const nowMs = this.#nowMs;
    this.#responses = this.#responses.filter(({ piecesCount }) => piecesCount > 0);
    const waitingBytes = this.#responses.reduce((sum, { bytesCount }) => sum + bytesCount, 0);
    if (waitingBytes >= WAITING_BYTES || nowMs < this.#limitedUntilMs) return;
    const ready = copies.filter(
      (copy) => !this.#fetching.has(copy.leader) && copy.canFetch(nowMs) && !isHeldBack(copy),
    );
    const byLeader = Map.groupBy(ready, ({ leader }) => leader);
    const allBytes = Math.min(FETCHES_BYTES, this.#rateLimit / 2);
    const maxBytes = Math.min(FETCH_BYTES, allBytes / (byLeader.size + this.#fetching.size));
    for (const [leader, own] of byLeader) {
      if (leader === NONE)
        for (const copy of own) this.#fail(copy, "source", "the source has no leader for it");
      else void this.#fetch(leader, own, Math.ceil(maxBytes));
    }
  }

  async #fetch(leader: BrokerId, copies: PartitionCopy[], maxBytes: number): Promise<void> {
    const { ports, source } = this.#context;
    this.#fetching.add(leader);
    void this.#listEnds(
      copies.filter((copy) => copy.catchUp.listedEnd?.leaderEpoch !== copy.leaderEpoch),
    );
    copies.sort((left, right) => left.servedAtMs - right.servedAtMs);
    const behindCount = copies.filter(({ lag }) => lag > 0).length;
    const eachBytes = Math.ceil(maxBytes / Math.min(4, Math.max(1, behindCount)));
    const positions = copies.map((copy) => copy.position(eachBytes));
    const sentMs = this.#nowMs;
    const { partitions, isThrottled } = await source
      .fetch(leader, positions, { maxBytes, maxWaitMs: FETCH_WAIT_MS })
      .catch((thrown) => ({ partitions: failAll(copies, thrown), isThrottled: false }));
    let bytesCount = 0;
    for (const one of partitions) if ("records" in one) bytesCount += one.records.length;
    const receivedMs = this.#nowMs;
    const response = { sentMs, receivedMs, bytesCount, isThrottled, piecesCount: 0 };
    this.#responses.push(response);
    this.#limitedUntilMs =
      Math.max(this.#limitedUntilMs, sentMs - TICK_MS) + (1_000 * bytesCount) / this.#rateLimit;
    const misplaced: Misplaced[] = [];
    for (const [index, fetched] of partitions.entries()) {
      const [copy, asked] = [copies[index]!, positions[index]!];
      if ("records" in fetched) this.#take(copy, asked, fetched, response);
      else if ("diverging" in fetched)
        misplaced.push({ copy, asked, divergesAt: fetched.diverging.endOffset });
      else if (fetched.error.code === "OFFSET_OUT_OF_RANGE")
        misplaced.push({ copy, asked, divergesAt: undefined });
      else this.#fail(copy, "source", fetched.error.message);
    }
    if (misplaced.length > 0) void this.#locate(misplaced);
    if (bytesCount === 0 || !copies.some(({ hasBacklog }) => hasBacklog)) {
      this.#advance();
      await ports.timers.sleep(LINGER_MS + copies.length * LINGER_PER_PARTITION_MS);
    }
    this.#fetching.delete(leader);
    this.#advance();
  }

  #take(
    copy: PartitionCopy,
    asked: FetchPosition,
    fetched: FetchedRecords,
    response: FetchResponse,
  ): void {
    try {
      // Schedules wait for later fetches of the other topics, so they must not hold those back.
      if (copy.rules.name !== SCHEDULED_TOPIC) copy.onFetched(asked, fetched, response);
      else
        copy.onFetched(
          asked,
          { ...fetched, records: new Uint8Array(fetched.records) },
          { ...response },
        );
    } catch (thrown) {
      if (thrown instanceof AssertionError) throw thrown;
      this.#fail(copy, "source", toOttlaError(thrown).message);
    }
  }

  /**
   * A new leader's high watermark may be below records that the last leader acknowledged. Fetches show
   * it all the same, but ListOffsets fails until it has caught up (KIP-207).
   */
  async #listEnds(copies: readonly PartitionCopy[]): Promise<void> {
    if (copies.length === 0) return;
    const asked = copies.map((copy) => copy.position(0));
    for (const copy of copies)
      copy.catchUp.listedEnd = { leaderEpoch: copy.leaderEpoch, offset: Infinity };
    const ends = await this.#context.source
      .listOffsets(asked, "end")
      .catch((thrown) => failAll(asked, thrown));
    for (const [index, end] of ends.entries()) {
      const [copy, { leaderEpoch }] = [copies[index]!, asked[index]!];
      copy.catchUp.listedEnd = "error" in end ? undefined : { leaderEpoch, offset: end.offset };
      if ("error" in end) this.#fail(copy, "source", end.error.message);
    }
  }

  /** The source's log start tells a deletion from a truncation. */
  async #locate(misplaced: readonly Misplaced[]): Promise<void> {
    for (const { copy } of misplaced) copy.startLocating();
    const positions = misplaced.map(({ asked }) => asked);
    const starts = await this.#context.source
      .listOffsets(positions, "start")
      .catch((thrown) => failAll(positions, thrown));
    for (const [index, start] of starts.entries()) {
      const { asked, copy, divergesAt } = misplaced[index]!;
      copy.endLocating();
      this.#stale.source.add(asked.topic);
      if ("error" in start) this.#fail(copy, "source", start.error.message);
      else copy.onMisplaced(asked, { sourceStart: start.offset, divergesAt }, this.#nowMs);
    }
    this.#advance();
  }

  #startAppends(copies: readonly PartitionCopy[]): void {
    const nowMs = this.#nowMs;
    // A schedule's tombstone must not arrive before the record that it delivered.
    let othersAtMs = this.#known.completeAtMs;
    if (copies.some((copy) => isHeldBack(copy) && copy.waitingSinceMs! > othersAtMs))
      void this.#known.check(this.#topics);
    for (const { caughtUpAtMs, rules } of copies)
      if (rules.name !== SCHEDULED_TOPIC) othersAtMs = Math.min(othersAtMs, caughtUpAtMs);
    const ready = copies
      .filter((copy) => copy.canAppend(nowMs))
      .filter((copy) => !isHeldBack(copy) || copy.waitingSinceMs! <= othersAtMs)
      .sort((left, right) => (left.waitingSinceMs ?? 0) - (right.waitingSinceMs ?? 0));
    const { target } = this.#context;
    const byLeader = Map.groupBy(ready, ({ partition, rules }) =>
      target.leaderOf(rules.name, partition),
    );
    for (const [leader, own] of byLeader) {
      if (leader === NONE) {
        for (const copy of own) this.#fail(copy, "target", "the mirror has no leader");
        continue;
      }
      // A partition that cannot commit delays its whole request, so it stays apart from the records.
      for (const [hasRecords, some] of Map.groupBy(own, ({ nextBytes }) => nextBytes > 0))
        void this.#append(leader, `${leader} ${hasRecords}`, some);
    }
  }

  async #append(leader: BrokerId, lane: string, copies: readonly PartitionCopy[]): Promise<void> {
    const runningCount = this.#appendsCounts.get(lane) ?? 0;
    if (runningCount >= APPENDS_PER_BROKER_COUNT) return;
    this.#appendsCounts.set(lane, runningCount + 1);
    const appends: MirrorAppend[] = [];
    let leftBytes = APPEND_BYTES;
    for (const copy of copies.slice(0, APPEND_PARTITIONS_COUNT)) {
      if (appends.length > 0 && copy.nextBytes > leftBytes) break;
      const append = copy.startAppend(leftBytes);
      appends.push(append);
      leftBytes -= append.batches.length;
    }
    const results = await this.#context.target
      .append(leader, appends)
      .catch((thrown) => failAll(appends, thrown));
    for (const [index, result] of results.entries()) {
      if ("error" in result) this.#fail(copies[index]!, "target", result.error.message);
      else {
        copies[index]!.onAppended(result);
        if (result.isAppended) this.copiedBytes += appends[index]!.batches.length;
      }
    }
    this.#appendsCounts.set(lane, this.#appendsCounts.get(lane)! - 1);
    this.#advance();
  }

  #fail(copy: PartitionCopy, side: Side, message: string): void {
    copy.onFailed(side, message, this.#nowMs);
    this.#stale[side].add(copy.rules.name);
  }

  async #refresh(side: Side): Promise<void> {
    const names = [...this.#stale[side]];
    if (names.length === 0 || this.#isRefreshing[side]) return;
    this.#stale[side].clear();
    this.#isRefreshing[side] = true;
    try {
      if (side === "target") await this.#context.target.refreshLeaders(names);
      else {
        const { topics } = await this.#context.source.describe(names);
        const copies = new Map(this.#topics.map((topic) => [topic.name, topic]));
        for (const topic of topics) copies.get(topic.name)?.setLeaders(topic);
      }
    } catch {
      // The partitions fail again, which reports the problem and repeats the lookup.
    }
    this.#isRefreshing[side] = false;
    this.#advance();
  }
}

function isHeldBack({ nextBytes, rules }: PartitionCopy): boolean {
  return rules.name === SCHEDULED_TOPIC && nextBytes > 0;
}
