/** A seed's faults. They are drawn before the run, so leaving one out does not change the others. */

import { Prng } from "../../core/base/prng.ts";
import { compareText } from "../../core/base/text.ts";
import type { FaultClass } from "../options.ts";

/** A kind that is listed twice is drawn twice as often. */
const KINDS = {
  brokers: ["kill broker", "power loss", "restart broker", "freeze broker"],
  network: ["isolate broker", "split brokers", "isolate process", "lose response", "lose response"],
  processes: ["crash process", "crash process", "crash process", "freeze process"],
} as const satisfies Record<FaultClass, readonly string[]>;

/**
 * A step of a process: it sent records, a commit or an acknowledgement; it got records or the
 * response to a send; or its own code began to wait for a timer.
 */
export type Step = "write" | "receive" | "wait";

export interface Fault {
  readonly kind: (typeof KINDS)[FaultClass][number];
  /** Since the test began, without skipped time. */
  readonly atMs: number;
  readonly durationMs: number;
  /** From `atMs` on, the fault waits for the `count`th of these steps. Random times rarely hit one. */
  readonly steps: readonly Step[];
  readonly count: number;
  /** Picks the broker or process, modulo their number, if no step does. */
  readonly target: number;
  /** Set for a fault that ignores `atMs`, and has a place in the backlog that `heal` finds. */
  readonly inBacklog?: BacklogPlace;
}

/** Commits show progress only every few seconds, so some faults count the handlers' steps instead. */
interface BacklogPlace {
  /** The fault waits until this share of the backlog is committed. */
  readonly share: number;
  /** It then waits for this many more steps per record of the backlog. */
  readonly stepsPerRecord: number;
}

const STEPS: readonly (readonly Step[])[] = [
  [],
  ["write"],
  ["receive"],
  ["write", "wait"],
  ["write", "receive", "wait"],
];
const LONGEST_MS: Partial<Record<Fault["kind"], number>> = {
  // Can outlast the default session of a group member, and the lock on a queue's record.
  "freeze process": 60_000,
  "isolate process": 4_000,
  "crash process": 3_000,
};
const HORIZON_MS = 86_400_000;
/** Longer than the default interval of automatic commits. */
const WARM_UP_MS_MAX = 8_000;
/** A handler takes no step of its own, or several for each record. Each entry is the range of one fault. */
const STEPS_PER_RECORD = [0, 1, 2, 6];
const BACKLOG_PARTS = [0, 1, 2];

/** A crash stalls its group. Every third seed lets processes run first, so that it hits later work. */
export function drawWarmUpMs(seed: number, classes: readonly FaultClass[]): number {
  if (seed % 3 !== 0 || !classes.includes("processes")) return 0;
  return new Prng(seed).fork("warm-up").below(WARM_UP_MS_MAX);
}

export function drawFaults(
  seed: number,
  classes: readonly FaultClass[],
  warmUpMs: number,
): readonly Fault[] {
  if (classes.length === 0) return [];
  const prng = new Prng(seed).fork("faults");
  const kinds = [...new Set(classes)].sort(compareText).flatMap((name) => KINDS[name]);
  const faults: Fault[] = [];
  const draw = (atMs: number): Fault => {
    const kind = prng.pick(kinds);
    const longMs = LONGEST_MS[kind] ?? 6_000;
    return {
      kind,
      atMs,
      durationMs: prng.between(100, prng.pick([1_000, longMs, longMs])),
      steps: kind === "lose response" ? ["write"] : prng.pick(STEPS),
      count: prng.between(1, prng.pick([2, 10])),
      target: prng.uint32(),
    };
  };
  // The first fault comes at once, for short tests. The gaps grow, so that long tests make progress.
  for (let atMs = 0; atMs < HORIZON_MS;) {
    faults.push(draw(atMs));
    atMs += prng.below(prng.pick([100, 1_000, 3_000]) + Math.floor(atMs / 5));
  }
  const stalls = ({ kind }: Fault): boolean => KINDS.processes.some((each) => each === kind);
  const delayMs = Math.max(0, warmUpMs - (faults.find(stalls)?.atMs ?? 0));
  const timed = faults.map((fault) =>
    stalls(fault) ? { ...fault, atMs: fault.atMs + delayMs } : fault,
  );
  const fraction = (): number => prng.uint32() / 2 ** 32;
  const places: BacklogPlace[] = [
    ...STEPS_PER_RECORD.map((most) => ({ share: 0, stepsPerRecord: most * fraction() })),
    ...BACKLOG_PARTS.map((part) => ({
      share: (part + fraction()) / BACKLOG_PARTS.length,
      stepsPerRecord: 0,
    })),
  ];
  const forBacklog = places.map((inBacklog): Fault => {
    const fault = draw(0);
    const steps: readonly Step[] =
      fault.kind === "lose response" ? fault.steps : ["write", "receive", "wait"];
    return { ...fault, steps, inBacklog };
  });
  return [...timed, ...forBacklog];
}
