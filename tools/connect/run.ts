/** `npm run connect-drill`: connectors under load and faults. README.md says what it judges. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { InvalidArgumentError } from "commander";
import { Prng } from "../../src/core/base/prng.ts";
import { Checks } from "../proof/checks.ts";
import { eventually } from "../support/eventually.ts";
import { scriptCommand } from "../support/script-command.ts";
import { EVENTS_TOPIC, runLoad, TABLES } from "./application.ts";
import { disturbFirstSnapshot, runFaults } from "./faults.ts";
import {
  markChanges,
  readRecords,
  rowsInOutbox,
  type TopicRecord,
  wrongFiles,
  wrongRecords,
  wrongTables,
} from "./judge.ts";
import { compareWithReference, startReference } from "./reference.ts";
import { FORMATS, type Site, SOURCE, startSite, TOPICS, TWIN, topicOf } from "./site.ts";

/** How long the connectors may take to catch up after the last fault. */
const CATCH_UP_MS = 120_000;
const EXAMPLES_COUNT = 12;

function positive(text: string): number {
  if (!(Number(text) > 0)) throw new InvalidArgumentError("Expected a number above 0.");
  return Number(text);
}

const options = scriptCommand("connect-drill")
  .description("Kill connectors, brokers and PostgreSQL under load, and verify every copy.")
  .option("--minutes <n>", "how long the faults last after the first snapshot", positive, 2)
  .option("--seed <n>", "chooses the faults and the load", positive, 1)
  .option("--debezium", "also compare the changes with Debezium's; needs Java and Maven", false)
  .option("--report <file>", "write the counts and failures to this file as JSON")
  .parse()
  .opts<{ minutes: number; seed: number; debezium: boolean; report?: string }>();
const checks = new Checks();
const beganMs = performance.now();
const directory = mkdtempSync(join(tmpdir(), "ottla-drill-"));

function say(text: string): void {
  const seconds = ((performance.now() - beganMs) / 1000).toFixed(1);
  process.stdout.write(`${seconds.padStart(6)} s  ${text}\n`);
}

function expect(name: string, complaints: readonly string[]): void {
  const more = complaints.length - EXAMPLES_COUNT;
  checks.expect(name, [
    ...complaints.slice(0, EXAMPLES_COUNT),
    ...(more > 0 ? [`and ${more} more`] : []),
  ]);
}

/** Returns the mark of the first snapshot's end. */
async function disturb(site: Site): Promise<number> {
  const { minutes, seed } = options;
  const ended = new AbortController();
  const load = runLoad(site.postgres, { directory, seed, signal: ended.signal });
  const faults = async (): Promise<number> => {
    // The sinks start before their topics exist.
    for (const [name, copies] of site.copies)
      if (name !== TWIN) for (const copy of copies) copy.start();
    await disturbFirstSnapshot(site);
    say("the first snapshot has ended");
    const mark = await markChanges(site);
    await runFaults(site, { random: new Prng(seed), endMs: performance.now() + minutes * 60_000 });
    return mark;
  };
  const [mark] = await Promise.all([faults().finally(() => ended.abort()), load]);
  return mark;
}

async function judge(site: Site, mark: number): Promise<void> {
  const copies = [...site.copies.values()].flat();
  // If the time runs out, the checks below say what is missing.
  const catchUp = (complaints: () => Promise<readonly string[]>) =>
    eventually("", async () => (await complaints()).length === 0, CATCH_UP_MS, 2_000).catch(
      () => {},
    );
  await catchUp(async () => [...(await rowsInOutbox(site)), ...(await wrongTables(site))]);
  if (options.debezium)
    expect(
      "each key has the same changes as in Debezium's topics",
      await compareWithReference(site),
    );
  const stop = (some: typeof copies) => Promise.all(some.map((copy) => copy.stop("SIGTERM")));
  await stop([...site.copies.get(SOURCE)!]);
  const topics = new Map<string, TopicRecord[]>();
  for (const topic of TOPICS) topics.set(topic, await readRecords(site, topic));
  say(`the topics have ${[...topics.values()].flat().length} records`);
  for (const format of FORMATS) await catchUp(() => wrongFiles(site, format, topics));
  await stop(copies);

  for (const table of TABLES) {
    const records = topics.get(topicOf(SOURCE, table))!;
    expect(
      `${table}: each change once and in order, in ${records.length} records`,
      await wrongRecords(site, { table, mark, records }),
    );
  }
  const records = topics.get(EVENTS_TOPIC)!;
  expect(
    `outbox: each committed event once and in order, in ${records.length} records`,
    await wrongRecords(site, { table: "outbox", mark, records }),
  );
  expect("the outbox is empty", await rowsInOutbox(site));
  expect("the copied tables equal their source", await wrongTables(site));
  for (const format of FORMATS)
    expect(`DuckDB reads each record once from ${format}`, await wrongFiles(site, format, topics));
}

async function main(): Promise<void> {
  await using stack = new AsyncDisposableStack();
  const site = await startSite(stack, { directory, say, hasTwin: options.debezium });
  const copies = [...site.copies.values()].flat();
  say(`PostgreSQL ${(await site.postgres.psql("-c", "SHOW server_version")).trim()} is ready`);
  const play = async (): Promise<void> => {
    if (options.debezium) await startReference(site);
    const mark = await disturb(site);
    say("the load and the faults have ended");
    await judge(site, mark);
  };
  const exit = await Promise.race([play(), ...copies.map(({ exited }) => exited)]);
  expect("no connector exits by itself", exit === undefined ? [] : [exit]);
}

// Only `process.exit` runs the handlers that end the child processes.
process.once("SIGINT", () => process.exit(130)).once("SIGTERM", () => process.exit(143));
await main().catch((thrown: Error) => checks.fail("the drill ran to its end", `${thrown.stack}`));
const { failed, failures, passed } = checks;
if (failed === 0) rmSync(directory, { recursive: true });
say(failed === 0 ? "done" : `the connectors' logs and files are in ${directory}`);
if (options.report !== undefined)
  writeFileSync(options.report, JSON.stringify({ passed, failed, failures }));
process.stdout.write(`${passed} passed, ${failed} failed\n`);
process.exit(failed === 0 ? 0 : 1);
