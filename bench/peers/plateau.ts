/**
 * Decides whether a cluster's rates have stopped rising. A JVM on few cores climbs for about ten
 * minutes, by less from one pass to the next than the noise. The rule therefore fits a trend to the
 * whole second half of the warm-up.
 */

const MIN_SECONDS = 120;
const MIN_PASSES = 3;
/** The most that the mean trend may gain over the second half. */
const FLAT = Math.log(1.05);
/** A gain of this size must be ruled out despite the noise, and no single load may show it. */
const STEEP = Math.log(1.25);
const STANDARD_ERRORS = 3;
/** A JVM's rate can stay level for minutes while its compilers work through their queue. */
const IDLE_COMPILER_CORES = 0.1;

/** One run of every load. */
export interface Pass {
  /** From the start of the warm-up to the end of the pass. */
  readonly seconds: number;
  /** One positive rate for each load, in any unit. */
  readonly rates: readonly number[];
  /** Used by the JVM's compiler threads during the pass, or 0. */
  readonly compilerCores: number;
}

/** Logarithms of the factor by which a fitted line rises. */
interface Trend {
  readonly gain: number;
  readonly error: number;
}

export function hasPlateaued(passes: readonly Pass[]): boolean {
  const trends = trendsOf(passes);
  const last = passes.at(-1);
  if (last === undefined || trends.length === 0) return false;
  if (last.seconds < MIN_SECONDS || last.compilerCores >= IDLE_COMPILER_CORES) return false;
  const gain = mean(trends.map((trend) => trend.gain));
  const error = Math.hypot(...trends.map((trend) => trend.error)) / trends.length;
  return (
    gain < FLAT &&
    gain + STANDARD_ERRORS * error < STEEP &&
    trends.every((trend) => trend.gain < STEEP)
  );
}

/** The mean change of the rates over the second half, such as 0.1. Undefined if it is too short. */
export function recentGain(passes: readonly Pass[]): number | undefined {
  const trends = trendsOf(passes);
  return trends.length === 0 ? undefined : Math.expm1(mean(trends.map(({ gain }) => gain)));
}

/** A least-squares line through the logarithms of each load's rates. */
function trendsOf(passes: readonly Pass[]): readonly Trend[] {
  const half = passes.slice(Math.floor(passes.length / 2));
  const count = half.length;
  if (count < MIN_PASSES) return [];
  const timeOf = (index: number): number => (index + 0.5) / count - 0.5;
  const variance = mean(half.map((_, index) => timeOf(index) ** 2));
  return (half[0] as Pass).rates.map((_, load) => {
    const logs = half.map(({ rates }) => Math.log(rates[load] as number));
    const level = mean(logs);
    const gain = mean(logs.map((log, index) => log * timeOf(index))) / variance;
    const noise = mean(logs.map((log, index) => (log - level - gain * timeOf(index)) ** 2));
    return { gain, error: Math.sqrt(noise / (count - 2) / variance) };
  });
}

function mean(values: readonly number[]): number {
  return values.reduce((sum, value) => sum + value, 0) / values.length;
}
