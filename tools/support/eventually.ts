import { setTimeout as sleep } from "node:timers/promises";

/**
 * Waits for a condition, not for a time; throws after `withinMs` (default 120,000), which a machine that
 * is busy with other things does not reach. A benchmark that times the wait passes a short `periodMs`.
 */
export async function eventually(
  what: string,
  condition: () => boolean | Promise<boolean>,
  withinMs = 120_000,
  periodMs = 20,
): Promise<void> {
  const deadline = performance.now() + withinMs;
  while (!(await condition())) {
    if (performance.now() > deadline) throw new Error(`not within ${withinMs} ms: ${what}`);
    await sleep(periodMs);
  }
}
