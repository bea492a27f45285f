import type { Timers } from "../../../ports/clock.ts";

/** Gives undefined after `limitMs`. The work continues. */
export function inTime<Result>(
  timers: Timers,
  limitMs: number,
  work: Promise<Result>,
): Promise<Result | undefined> {
  return new Promise((resolve, reject) => {
    const timer = timers.after(limitMs, () => resolve(undefined));
    work.finally(() => timer.cancel()).then(resolve, reject);
  });
}
