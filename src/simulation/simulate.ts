/** Runs a test for each seed, checks that it repeats, and shrinks the first failure. */
import { requireNode } from "../adapters/system/runtime.ts";
import { OttlaError } from "../core/model/errors.ts";
import { drawFaults, drawWarmUpMs, type Fault } from "./faults/plan.ts";
import { shrinkFaults } from "./faults/shrink.ts";
import { checkFunction, parseSimulateOptions, type SimulateOptions, seed } from "./options.ts";
import { divergenceError, failureError } from "./report/failure-report.ts";
import { failsAlike, type Outcome } from "./report/outcome.ts";
import { runOnce } from "./run/run-once.ts";
import { currentGuest } from "./sandbox/guest.ts";
import type { SeedResult, Simulation } from "./types.ts";

const SEEDS_WITH_FAULTS = 20;
/** A count and not a time, so that a replay shrinks to the same faults. */
const SHRINK_RUNS_MAX = 60;
const WORK_UNDER_FAULTS_MIN = 0.5;

type Play = (faults: readonly Fault[]) => Promise<Outcome>;

/**
 * Runs `test` against a new simulated cluster for each seed. Rejects with a `SimulationError` at the
 * first seed that fails. Some seeds run more than once, so `test` must create all of its own state.
 */
export async function simulate(
  options: SimulateOptions,
  test: (sim: Simulation) => unknown,
): Promise<SeedResult[]> {
  requireNode("ottla/simulation");
  const parsed = parseSimulateOptions(options);
  checkFunction("test", test);
  if (currentGuest() !== undefined) {
    throw new OttlaError("INVALID_REQUEST", "simulate() was called inside a simulation");
  }
  const replayed = process.env["OTTLA_SEED"] ?? "";
  const isReplay = replayed !== "";
  const results: SeedResult[] = [];
  for (const each of isReplay ? [seed(replayed, "OTTLA_SEED")] : seedsOf(parsed)) {
    const play: Play = (faults) => runOnce({ seed: each, faults, options: parsed, test });
    const { outcome, plan } = await playSeed(each, parsed, play);
    if (
      parsed.checkDeterminism !== false &&
      outcome.failure?.isEscape !== true &&
      (outcome.failure || results.length === 0)
    ) {
      const second = await play(plan);
      if (second.failure?.isEscape) throw failureError(second, { isReplay });
      if (second.traceHash !== outcome.traceHash || !failsAlike(outcome, second)) {
        throw divergenceError(outcome, second);
      }
    }
    if (outcome.failure !== undefined) {
      if (outcome.failure.isEscape || parsed.shrink === false)
        throw failureError(outcome, { isReplay });
      throw failureError(await shrink(outcome, play), { isReplay, shrunkFrom: outcome });
    }
    const { faults, traceHash, virtualMs, workUnderFaults } = outcome;
    results.push({ seed: each, virtualMs, faults, workUnderFaults, traceHash });
  }
  if (parsed.faults?.length) warnOfFewFaults(results);
  return results;
}

/** A test that is over within its warm-up runs again, with a warm-up that fits. */
async function playSeed(
  each: number,
  { faults = [] }: SimulateOptions,
  play: Play,
): Promise<{ readonly outcome: Outcome; readonly plan: readonly Fault[] }> {
  const warmUpMs = drawWarmUpMs(each, faults);
  const plan = drawFaults(each, faults, warmUpMs);
  const outcome = await play(plan);
  if (outcome.failure || warmUpMs <= outcome.workloadMs) return { outcome, plan };
  const fitted = drawFaults(each, faults, warmUpMs % Math.max(1, outcome.workloadMs));
  return { outcome: await play(fitted), plan: fitted };
}

function warnOfFewFaults(results: readonly SeedResult[]): void {
  const share = results.reduce((sum, each) => sum + each.workUnderFaults, 0) / results.length;
  if (share >= WORK_UNDER_FAULTS_MIN) return;
  process.emitWarning(
    `The test passed, but only ${Math.floor(100 * share)}% of its work ran under faults. Keep the workload going for longer, and let consumers commit it, before sim.heal().`,
    "SimulationWarning",
  );
}

function seedsOf({ faults = [], seeds }: SimulateOptions): readonly number[] {
  if (typeof seeds === "object") return seeds;
  const length = seeds ?? (faults.length > 0 ? SEEDS_WITH_FAULTS : 1);
  return Array.from({ length }, (_, index) => index + 1);
}

async function shrink(failed: Outcome, play: Play): Promise<Outcome> {
  if (failed.plan.length === 0) return failed;
  let smallest = failed;
  let runsCount = 0;
  await shrinkFaults(failed.plan, async (faults) => {
    if (++runsCount > SHRINK_RUNS_MAX) return false;
    const outcome = await play(faults);
    if (!failsAlike(failed, outcome)) return false;
    smallest = outcome;
    return true;
  });
  return smallest;
}
