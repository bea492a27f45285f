/** What five seconds of reports show of one broker: whether it was slow, and not merely busy. */
import type { PeerReport, SetAsideBroker, Wait } from "../../model/set-aside.ts";
import { isMuchFaster, SLOW } from "../../model/slow-brokers.ts";

const { busyBytesPerSecond, busyCpuPercent, busyTimes } = SLOW.verdicts;

/** The most specific one comes first: a broker that answers late also writes late. */
const MEASURES = {
  hang: { cause: "disk", text: "its disk keeps hanging" },
  fencing: { cause: "response", text: "it keeps being fenced" },
  response: { cause: "response", text: "it answers its peers" },
  disk: { cause: "disk", text: "its disk stores a write" },
  test: { cause: "disk", text: "its disk stores a test write" },
  replication: { cause: "replication", text: "it replicates a write" },
} as const;
type Measure = keyof typeof MEASURES;

/** The measures that a busy CPU or a full uplink explains. */
const EXCUSED: Readonly<Record<"cpu" | "uplink", readonly Measure[]>> = {
  // A leader times its disk and its followers on one event loop, so a lack of CPU delays both alike.
  cpu: ["hang", "fencing", "response", "test", "replication"],
  uplink: ["response", "replication"],
};

export type Sample = Omit<Wait, "cause"> & { readonly cause: Measure };
export type Finding = Pick<SetAsideBroker, "cause" | "reason">;

export class Round {
  /** The broker was silent, fenced or at a failed link for a part of the round. */
  isDisturbed = false;
  readonly #waits = new Map<Measure, { waitMs: number; usualMs: number; count: number }>();
  readonly #load = { samplesCount: 0, cpuPercent: 0, sentBytesPerSecond: 0 };
  readonly #backlog = { samplesCount: 0, pauseMs: 0 };

  /** Pings are reported only in comparison with a third broker. */
  get hasComparison(): boolean {
    return this.#waits.has("response");
  }

  addWait({ cause, usualMs, waitMs }: Sample): void {
    const sum = this.#waits.get(cause) ?? { waitMs: 0, usualMs: 0, count: 0 };
    sum.waitMs += waitMs;
    sum.usualMs += usualMs;
    sum.count++;
    this.#waits.set(cause, sum);
  }

  addLoad({ cpuPercent, uplink }: PeerReport): void {
    this.#load.samplesCount++;
    this.#load.cpuPercent += cpuPercent;
    this.#load.sentBytesPerSecond += uplink?.bytesPerSecond ?? 0;
    if (uplink?.backlogPauseMs === undefined) return;
    this.#backlog.samplesCount++;
    this.#backlog.pauseMs += uplink.backlogPauseMs;
  }

  /** With the other brokers' rounds, a load that exceeds theirs excuses the broker. */
  slowness(thresholdMs: number, others: readonly Round[] | undefined): Finding | undefined {
    const excused = others === undefined ? [] : this.#excused(thresholdMs, others);
    for (const measure of Object.keys(MEASURES) as Measure[]) {
      const { waitMs = 0, usualMs = 0, count = 1 } = this.#waits.get(measure) ?? {};
      const isSlow = waitMs / count > thresholdMs && isMuchFaster(usualMs, waitMs);
      if (!isSlow || excused.includes(measure)) continue;
      const { cause, text } = MEASURES[measure];
      const [own, usual] = [Math.round(waitMs / count), Math.round(usualMs / count)];
      const times = Number.isFinite(own) ? ` in ${own} ms, and the others take ${usual} ms` : "";
      return { cause, reason: text + times };
    }
    return undefined;
  }

  /** The clients that saturate a broker would saturate its successor too, and so on around the cluster. */
  #excused(thresholdMs: number, others: readonly Round[]): readonly Measure[] {
    const mean = (round: Round, load: "cpuPercent" | "sentBytesPerSecond"): number =>
      round.#load[load] / (round.#load.samplesCount || 1);
    const exceeds = (load: Parameters<typeof mean>[1], least: number, rank: number): boolean => {
      const loads = others.map((other) => mean(other, load)).sort((left, right) => left - right);
      return mean(this, load) >= Math.max(least, busyTimes * (loads[rank] ?? 0));
    };
    if (exceeds("cpuPercent", busyCpuPercent, (others.length - 1) >> 1)) return EXCUSED.cpu;
    const { pauseMs, samplesCount } = this.#backlog;
    const hasBacklog = 2 * samplesCount > this.#load.samplesCount;
    if (!hasBacklog || pauseMs / samplesCount > thresholdMs) return [];
    // Of two peers, one that sends as much without a delay shows that this uplink is worse.
    return exceeds("sentBytesPerSecond", busyBytesPerSecond, others.length >> 1)
      ? EXCUSED.uplink
      : [];
  }
}
