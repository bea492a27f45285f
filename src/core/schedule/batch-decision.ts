/** Decides what is stored for each record of a client's batch, given what the partition already has. */
import type { Offset } from "../model/ids.ts";
import { AwaitedDeliveries } from "./awaited-deliveries.ts";
import { hasSameTimes, recreated } from "./next-run.ts";
import { mayHaveReceipt, receiptKey, renewedReceipt } from "./receipts.ts";
import { type Change, type Due, type PendingRecord, pack, type Timing } from "./records.ts";
import { type Holder, holderOf, placeholder, verdictOf } from "./reservations.ts";
import type { TimeBounds } from "./steady-clock.ts";

/** A client's record, as it would be stored if the partition held no other. */
export interface Candidate {
  readonly key: string;
  /** The client gave its id. */
  readonly isNamed: boolean;
  /** Undefined for a cancellation. */
  readonly timing: Timing | undefined;
  readonly content: Uint8Array;
  readonly due?: Due | undefined;
  /** Of the reservation's id, if it has one. */
  readonly holderKey?: string | undefined;
  /** An ambiguous zone or expression. A schedule that an older release stored with it may keep it. */
  readonly refusalIfNew?: Error | undefined;
}

export interface DecisionOptions {
  readonly now: TimeBounds;
  /** The pending records that the batch's recurring records replace, and the receipts of its others. */
  readonly timings: ReadonlyMap<string, Timing>;
  readonly holders: ReadonlyMap<string, Holder>;
  readonly nextRun: (timing: Timing, afterMs: number) => number;
}

/** The keys of the timings and holders that a decision needs, each with its record's lane. */
export function lookupsOf(
  candidates: readonly Candidate[],
  nowMs: number,
): Record<"timings" | "holders", Map<string, string>> {
  const timings = new Map<string, string>();
  const holders = new Map<string, string>();
  for (const { holderKey, key, timing } of candidates) {
    if (timing === undefined) continue;
    const { cron, lane } = timing;
    if (cron !== undefined) timings.set(key, lane);
    if (mayHaveReceipt(timing, nowMs)) timings.set(receiptKey(key, timing), lane);
    if (holderKey !== undefined) holders.set(holderKey, lane);
  }
  return { timings, holders };
}

export class BatchDecision {
  /** The ids that the batch reserves. */
  readonly holders = new Map<string, Holder>();
  /** Indexes of records. */
  readonly duplicates: number[] = [];
  readonly conflicts: number[] = [];
  readonly awaited = new AwaitedDeliveries();
  /** Indexes of the stored records without an id. */
  readonly #added: number[] = [];
  readonly #options: DecisionOptions;
  readonly #timings: Map<string, Timing | undefined>;

  constructor(options: DecisionOptions) {
    this.#options = options;
    this.#timings = new Map(options.timings);
  }

  /** Each record sees those before it. The fields are complete after the last change. */
  *changes(candidates: readonly Candidate[]): Generator<Change> {
    for (const [index, candidate] of candidates.entries()) {
      yield candidate.isNamed ? this.#replace(candidate, index) : this.#add(candidate, index);
    }
  }

  /**
   * The stored records, once the batch has its offsets. None if any record has a time, because that
   * one may be due before the others.
   */
  undelayed(candidates: readonly Candidate[], baseOffset: Offset): PendingRecord[] {
    if (candidates.some(({ due }) => due === undefined)) return [];
    return this.#added.map((index) => {
      const { content, key, timing } = candidates[index] as Candidate & { timing: Timing };
      return { key, timing, content, dueMs: timing.dueMs, offset: baseOffset + index };
    });
  }

  #replace({ content, key, refusalIfNew, timing: wanted }: Candidate, index: number): Change {
    if (refusalIfNew !== undefined && !hasSameTimes(this.#timings.get(key), wanted))
      throw refusalIfNew;
    const { nextRun, now } = this.#options;
    if (wanted?.once && this.#timings.has(receiptKey(key, wanted))) {
      this.duplicates.push(index);
      return renewedReceipt(key, wanted, now.latestMs);
    }
    const timing =
      wanted?.cron === undefined
        ? wanted
        : recreated(wanted, this.#timings.get(key), now.latestMs, (ms) => nextRun(wanted, ms));
    this.#timings.set(key, timing);
    return [key, timing === undefined ? null : pack(timing, content)];
  }

  #add({ content, due, holderKey: name, key, timing }: Candidate, index: number): Change {
    // A cancellation is always named.
    const { lane, reservation } = timing as Timing;
    if (reservation !== undefined && name !== undefined) {
      const { holders, now } = this.#options;
      const holder = this.holders.get(name) ?? holders.get(name);
      const verdict = verdictOf(reservation, holder, now.earliestMs);
      if (verdict === "duplicate" || verdict === "conflict") this.duplicates.push(index);
      if (verdict === "conflict") this.conflicts.push(index);
      if (holder !== undefined && verdict !== "original") {
        this.awaited.add(holder.lane, holder.due);
        return placeholder(key, verdict);
      }
      this.holders.set(name, holderOf(lane, reservation));
    }
    this.awaited.add(lane, due);
    this.#added.push(index);
    return [key, pack(timing as Timing, content)];
  }
}
