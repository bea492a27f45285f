/**
 * Injects one fault at a time: waits for a healthy cluster under load, starts the fault, heals it and
 * measures its cost. A fault that could not be injected, or had nothing to disturb, is `unknown`. It
 * is retried once and then reported. A cluster that does not recover fails the run.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { Prng } from "../../src/core/base/prng.ts";
import type { HistoryWriter } from "../history/format.ts";
import type { FaultKind, InjectedFault } from "./faults/fault-kind.ts";
import { flush } from "./faults/network-faults.ts";
import { type Leadership, needlessMoves } from "./leaderships.ts";
import { RECOVERY_MS, recover, unrecovered } from "./recovery.ts";
import type { ClusterView, Stage } from "./stage.ts";
import { until } from "./waiting.ts";

export interface FaultResult {
  readonly fault: string;
  readonly outcome: "made" | "unknown";
  readonly targets: readonly number[];
  readonly detail: string;
  /** Longest time between two acknowledgements of one partition, over the fault and its end. */
  readonly gapMs: number;
  /** From the beginning of healing until every replica is in sync; undefined if it never was. */
  readonly wholeMs: number | undefined;
  readonly acknowledged: number;
  /** The promise that the cluster broke, which makes the run invalid. */
  readonly violation?: string;
}

interface Attempt extends FaultResult {
  /** Needless leader changes, and what the fault's own check found while it lasted. */
  readonly complaints?: readonly string[];
}

export interface NemesisOptions {
  readonly stage: Stage;
  readonly history: HistoryWriter;
  /** Acknowledgements a second without which a fault proves nothing. */
  readonly leastPerSecond: number;
}

const WARM_UP_MS = 60_000;
const RATE_WINDOW_MS = 1_000;
/** Longer than it should take: then it is said what took so long. */
const SLOW_MS = 6_000;
/** Acknowledgements of every partition after which it counts as working again. */
const RECOVERED_ACKS = 20;

export class Nemesis {
  readonly #options: NemesisOptions;

  constructor(options: NemesisOptions) {
    this.#options = options;
  }

  /** Never rejects. */
  async strike(kind: FaultKind, prng: Prng): Promise<FaultResult> {
    const { stage } = this.#options;
    const obstacle = kind.obstacle(stage.cluster.site);
    if (obstacle !== undefined) return unknown(kind, obstacle);
    const seed = prng.uint32();
    const first = await this.#try(kind, new Prng(seed));
    if (first.violation !== undefined) return first;
    if (first.outcome === "unknown") {
      stage.say(`${kind.name}: unknown, ${first.detail}; once more`);
      return await this.#try(kind, prng.fork("second"));
    }
    if (!first.complaints?.length) return first;
    // A busy host can stall one broker at any time, which rightly moves its leaders. A complaint
    // counts only if the same fault causes one again.
    stage.say(`${kind.name}: ${first.detail}; once more`);
    const second = await this.#try(kind, new Prng(seed));
    if (second.violation !== undefined || !second.complaints?.length) return second;
    return {
      ...second,
      violation: `${kind.name} went wrong twice: ${second.complaints.join("; ")}`,
    };
  }

