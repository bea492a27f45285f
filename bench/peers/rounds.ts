/** Warms clusters up, and samples them in alternating order. */
import { SIDES } from "./comparison.ts";
import type { Journal } from "./journal.ts";
import { LOADS, type Load, type LoadName, type SampleOptions } from "./loads.ts";
import { compilerSeconds } from "./programs.ts";
import type { Subject } from "./subject.ts";

/** A cluster is warm when its compiler threads together use less of a core than this. */
const IDLE_COMPILER_CORES = 0.05;
/** A shorter pass says too little about the compilers. */
const MIN_PASS_SECONDS = 15;

interface WarmUpOptions {
  readonly journal: Journal;
  readonly capSeconds: number;
}

/** Every second round is reversed, so that a steady drift of the machine cancels out. */
export function orderOf<Item>(items: readonly Item[], round: number): readonly Item[] {
  return round % 2 === 1 ? items : [...items].reverse();
}

export function loadsOf({ side }: Pick<Subject, "side">, names: readonly LoadName[]): LoadName[] {
  return names.filter((name) => (LOADS[name] as Load).sides.includes(side));
}

/** NATS is compiled ahead of time. */
export function hasJit({ side }: Pick<Subject, "side">): boolean {
  return side !== "nats" && side !== "natsSync";
}

export function compilerSecondsOf({ side, pids }: Pick<Subject, "side" | "pids">): number {
  return compilerSeconds(pids, side === "kafka" ? "jvm" : "v8");
}

/** Takes one sample of the load from each cluster that supports it. */
export async function sampleAll(
  subjects: readonly Subject[],
  name: LoadName,
  options: SampleOptions & { readonly round: number; readonly journal: Journal },
): Promise<void> {
  const { journal, round } = options;
  for (const subject of orderOf(subjects, round)) {
    if (loadsOf(subject, [name]).length === 0) continue;
    subject.isWarmingUp = false;
    await journal.attempt(`${SIDES[subject.side]}, ${name}, round ${round}`, async () =>
      journal.add(subject.side, round, await LOADS[name].sample(subject, options)),
    );
  }
}

/** Runs each load once, and discards the results. */
export async function warmOnce(
  subject: Subject,
  names: readonly LoadName[],
  options: SampleOptions & { readonly journal: Journal },
): Promise<void> {
  for (const name of loadsOf(subject, names)) {
    await options.journal.attempt(`${SIDES[subject.side]}, ${name}, warm-up`, () =>
      LOADS[name].sample(subject, options),
    );
  }
}

/** Repeats the loads until the JIT compilers are nearly idle for a whole pass, or up to the cap. */
export async function warmUntilCompiled(
  subject: Subject,
  names: readonly LoadName[],
  options: SampleOptions & WarmUpOptions,
): Promise<void> {
  const loads = loadsOf(subject, names).map((name) => () => warmOnce(subject, [name], options));
  if (loads.length === 0) return;
  options.journal.note(await repeatUntilCompiled(subject, loads, options));
}

/** Returns a sentence that says how the warm-up ended. */
export async function repeatUntilCompiled(
  subject: Pick<Subject, "side" | "pids">,
  loads: readonly (() => Promise<unknown>)[],
  { capSeconds, journal }: WarmUpOptions,
): Promise<string> {
  const began = performance.now();
  const mark = () => ({
    at: (performance.now() - began) / 1e3,
    used: compilerSecondsOf(subject),
  });
  const marks = [mark()];
  const failuresCount = journal.failures.length;
  for (let step = 1; ; step++) {
    await loads[(step - 1) % loads.length]?.();
    const now = mark();
    marks.push(now);
    const pass = marks
      .slice(0, -loads.length)
      .findLast(({ at }) => now.at - at >= MIN_PASS_SECONDS);
    const from = pass ?? (marks[0] as typeof now);
    const cores = (now.used - from.used) / (now.at - from.at);
    const usage = `${Math.round(cores * 100)}% of a core`;
    const isIdle = pass !== undefined && subject.pids.length > 0 && cores < IDLE_COMPILER_CORES;
    const isCapped = now.at >= capSeconds && step >= loads.length;
    if (isIdle || isCapped || journal.failures.length - failuresCount >= loads.length) {
      const outcome = isIdle ? "until its JIT compilers were nearly idle" : "and hit the cap";
      const rest = subject.pids.length === 0 ? "" : ` The compilers last used ${usage}.`;
      return `${SIDES[subject.side]} warmed up for ${Math.round(now.at)} s, ${outcome}.${rest}`;
    }
    if (step % loads.length === 0) journal.say(`  the JIT compilers use ${usage}`);
  }
}
