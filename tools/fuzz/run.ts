/**
 * `npm run fuzz -- [--only codec|connection|sasl] [--inputs N] [--seed N]`: damaged frames to the codec of
 * Kafka's protocol, and hostile streams to its connections with a broker behind them, and damaged
 * messages to the SASL parsers.
 */
import { Command, Option } from "commander";
import { integer } from "../../src/cli/arguments.ts";
import { fuzzKafkaConnection } from "./kafka-connection.ts";
import { fuzzKafkaWire } from "./kafka-wire.ts";
import { fuzzSasl } from "./sasl.ts";

const positive = integer(1, Number.MAX_SAFE_INTEGER);
const { only, inputs, seed } = new Command("fuzz")
  .description(
    "Send malformed input to the Kafka protocol codec, the SASL parsers and an in-memory broker's connections.",
  )
  .addOption(
    new Option("--only <part>", "fuzz only this part").choices(["codec", "connection", "sasl"]),
  )
  .option("--inputs <n>", "number of inputs per part", positive, 10_000_000)
  .option("--seed <n>", "seed of the inputs", positive, 1)
  .exitOverride(({ exitCode }) => process.exit(exitCode === 0 ? 0 : 2))
  .parse()
  .opts<{ only?: "codec" | "connection" | "sasl"; inputs: number; seed: number }>();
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