  async #try(kind: FaultKind, prng: Prng): Promise<Attempt> {
    const { history, stage } = this.#options;
    const { cluster, load } = stage;
    const { events, lacking } = await recover(stage);
    for (const event of events) stage.say(event);
    if (lacking !== undefined)
      return { ...unknown(kind, lacking), violation: unrecovered(lacking) };
    const ready = await this.#ready();
    if (typeof ready === "string") return unknown(kind, ready);
    const before = { acknowledged: load.acknowledged, failed: load.failed };
    load.resetGaps();
    const fault = (phase: "begin" | "end", targets: readonly string[]): void => {
      const line = { p: "nemesis", type: "info", f: "fault", kind: kind.name } as const;
      history.write({ ...line, targets, phase });
    };
    fault("begin", []);
    let injected: InjectedFault;
    try {
      injected = await kind.inject({ cluster, prng, view: ready.view, stage });
    } catch (thrown) {
      fault("end", []);
      await this.#repair();
      return unknown(kind, `it could not be made: ${oneLine(thrown)}`);
    }
    const beganMs = performance.now();
    const [found] = await Promise.all([injected.watch?.().catch(oneLine), sleep(injected.holdMs)]);
    const healing = performance.now();
    const told = [injected.detail, `held ${((healing - beganMs) / 1000).toFixed(1)} s`];
    try {
      const seen = await injected.heal();
      if (seen !== undefined) told.push(seen);
    } catch (thrown) {
      told.push(`it could not be healed: ${oneLine(thrown)}`);
      await this.#repair();
    }
    fault(
      "end",
      injected.targets.map((id) => `broker-${id}`),
    );
    const recovery = await recover(stage);
    const wholeMs = performance.now() - healing;
    told.push(...recovery.events);
    if (wholeMs > SLOW_MS && stage.lastLacking !== "")
      told.push(`last to come was ${stage.lastLacking}`);
    const missing = recovery.lacking ?? (await this.#stalled());
    const moves = kind.onlySlows ? await this.#movesSince(ready.leaderships) : [];
    const complaints = found === undefined ? moves : [found, ...moves];
    const result = {
      fault: kind.name,
      outcome: "made",
      targets: injected.targets,
      detail: [...told, ...complaints].join("; "),
      gapMs: Math.max(...load.partitions.map((each) => load.longestGapMs(each))),
      acknowledged: load.acknowledged - before.acknowledged,
    } as const;
    if (missing !== undefined) {
      return { ...result, wholeMs: undefined, violation: `${kind.name}: ${unrecovered(missing)}` };
    }
    const failed = load.failed - before.failed;
    if (!kind.onlySlows || failed === 0) return { ...result, wholeMs, complaints };
    const codes = [...load.failures.keys()].join(", ");
    return { ...result, wholeMs, violation: `${kind.name} failed ${failed} sends (${codes})` };
  }

  async #movesSince(before: readonly Leadership[]): Promise<readonly string[]> {
    try {
      return needlessMoves(before, await this.#options.stage.leaderships());
    } catch (thrown) {
      return [`the leaders are unknown: ${oneLine(thrown)}`];
    }
  }

  /** The view to begin with, or why a fault would prove nothing. */
  async #ready(): Promise<{ view: ClusterView; leaderships: readonly Leadership[] } | string> {
    const { leastPerSecond, stage } = this.#options;
    let perSecond = 0;
    const flows = await until(
      async () => {
        const before = stage.load.acknowledged;
        await sleep(RATE_WINDOW_MS);
        perSecond = ((stage.load.acknowledged - before) * 1_000) / RATE_WINDOW_MS;
        return perSecond >= leastPerSecond;
      },
      { timeoutMs: WARM_UP_MS, periodMs: 0 },
    );
    if (!flows) return `only ${perSecond} records a second, at least ${leastPerSecond} are wanted`;
    try {
      return { view: await stage.view(), leaderships: await stage.leaderships() };
    } catch (thrown) {
      return `nobody says who leads: ${oneLine(thrown)}`;
    }
  }

  /** Waits for acknowledgements on every partition. Returns which have none, if any. */
  async #stalled(): Promise<string | undefined> {
    const { load } = this.#options.stage;
    const { partitions } = load;
    const counts = partitions.map((each) => load.acks(each));
    const stalled = (): readonly number[] =>
      partitions.filter((each) => load.acks(each) - (counts[each] as number) < RECOVERED_ACKS);
    const flows = await until(() => stalled().length === 0, {
      timeoutMs: RECOVERY_MS,
      periodMs: 20,
    });
    return flows ? undefined : `partitions ${stalled().join(", ")} take no records`;
  }

  /** Takes back everything that a fault may have left behind, whichever it was. */
  async #repair(): Promise<void> {
    const { cluster } = this.#options.stage;
    for (const id of cluster.ids) {
      cluster.shim(id).calm();
      try {
        const { paused, running } = await cluster.state(id);
        if (paused) await cluster.unpause(id);
        if (!running) await cluster.start([id]);
        await cluster.limitCpu([id]);
        await cluster.limitMemory(id);
        // Refused where it is connected.
        await cluster.connect(id).catch(() => undefined);
      } catch (thrown) {
        this.#options.stage.say(`broker ${id} could not be repaired: ${oneLine(thrown)}`);
      }
    }
    await flush(cluster);
  }
}

function unknown({ name }: FaultKind, detail: string): FaultResult {
  const nothing = { targets: [], gapMs: 0, wholeMs: undefined, acknowledged: 0 };
  return { fault: name, outcome: "unknown", detail, ...nothing };
}

export function oneLine(thrown: unknown): string {
  const text = thrown instanceof Error ? thrown.message : String(thrown);
  return (text.split("\n")[0] ?? "").slice(0, 300);
}
