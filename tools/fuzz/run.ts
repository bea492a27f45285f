/**
 * `npm run fuzz -- [--only PART] [--inputs N] [--seed N]`: damaged frames to the codec of Kafka's
 * protocol, hostile streams to its connections with a broker behind them, damaged messages to the SASL
 * parsers, and a search for costly requests.
 */
import { Command, Option } from "commander";
import { integer } from "../../src/cli/arguments.ts";
import { type Finding, isTooCostly, searchCosts } from "./cost/search.ts";
import { searchHttpCosts } from "./http/search.ts";
import { fuzzKafkaConnection } from "./kafka-connection.ts";
import { fuzzKafkaWire } from "./kafka-wire.ts";
import { fuzzSasl } from "./sasl.ts";

const positive = integer(1, Number.MAX_SAFE_INTEGER);
const { only, inputs, match, seed, variations } = new Command("fuzz")
  .description(
    "Send malformed input to the Kafka protocol codec, the SASL parsers and an in-memory broker's connections, and search for costly requests.",
  )
  .addOption(
    new Option("--only <part>", "fuzz only this part").choices([
      "codec",
      "connection",
      "sasl",
      "cost",
      "http",
    ]),
  )
  .option("--inputs <n>", "number of inputs per part", positive, 10_000_000)
  .option(
    "--match <pattern>",
    "cost and http: only the requests and loads with a matching name",
    (text) => new RegExp(text),
  )
  .option("--variations <n>", "cost and http: variations of the costliest requests", positive, 200)
  .option("--seed <n>", "seed of the inputs", positive, 1)
  .exitOverride(({ exitCode }) => process.exit(exitCode === 0 ? 0 : 2))
  .parse()
  .opts<{ only?: string; inputs: number; match?: RegExp; seed: number; variations: number }>();
const PROGRESS_COUNT = 1_000_000;
let shown = 0;

if (only === undefined || only === "codec") {
  const startedMs = Date.now();
  const result = fuzzKafkaWire({ seed, inputs, onProgress });
  report("codec", result.inputs, startedMs);
  console.log(`${result.accepted} read, ${result.refused} refused, none thrown`);
  list(result.refusals);
}
if (only === undefined || only === "connection") {
  shown = 0;
  const startedMs = Date.now();
  const result = await fuzzKafkaConnection({ seed, inputs, onProgress });
  report("connection", result.inputs, startedMs);
  console.log(`${result.answers} answered, no defect; disconnections by reason:`);
  list(result.disconnected);
}
if (only === undefined || only === "sasl") {
  shown = 0;
  const startedMs = Date.now();
  const outcomes = fuzzSasl({ seed, inputs, onProgress });
  report("sasl", inputs, startedMs);
  console.log("none thrown, no damaged proof accepted; outcomes:");
  list(outcomes);
}
for (const [name, search] of Object.entries({ cost: searchCosts, http: searchHttpCosts })) {
  if (only !== undefined && only !== name) continue;
  const startedMs = Date.now();
  const onFinding = (finding: Finding): void => console.error(lineOf(finding));
  const findings = await search({ seed, match, variationsCount: variations, onFinding });
  report(name, findings.length, startedMs);
  const failed = findings.filter(isTooCostly);
  console.log(
    failed.length === 0 ? "all within the limits; the longest turns:" : "beyond the limits:",
  );
  const longest = findings.sort((left, right) => right.turnMs - left.turnMs).slice(0, 10);
  for (const finding of failed.length === 0 ? longest : failed) console.log(lineOf(finding));
  if (failed.length > 0) process.exitCode = 1;
}

function lineOf({ cpuMs, defects, input, outcomes, peakBytes, turnMs }: Finding): string {
  const cell = (value: number): string => value.toFixed(0).padStart(5);
  const costs = `${cell(turnMs)} ms turn ${cell(cpuMs)} ms CPU ${cell(peakBytes / 2 ** 20)} MiB`;
  return `${costs}  ${input}: ${[...outcomes, ...defects].join(", ")}`;
}

function onProgress(done: number): void {
  if (process.stderr.isTTY) process.stderr.write(`\r${done} of ${inputs}`);
  else if (done - shown >= PROGRESS_COUNT) {
    shown = done;
    process.stderr.write(`${done} of ${inputs}\n`);
  }
}

function report(what: string, count: number, startedMs: number): void {
  const seconds = (Date.now() - startedMs) / 1_000;
  console.log(`${what}: ${count} inputs of seed ${seed} in ${seconds.toFixed(1)} s`);
}

function list(kinds: ReadonlyMap<string, number>): void {
  const sorted = [...kinds].sort(([, left], [, right]) => right - left);
  for (const [kind, count] of sorted) console.log(`${String(count).padStart(10)}  ${kind}`);
}
