/** `npm run streams`: compares random topologies with a batch computation. */
import { Command, InvalidArgumentError, Option } from "commander";
import { batchResults } from "./batch.ts";
import type { Case } from "./case.ts";
import { randomCase, withTiming } from "./generate.ts";
import { checkOnBrokers } from "./on-brokers.ts";
import { checkOnDriver } from "./on-driver.ts";
import { checkOnStandby } from "./on-standby.ts";
import { describeCase, shrink } from "./shrink.ts";

interface Options {
  readonly from: number;
  readonly seeds?: number;
  readonly minutes?: number;
  readonly brokers?: boolean;
  readonly standby?: boolean;
  readonly loops?: boolean;
  readonly faults: boolean;
  readonly shrink?: number;
  readonly failures: number;
}

function matching(pattern: RegExp, allowed: string): (text: string) => number {
  return (text) => {
    if (!pattern.test(text)) throw new InvalidArgumentError(`It must be ${allowed}.`);
    return Number(text);
  };
}

const whole = matching(/^\d+$/, "a whole number");
const positive = matching(/^[1-9]\d*$/, "a whole number above 0");
const options = new Command("streams")
  .description("Compare the results of random topologies with a batch computation.")
  .option("--from <seed>", "the first seed", positive, 1)
  .option("--seeds <n>", "number of seeds (default: 1000, or 10 with --brokers)", positive)
  .option(
    "--minutes <n>",
    "try seeds for this long",
    matching(/^(?=.*[1-9])\d*\.?\d+$/, "a number above 0"),
  )
  .option("--brokers", "run on simulated brokers instead of TestDriver")
  .addOption(
    new Option("--standby", "lose the site twice, and fail over to a cut").implies({
      brokers: true,
    }),
  )
  .option("--loops", "only topologies in which both sides of a keyBy meet again")
  .option("--no-faults", "with --brokers: one broker and no faults, which is faster")
  .option(
    "--shrink <runs>",
    "runs to spend on shrinking a failure (default: 1000, or 20 with --brokers)",
    whole,
  )
  .option("--failures <n>", "stop after this many failed seeds", positive, 1)
  .parse()
  .opts<Options>();

function failureOf(given: Case): Promise<string | undefined> {
  const check = options.brokers
    ? (options.standby ? checkOnStandby : checkOnBrokers)(given, { hasFaults: options.faults })
    : checkOnDriver(given);
  return check.then(() => undefined, String);
}

const { from, minutes = Number.POSITIVE_INFINITY } = options;
const seeds =
  options.seeds ?? (options.minutes ? Number.POSITIVE_INFINITY : options.brokers ? 10 : 1_000);
const endMs = performance.now() + 60_000 * minutes;
const steps = { all: 0, last: 0, nothing: 0 };
let failures = 0;
let seed = from;
for (; seed < from + seeds && performance.now() < endMs && failures < options.failures; seed++) {
  const plain = randomCase(seed, options.loops);
  const given = options.brokers ? plain : withTiming(plain);
  for (const { defined } of batchResults(given).values()) steps[defined]++;
  let failure = await failureOf(given);
  if (failure === undefined) continue;
  failures++;
  const fails = async (smaller: Case): Promise<boolean> => {
    const found = await failureOf(smaller);
    failure = found ?? failure;
    return found !== undefined;
  };
  const small = await shrink(given, fails, options.shrink ?? (options.brokers ? 20 : 1_000));
  console.log(`Seed ${seed}: ${failure}\n${describeCase(small)}\n`);
}
console.log(`Seeds ${from} to ${seed - 1}: ${failures} failed.`);
console.log(
  `Steps compared in full: ${steps.all}, by their last rows: ${steps.last}, only for dropped records: ${steps.nothing}.`,
);
process.exitCode = failures > 0 ? 1 : 0;
