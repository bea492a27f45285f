/** Decides which live brokers are set aside, as slow or as unreachable, and when they are taken back. */

import type { BrokerId, IncarnationId } from "../../model/ids.ts";
import { type PeerReport, type SetAsideBroker, usualWaitMs } from "../../model/set-aside.ts";
import { SLOW } from "../../model/slow-brokers.ts";
import { type Finding, Round, type Sample } from "./round.ts";

const { doublingsCount, forgetMs, roundMs, roundsCount } = SLOW.verdicts;
/** A broker reports a link once it has been down for `stuckMs`. */
const FAILED_LINK_MS = SLOW.lastingMs - SLOW.stuckMs;

/** What is known of a broker that can hold partitions. */
export interface Row {
  readonly incarnationId: IncarnationId;
  readonly isFenced: boolean;
  readonly isStuck?: boolean;
  /** Undefined while it is fenced, or its heartbeats are not arriving. */
  readonly report?: PeerReport | undefined;
}

type Rows = ReadonlyMap<BrokerId, Row>;
type Link = { readonly from: BrokerId; readonly to: BrokerId; readonly sinceMs: number };
export type Now = { readonly monotonicMs: number; readonly wallMs: number };

class History {
  round = new Round();
  /** Whether each of the latest rounds was slow. */
  slowRounds: boolean[] = [];
  goodRoundsCount = 0;
  isFenced = true;
  incarnationId: IncarnationId | undefined;
  aside: SetAsideBroker | undefined;
  lastReturn = { atMs: Number.NEGATIVE_INFINITY, timesCount: 0 };
}

export class SetAsideVerdicts {
  readonly #thresholdMs: number;
  readonly #brokers = new Map<BrokerId, History>();
  #links = new Map<string, Link>();
  #failedLinks: ReadonlySet<string> = new Set();
  #roundEndMs: number;

  /** `thresholdMs` is `broker.slow.threshold.ms`. */
  constructor(thresholdMs: number, nowMs: number) {
    this.#thresholdMs = thresholdMs || Number.POSITIVE_INFINITY;
    this.#roundEndMs = nowMs + roundMs;
  }

