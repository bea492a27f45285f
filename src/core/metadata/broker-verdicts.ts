/**
 * Decides from the brokers' reports which live brokers are set aside, and when they are taken back.
 * A broker is set aside if its peers keep waiting much longer for it than for each other, or if it is
 * at one end of a failed link. The verdict only steers ordinary ISR changes and clean elections, so a
 * wrong one loses no committed record.
 */

import type { BrokerId, IncarnationId } from "../model/ids.ts";
import {
  type PeerReport,
  type SetAsideBroker,
  usualWaitMs,
  type Wait,
} from "../model/set-aside.ts";
import { SLOW } from "../model/slow-brokers.ts";
import { isMuchFaster } from "../model/slow-disk.ts";

const { busyBytesPerSecond, busyCpuPercent, busyTimes } = SLOW.verdicts;
const { doublingsCount, failedLinkMs, forgetMs, roundMs, roundsCount } = SLOW.verdicts;

/** The most specific one comes first: a broker that answers late also writes late. */
const MEASURES = ["response", "disk", "test", "replication"] as const;
type Measure = (typeof MEASURES)[number];
type Sample = Omit<Wait, "cause"> & { readonly cause: Measure };

/** The measures that still show a fault in a broker whose CPU or uplink is busy. */
const MEASURES_IF_BUSY = {
  // A leader times its disk and its followers on one event loop, so a lack of CPU delays both alike.
  cpu: ["disk"],
  uplink: ["disk", "test"],
} as const;
type Busy = keyof typeof MEASURES_IF_BUSY;

const WAITED_FOR: Readonly<Record<Measure, string>> = {
  test: "its disk stores a test write",
  disk: "its disk stores a write",
  replication: "it replicates a write",
  response: "it answers its peers",
};

/** An unfenced broker whose heartbeats are arriving. */
export interface LiveBroker {
  readonly incarnationId: IncarnationId;
  readonly report: PeerReport;
}

type Finding = Pick<SetAsideBroker, "cause" | "reason">;
type Link = { readonly from: BrokerId; readonly to: BrokerId; readonly sinceMs: number };
type Now = { readonly monotonicMs: number; readonly wallMs: number };

/** The sums of one broker's measurements in the current round. */
class Round {
  readonly waits = new Map<Measure, { waitMs: number; usualMs: number; count: number }>();
  cpuPercent = 0;
  sentBytesPerSecond = 0;
  readonly backlog = { samplesCount: 0, pauseMs: 0 };
  samplesCount = 0;
  /** The broker was silent, fenced or at a failed link for a part of the round. */
  isDisturbed = false;
  hasHung = false;
  wasFenced = false;

  addLoad({ cpuPercent, uplink }: PeerReport): void {
    this.samplesCount++;
    this.cpuPercent += cpuPercent;
    this.sentBytesPerSecond += uplink?.bytesPerSecond ?? 0;
    if (uplink?.backlogPauseMs === undefined) return;
    this.backlog.samplesCount++;
    this.backlog.pauseMs += uplink.backlogPauseMs;
  }
}

class History {
  round = new Round();
  /** Whether each of the latest rounds was slow. */
  slowRounds: boolean[] = [];
  goodRoundsCount = 0;
  incarnationId: IncarnationId | undefined;
  aside: SetAsideBroker | undefined;
  lastReturn = { atMs: Number.NEGATIVE_INFINITY, timesCount: 0 };
}

export class BrokerVerdicts {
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

  /** Takes over the verdicts of the previous controller. */
  adopt(verdicts: readonly SetAsideBroker[]): void {
    for (const verdict of verdicts) this.#historyOf(verdict.brokerId).aside ??= verdict;
  }

  /** The broker is fenced for a hung disk. Its peers cannot time it, but the round counts as slow. */
  onHungDisk(id: BrokerId): void {
    this.#historyOf(id).round.hasHung = true;
  }

  /**
   * Its peers cannot time a fenced broker. One whose pauses just exceed the session timeout would otherwise
   * return to every ISR after each, and stall the writes again.
   */
  onFenced(id: BrokerId): void {
    this.#historyOf(id).round.wasFenced = true;
  }

