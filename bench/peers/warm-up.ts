/** Repeats loads on a cluster until `plateau.ts` finds it warm, or a limit ends the warm-up. */
import { numberText } from "../report.ts";
import { FIGURES, type FigureName, type Readings, SIDES } from "./comparison.ts";
import type { Journal } from "./journal.ts";
import { hasPlateaued, type Pass, recentGain } from "./plateau.ts";
import { compilerSeconds } from "./programs.ts";
import type { Subject } from "./subject.ts";

const MAX_FAILED_PASSES = 3;

export interface WarmUpLimits {
  readonly warmSeconds: number;
  /** Default: `warmSeconds`. */
  readonly kafkaWarmSeconds?: number | undefined;
}

export function limitOf(side: Subject["side"], limits: WarmUpLimits): number {
  return (side === "kafka" ? limits.kafkaWarmSeconds : undefined) ?? limits.warmSeconds;
}

/** A load is judged by its first reading. Returns text that says how the warm-up ended. */
export async function warmUp(
  { side, pids }: Pick<Subject, "side" | "pids">,
  loads: ReadonlyMap<string, () => Promise<Readings>>,
  options: WarmUpLimits & { readonly journal: Journal },
): Promise<string> {
  const { journal } = options;
  const limit = limitOf(side, options);
  const jvms = side === "kafka" ? pids : [];
  const began = performance.now();
  const passes: Pass[] = [];
  let seconds = 0;
  let failedPasses = 0;
  let outcome: string | undefined;
  while (outcome === undefined) {
    const before = { seconds, compiled: compilerSeconds(jvms) };
    const rates = await runPass(SIDES[side], loads, journal);
    seconds = (performance.now() - began) / 1e3;
    const compilerCores = (compilerSeconds(jvms) - before.compiled) / (seconds - before.seconds);
    if (rates.length === loads.size) passes.push({ seconds, rates, compilerCores });
    else failedPasses++;
    if (hasPlateaued(passes)) outcome = "until its rates stopped rising";
    else if (failedPasses === MAX_FAILED_PASSES) outcome = "until failures ended the warm-up";
    else if (seconds >= limit)
      outcome = `until the limit of ${limit} s, so it may not be fully warm`;
  }
  const gain = recentGain(passes);
  const cores = jvms.length === 0 ? undefined : passes.at(-1)?.compilerCores;
  return [
    `${SIDES[side]} warmed up for ${Math.round(seconds)} s, ${outcome}.`,
    gain === undefined
      ? ""
      : ` Its rates changed by ${gain > 0 ? "+" : ""}${Math.round(gain * 100)}% over the second half.`,
    cores === undefined
      ? ""
      : ` Its JIT compilers last used ${Math.round(cores * 100)}% of a core.`,
  ].join("");
}

/** The rates of the loads that succeeded. A latency counts as its inverse. */
async function runPass(
  cluster: string,
  loads: ReadonlyMap<string, () => Promise<Readings>>,
  journal: Journal,
): Promise<readonly number[]> {
  const rates: number[] = [];
  for (const [name, load] of loads) {
    await journal.attempt(`${cluster}, ${name}, warm-up`, async () => {
      const [figure, value] = Object.entries(await load())[0] as [FigureName, number];
      const { more, unit } = FIGURES[figure];
      rates.push(more ? value : 1 / value);
      journal.say(`  ${cluster}, warm-up: ${name}: ${numberText(value)} ${unit}`);
    });
  }
  return rates;
}
