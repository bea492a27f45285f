/** Warms clusters up, and samples them in alternating order. */
import { orderOf } from "../in-turn.ts";
import { SIDES } from "./comparison.ts";
import type { Journal } from "./journal.ts";
import { LOADS, type Load, type LoadName } from "./loads.ts";
import type { SampleOptions, Subject } from "./subject.ts";
import { type WarmUpLimits, warmUp } from "./warm-up.ts";

export const PRIMING_SECONDS = 2;

export function loadsOf({ side }: Pick<Subject, "side">, names: readonly LoadName[]): LoadName[] {
  return names.filter((name) => (LOADS[name] as Load).sides.includes(side));
}

/** NATS is compiled ahead of time. */
export function hasJit({ side }: Pick<Subject, "side">): boolean {
  return side !== "nats" && side !== "natsSync";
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
    // That cluster reports figures of its own, which count as Ottla's.
    const side = subject.side === "sendfile" ? "ottla" : subject.side;
    await journal.attempt(`${SIDES[subject.side]}, ${name}, round ${round}`, async () => {
      const load: Load = LOADS[name];
      // The cluster has rested while the others were sampled.
      subject.isWarmingUp = true;
      const seconds = Math.min(options.seconds, PRIMING_SECONDS);
      if (load.isUnprimed !== true) await load.sample(subject, { ...options, seconds });
      subject.isWarmingUp = false;
      journal.add(side, round, await load.sample(subject, options), subject.generatorShare);
    });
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

/** One warm-up serves all loads of a cluster. */
export async function warmFully(
  subject: Subject,
  names: readonly LoadName[],
  options: SampleOptions & WarmUpLimits & { readonly journal: Journal },
): Promise<void> {
  const loads = new Map(
    loadsOf(subject, names).map((name) => [
      name,
      () => (LOADS[name] as Load).sample(subject, options),
    ]),
  );
  if (loads.size > 0) options.journal.note(await warmUp(subject, loads, options));
}