  /** Takes one sample of the reports. `registered` are all brokers that can hold partitions. */
  observe(
    registered: readonly BrokerId[],
    live: ReadonlyMap<BrokerId, LiveBroker>,
    now: Now,
  ): void {
    for (const id of this.#brokers.keys()) if (!registered.includes(id)) this.#brokers.delete(id);
    for (const id of registered) this.#sample(id, live);
    this.#judgeLinks(live, now);
    if (now.monotonicMs < this.#roundEndMs) return;
    this.#roundEndMs = now.monotonicMs + roundMs;
    for (const id of registered) this.#judgeRound(id, now);
    for (const history of this.#brokers.values()) history.round = new Round();
  }

  #sample(id: BrokerId, live: ReadonlyMap<BrokerId, LiveBroker>): void {
    const history = this.#historyOf(id);
    const broker = live.get(id);
    if (broker === undefined) {
      history.round.isDisturbed = true;
      return;
    }
    if (broker.incarnationId !== (history.incarnationId ?? broker.incarnationId)) {
      // A restart is the usual repair, and a rolling restart waits for the broker's return.
      history.aside &&= { ...history.aside, timesCount: 1, recovering: true };
      history.slowRounds = [];
    }
    history.incarnationId = broker.incarnationId;
    history.round.addLoad(broker.report);
    const tested = testWriteOf(id, live);
    for (const { brokerId, cause, waitMs, usualMs } of [...broker.report.waits, ...tested]) {
      // Only one end of a slow link is blamed.
      if (history.aside !== undefined && brokerId !== id) continue;
      const waits = this.#brokers.get(brokerId)?.round.waits;
      if (waits === undefined) continue;
      const sum = waits.get(cause) ?? { waitMs: 0, usualMs: 0, count: 0 };
      sum.waitMs += waitMs;
      sum.usualMs += usualMs;
      sum.count++;
      waits.set(cause, sum);
    }
  }

  /** Sets one end of each failed link aside, so that all other brokers can talk to each other. */
  #judgeLinks(live: ReadonlyMap<BrokerId, LiveBroker>, now: Now): void {
    const links = new Map<string, Link>();
    const counts = new Map<BrokerId, number>();
    for (const [from, { report }] of live) {
      for (const to of report.unreachable.filter((id) => live.has(id))) {
        const key = linkKey(from, to);
        links.set(key, this.#links.get(key) ?? { from, to, sinceMs: now.monotonicMs });
        for (const id of [from, to]) counts.set(id, (counts.get(id) ?? 0) + 1);
      }
    }
    this.#links = links;
    const failed = [...links].filter(([, one]) => now.monotonicMs - one.sinceMs >= failedLinkMs);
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
    // A broker that is set aside has no clients to be busy with.
    const busy = aside === undefined ? this.#busyPart(id) : undefined;
    const finding = slownessIn(round, this.#thresholdMs, busy);
    history.slowRounds = [...history.slowRounds, finding !== undefined].slice(-2 * roundsCount);
    const isSlow =
      finding !== undefined && history.slowRounds.filter(Boolean).length >= roundsCount;
    if (aside === undefined) {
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
  #lacksComparison({ cause }: SetAsideBroker, { waits }: Round): boolean {
    const needsThird = cause === "response" || cause === "replication";
    return needsThird && !waits.has("response") && this.#brokers.size > 2;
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

  /** The clients that saturate a broker would saturate its successor too. */
  #busyPart(id: BrokerId): Busy | undefined {
    const own = this.#historyOf(id);
    const others = [...this.#brokers.values()].filter((other) => other !== own);
    const exceeds = (load: "cpuPercent" | "sentBytesPerSecond", rank: number): boolean => {
      const loadOf = ({ round }: History): number => round[load] / (round.samplesCount || 1);
      const usual = others.map(loadOf).sort((left, right) => left - right)[rank] ?? 0;
      return loadOf(own) >= busyTimes * usual;
    };
    const { backlog, cpuPercent, samplesCount, sentBytesPerSecond } = own.round;
    if (samplesCount === 0) return undefined;
    const usesCpu = cpuPercent >= busyCpuPercent * samplesCount;
    if (usesCpu && exceeds("cpuPercent", (others.length - 1) >> 1)) return "cpu";
    if (sentBytesPerSecond < busyBytesPerSecond * samplesCount) return undefined;
    const hasBacklog = 2 * backlog.samplesCount > samplesCount;
    if (!hasBacklog || backlog.pauseMs / backlog.samplesCount > this.#thresholdMs) return undefined;
    // Of two peers, one that sends as much without a delay shows that this uplink is worse.
    return exceeds("sentBytesPerSecond", others.length >> 1) ? "uplink" : undefined;
  }

  #historyOf(id: BrokerId): History {
    const history = this.#brokers.get(id) ?? new History();
    this.#brokers.set(id, history);
    return history;
  }
}

/** Test writes show that a disk is slow while its partitions are idle or out of sync. */
function testWriteOf(
  brokerId: BrokerId,
  live: ReadonlyMap<BrokerId, LiveBroker>,
): readonly Sample[] {
  const syncs = new Map<BrokerId, number>();
  for (const [id, { report }] of live)
    if (report.syncMs !== undefined) syncs.set(id, report.syncMs);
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

function slownessIn(
  { waits, samplesCount, hasHung, wasFenced }: Round,
  thresholdMs: number,
  busy?: Busy,
): Finding | undefined {
  if (wasFenced && !hasHung && busy !== "cpu")
    return { cause: "response", reason: "it keeps being fenced" };
  // One long pause is left to the session timeout.
  if (samplesCount === 0) return undefined;
  if (hasHung && busy !== "cpu") return { cause: "disk", reason: "its disk keeps hanging" };
  for (const measure of busy === undefined ? MEASURES : MEASURES_IF_BUSY[busy]) {
    const { waitMs = 0, usualMs = 0, count = 1 } = waits.get(measure) ?? {};
    if (waitMs / count <= thresholdMs || !isMuchFaster(usualMs, waitMs)) continue;
    const [own, usual] = [Math.round(waitMs / count), Math.round(usualMs / count)];
    const reason = `${WAITED_FOR[measure]} in ${own} ms, and the others take ${usual} ms`;
    return { cause: measure === "test" ? "disk" : measure, reason };
  }
  return undefined;
}