  get setAside(): readonly SetAsideBroker[] {
    return [...this.#brokers.values()].flatMap(({ aside }) => aside ?? []);
  }

  /** Whether the link has failed. One that was reported only a moment ago has not yet. */
  hasFailed(from: BrokerId, to: BrokerId): boolean {
    return this.#failedLinks.has(linkKey(from, to));
  }

  /** Whether nothing is reported against the link. */
  reaches(from: BrokerId, to: BrokerId): boolean {
    return !this.#links.has(linkKey(from, to));
  }

  /** Adds the verdicts of the active controller, which may have seen more than this voter. */
  adopt(verdicts: readonly SetAsideBroker[]): void {
    for (const verdict of verdicts) this.#historyOf(verdict.brokerId).aside ??= verdict;
  }

  /** Takes one sample. */
  observe(rows: Rows, now: Now): void {
    for (const id of this.#brokers.keys()) if (!rows.has(id)) this.#brokers.delete(id);
    for (const [id, row] of rows) this.#sample(id, row, rows);
    this.#judgeLinks(rows, now);
    if (now.monotonicMs < this.#roundEndMs) return;
    this.#roundEndMs = now.monotonicMs + roundMs;
    for (const id of rows.keys()) this.#judgeRound(id, now);
    for (const history of this.#brokers.values()) history.round = new Round();
  }

  #sample(id: BrokerId, { incarnationId, isFenced, isStuck, report }: Row, rows: Rows): void {
    const history = this.#historyOf(id);
    // Nobody can time a fenced broker. One that pauses or hangs again and again would otherwise
    // return to every ISR each time, and stall the writes anew.
    if (isFenced && (isStuck || !history.isFenced)) {
      const cause = isStuck ? "hang" : "fencing";
      history.round.addWait({ brokerId: id, cause, waitMs: Number.POSITIVE_INFINITY, usualMs: 0 });
    }
    history.isFenced = isFenced;
    if (report === undefined) {
      history.round.isDisturbed = true;
      return;
    }
    if (incarnationId !== (history.incarnationId ?? incarnationId)) {
      // A restart is the usual repair, and a rolling restart waits for the broker's return.
      history.aside &&= { ...history.aside, timesCount: 1, recovering: true };
      history.slowRounds = [];
    }
    history.incarnationId = incarnationId;
    history.round.addLoad(report);
    for (const wait of [...report.waits, ...testWriteOf(id, rows)]) {
      // Only one end of a slow link is blamed.
      if (history.aside !== undefined && wait.brokerId !== id) continue;
      // One long pause is left to the session timeout.
      if (rows.get(wait.brokerId)?.report) this.#historyOf(wait.brokerId).round.addWait(wait);
    }
  }

  /** Sets one end of each failed link aside, so that all other brokers can talk to each other. */
  #judgeLinks(rows: Rows, now: Now): void {
    const links = new Map<string, Link>();
    const counts = new Map<BrokerId, number>();
    for (const [from, { report }] of rows) {
      for (const to of report?.unreachable.filter((id) => rows.get(id)?.report) ?? []) {
        const key = linkKey(from, to);
        links.set(key, this.#links.get(key) ?? { from, to, sinceMs: now.monotonicMs });
        for (const id of [from, to]) counts.set(id, (counts.get(id) ?? 0) + 1);
      }
    }
    this.#links = links;
    const failed = [...links].filter(
      ([, link]) => now.monotonicMs - link.sinceMs >= FAILED_LINK_MS,
    );
    this.#failedLinks = new Set(failed.map(([key]) => key));
    // The end with more failed links is blamed. Of equals, one that is set aside already stays so.
    const blame = (id: BrokerId): number =>
      2 * (counts.get(id) ?? 0) + (this.#historyOf(id).aside === undefined ? 0 : 1);
    for (const [, { from, to }] of failed) {
      const id = blame(from) > blame(to) ? from : to;
      this.#historyOf(id).round.isDisturbed = true;
      const reason = `broker ${from} cannot reach the internal listener of broker ${to}`;
      this.#convict(id, { cause: "unreachable", reason }, now);
    }
  }

  #judgeRound(id: BrokerId, now: Now): void {
    const history = this.#historyOf(id);
    const { aside, round } = history;
    const others = [...this.#brokers.values()].flatMap((each) =>
      each === history ? [] : each.round,
    );
    // A broker that is set aside has no clients to be busy with.
    const finding = round.slowness(this.#thresholdMs, aside === undefined ? others : undefined);
    history.slowRounds = [...history.slowRounds, finding !== undefined].slice(-2 * roundsCount);
    const isSlow =
      finding !== undefined && history.slowRounds.filter(Boolean).length >= roundsCount;
    if (aside === undefined) {
      if (finding !== undefined) history.goodRoundsCount = 0;
      const isMinority = 2 * (this.setAside.length + 1) <= this.#brokers.size;
      if (isSlow && isMinority) this.#convict(id, finding, now);
      return;
    }
    // One test decides both ways. A stricter one would keep out a broker that was tolerated before.
    if (round.isDisturbed) history.goodRoundsCount = 0;
    else if (isSlow) this.#convict(id, finding, now);
    else if (finding !== undefined) history.aside = { ...aside, recovering: false };
    else if (this.#lacksComparison(aside, round)) return;
    else if (++history.goodRoundsCount < goodRoundsNeeded(aside)) {
      history.aside = { ...aside, recovering: true };
    } else {
      history.aside = undefined;
      history.slowRounds = [];
      history.lastReturn = { atMs: now.monotonicMs, timesCount: aside.timesCount };
    }
  }

  /**
   * Slow pings and replication show only in comparison with a third broker, so a round without one
   * proves no recovery. A cluster that has shrunk to two brokers would wait for it forever.
   */
  #lacksComparison({ cause }: SetAsideBroker, { hasComparison }: Round): boolean {
    const needsThird = cause === "response" || cause === "replication";
    return needsThird && !hasComparison && this.#brokers.size > 2;
  }

  #convict(brokerId: BrokerId, finding: Finding, now: Now): void {
    const history = this.#historyOf(brokerId);
    const { atMs, timesCount } = history.lastReturn;
    history.aside = {
      brokerId,
      sinceMs: Math.floor(now.wallMs),
      timesCount: now.monotonicMs - atMs < forgetMs ? timesCount + 1 : 1,
      ...history.aside,
      ...finding,
      recovering: false,
    };
    history.goodRoundsCount = 0;
  }

  #historyOf(id: BrokerId): History {
    const history = this.#brokers.get(id) ?? new History();
    this.#brokers.set(id, history);
    return history;
  }
}

/** Test writes show that a disk is slow while its partitions are idle or out of sync. */
function testWriteOf(brokerId: BrokerId, rows: Rows): readonly Sample[] {
  const syncs = new Map<BrokerId, number>();
  for (const [id, { report }] of rows)
    if (report?.syncMs !== undefined) syncs.set(id, report.syncMs);
  const [waitMs, usualMs] = [syncs.get(brokerId), usualWaitMs(syncs, brokerId)];
  if (waitMs === undefined || usualMs === undefined) return [];
  return [{ brokerId, cause: "test", waitMs, usualMs }];
}

function linkKey(from: BrokerId, to: BrokerId): string {
  return `${from}>${to}`;
}

function goodRoundsNeeded({ timesCount }: SetAsideBroker): number {
  return roundsCount * 2 ** Math.min(timesCount - 1, doublingsCount);
}
