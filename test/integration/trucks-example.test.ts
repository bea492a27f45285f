/** The streams application of examples/trucks, on its messy input and with kills. Needs kcat. */

import { execFile, spawn } from "node:child_process";
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Admin, Producer } from "../../src/client/index.ts";
import { compareText } from "../../src/core/base/text.ts";
import { freePorts } from "../../src/main/local-cluster.ts";
import { describeApplication, keptRecords } from "../../src/streams/index.ts";
import { type Cluster, startCluster } from "../../src/testing/index.ts";
import { jsonLines, ottla } from "../support/cli.ts";
import { WatchedProcess } from "../support/watched-process.ts";
import { ROOT } from "../tidy/source-files.ts";

const MINUTE = 60_000;
const GRACE_MS = 30_000;
const SILENT_MS = 120_000;
const END_MS = Math.floor(Date.now() / MINUTE) * MINUTE;
const START_MS = END_MS - 15 * MINUTE;

interface Report {
  readonly atMs: number;
  readonly latitude: number;
  readonly longitude: number;
  readonly meters: number;
}

/** A line of the simulator. `sentMs` is the true time at which it was sent. */
interface Line {
  readonly text: string;
  readonly key: string | null;
  readonly value: string;
  readonly report: Report | undefined;
  readonly sentMs: number;
}

let cluster: Cluster;
let admin: Admin;
let producer: Producer;
const instances = new Map<number, WatchedProcess>();

beforeAll(async () => {
  cluster = await startCluster({ brokers: 1 });
  admin = new Admin(cluster.clientOptions);
  producer = new Producer(cluster.clientOptions);
});
afterAll(async () => {
  await Promise.all([...instances.values()].map((instance) => instance.stop("SIGKILL")));
  await Promise.all([admin?.close(), producer?.close()]);
  await cluster?.stop();
});

const example = (name: string) => join(ROOT, "examples", "trucks", name);
const application = () => ({ ...cluster.clientOptions, applicationId: "trucks" });
const processOptions = () => ({
  cwd: cluster.directory,
  env: { ...process.env, OTTLA_BOOTSTRAP_SERVERS: cluster.bootstrapServers.join() },
});

async function run(program: string, words: string[], input?: string): Promise<string> {
  const running = promisify(execFile)(program, words, processOptions());
  running.child.stdin?.end(input);
  return (await running).stdout;
}

const kcat = (words: string[], input?: string) =>
  run("kcat", ["-b", cluster.kafkaBootstrapServers.join(), ...words], input);

function start(port: number): void {
  const child = spawn(process.execPath, [example("app.js"), String(port)], processOptions());
  instances.set(port, new WatchedProcess(child));
}

/** Fails with an instance's output if it stops. */
async function until(what: string, condition: () => Promise<boolean>): Promise<void> {
  await [...instances.values()][0]!.until(what, () => {
    for (const { child, stderr } of instances.values()) expect(child.exitCode, stderr).toBeNull();
    return condition();
  });
}

async function kill(port: number): Promise<void> {
  expect(await instances.get(port)!.stop("SIGKILL")).toBeNull();
  instances.delete(port);
}

function lineOf(text: string, sentMs: number): Line {
  const [value = "", key = null] = text.split("|").reverse();
  const report = value.includes('"meters"') ? (JSON.parse(value) as Report) : undefined;
  return { text, key, value, report, sentMs };
}

/** Each round of reports begins with the fleet's first truck, and takes ten seconds. */
async function simulate(fleet: string): Promise<Line[]> {
  const words = [example("simulate.js"), fleet, new Date(END_MS).toISOString()];
  let sentMs = START_MS - 10_000;
  return (await run(process.execPath, words))
    .trimEnd()
    .split("\n")
    .map((text) => {
      if (text.startsWith(`${fleet}-1|`)) sentMs += 10_000;
      return lineOf(text, sentMs);
    });
}

async function write(lines: readonly Line[]): Promise<void> {
  const { own = [], partner = [] } = Object.groupBy(lines, ({ key }) =>
    key?.startsWith("truck-") ? "own" : "partner",
  );
  await Promise.all([
    ...own.map(({ key, value }) => producer.send({ topic: "truck-reports", key, value })),
    kcat(
      ["-P", "-t", "partner-reports", "-K", "|"],
      partner.map(({ text }) => `${text}\n`).join(""),
    ),
  ]);
}

/** The committed records. */
async function read(topic: string) {
  const records = jsonLines(await kcat(["-C", "-t", topic, "-e", "-q", "-J"]));
  return records as readonly { key: string; payload: string; partition: number }[];
}

async function textsOf(topic: string): Promise<string[]> {
  return (await read(topic)).map(({ key, payload }) => `${key}|${payload}`).sort(compareText);
}

/** Counts uncommitted records too, so it grows while a transaction is open. */
async function endOf(topic: string): Promise<number> {
  const ends = await admin.listOffsets(
    [0, 1, 2].map((partition) => ({ topic, partition, offset: "end" as const })),
    { isolationLevel: "read_uncommitted" },
  );
  return ends.reduce((sum, { offset }) => sum + offset, 0);
}

async function keptTexts(): Promise<string[]> {
  const { records } = await keptRecords({ ...application(), limit: 1_000 });
  const text = (bytes: Uint8Array | null) => bytes && Buffer.from(bytes).toString();
  return records
    .map(({ key, reason, value }) => `${reason} ${text(key)}|${text(value)}`)
    .sort(compareText);
}

/** Each page comes from another instance than the one before. */
async function scan(ports: readonly number[]): Promise<unknown[]> {
  const rows: unknown[] = [];
  for (let turn = 0, next = ""; ; turn++) {
    const response = await fetch(
      `http://127.0.0.1:${ports[turn % ports.length]}/map?limit=7${next}`,
    );
    const page = (await response.json()) as { rows: unknown[]; cursor: string | null };
    expect(response.status, JSON.stringify(page)).toBe(200);
    rows.push(...page.rows);
    if (page.cursor === null) return rows;
    next = `&cursor=${encodeURIComponent(page.cursor)}`;
  }
}

/** What the application must give. It knows the true time of each line, which the application does not. */
function compute(lines: readonly Line[], drivers: ReadonlyMap<string, string>) {
  const kept: string[] = [];
  const deadLetters: string[] = [];
  const used: (Report & { key: string; driver: string; isLate: boolean })[] = [];
  for (const { key, report, sentMs, text, value } of lines) {
    const keep = (reason: string) => kept.push(`${reason} ${key}|${value}`);
    if (report === undefined) deadLetters.push(text);
    else if (Math.abs(report.atMs - sentMs) > 5 * MINUTE) keep("wrong-time");
    else if (key === null) keep("null");
    else if (!drivers.has(key)) keep("unmatched");
    else {
      const isLate = sentMs >= minuteOf(report) + MINUTE + GRACE_MS;
      if (isLate) keep("late");
      used.push({ ...report, key, driver: drivers.get(key)!, isLate });
    }
  }

  const lastMs = Math.max(...used.map(({ atMs }) => atMs));
  const distances: string[] = [];
  const alerts: string[] = [];
  const map: { key: string; value: unknown }[] = [];
  const byTime = used.toSorted((one, other) => one.atMs - other.atMs);
  for (const [key, reports] of Map.groupBy(byTime, (report) => report.key)) {
    const inTime = reports.filter(({ isLate }) => !isLate);
    for (const [startMs, ofMinute] of Map.groupBy(inTime, minuteOf)) {
      if (startMs + MINUTE + GRACE_MS > lastMs) continue;
      const result = { minute: new Date(startMs), meters: metersOf(ofMinute) };
      distances.push(`${key}|${JSON.stringify(result)}`);
    }
    for (const [at, { atMs, driver }] of reports.entries()) {
      if (atMs + SILENT_MS > (reports[at + 1]?.atMs ?? lastMs)) continue;
      alerts.push(`${key}|${JSON.stringify({ driver, silentSince: new Date(atMs) })}`);
    }
    const { atMs, driver, latitude, longitude } = reports.at(-1)!;
    map.push({ key, value: { atMs, driver, latitude, longitude, meters: metersOf(reports) } });
  }
  map.sort((one, other) => (one.key < other.key ? -1 : 1));
  for (const texts of [distances, alerts, deadLetters, kept]) texts.sort(compareText);
  return { topics: { distances, alerts, deadLetters, kept }, map };
}

const minuteOf = ({ atMs }: Report) => atMs - (atMs % MINUTE);
const metersOf = (reports: readonly Report[]) =>
  reports.reduce((sum, { meters }) => sum + meters, 0);

async function readTopics() {
  const [distances, alerts, deadLetters, kept] = await Promise.all([
    textsOf("truck-distances"),
    textsOf("truck-alerts"),
    textsOf("truck-dead-letters"),
    keptTexts(),
  ]);
  return { distances, alerts, deadLetters, kept };
}

async function expectResults(lines: readonly Line[], ports: readonly number[]) {
  const rows = await read("truck-drivers");
  const drivers = new Map(
    rows.map(({ key, payload }) => [key, JSON.parse(payload).name as string]),
  );
  const expected = compute(lines, drivers);
  await until("two instances have processed everything", async () => {
    const { instances: members, tasks } = await describeApplication(application());
    const working = members?.filter((member) => member.tasks?.length);
    const inputs = tasks?.flatMap((task) => task.inputs) ?? [];
    return working?.length === 2 && inputs.length > 0 && inputs.every(({ lag }) => lag === 0);
  });
  await expect.poll(readTopics, { interval: 500 }).toEqual(expected.topics);
  await expect.poll(() => scan(ports), { interval: 500 }).toEqual(expected.map);
  return expected;
}

test("the results equal a plain computation after kills, and after a redrive", async () => {
  const ports = await freePorts(2);
  const [first, second] = ports as [number, number];
  await run(process.execPath, [example("setup.js")]);
  const lines = (await Promise.all(["truck", "partner"].map(simulate))).flat();
  const sentIn = (fromMs: number, toMs: number) =>
    lines.filter(({ sentMs }) => sentMs >= fromMs && sentMs < toMs);

  // In this backlog, the first times of the fast clock are already in the past.
  const liveMs = END_MS - 3 * MINUTE;
  await write(sentIn(START_MS, liveMs));
  const placed = new Map(
    (await read("truck-drivers")).map(({ key, partition }) => [key, partition]),
  );
  const strays = (await read("partner-reports")).filter(
    ({ key, partition }) => placed.has(key) && placed.get(key) !== partition,
  );
  expect(strays.length).toBeGreaterThan(500);

  ports.forEach(start);
  await until("the first result is written", async () => (await endOf("truck-distances")) > 0);
  await kill(first);
  start(first);

  // The rest comes live, in slices that keep the two writers within the grace period of each other.
  for (let slice = 0; slice < 6; slice++) {
    const before = await endOf("trucks-markers-changelog");
    await write(sentIn(liveMs + slice * GRACE_MS, liveMs + (slice + 1) * GRACE_MS));
    await until("state is written", async () => (await endOf("trucks-markers-changelog")) > before);
    if (slice === 1) {
      await kill(first);
      start(first);
    }
    if (slice === 2) await kill(second);
    if (slice === 4) {
      await rm(join(cluster.directory, ".ottla", `trucks-${second}`), { recursive: true });
      start(second);
    }
  }

  const { topics } = await expectResults(lines, ports);
  const { kept } = await describeApplication(application());
  expect(kept?.byReason).toEqual({ "wrong-time": 540, null: 4, late: 4, unmatched: 2 });
  const { alerts, deadLetters, distances } = topics;
  expect([distances.length, alerts.length, deadLetters.length]).toEqual([462, 4, 16]);

  for (const key of ["truck-21", "partner-21"]) {
    await producer.send({ topic: "truck-drivers", key, value: '{"name":"heidi"}' });
  }
  const server = ["--bootstrap-server", cluster.bootstrapServers.join()];
  const redrive = () => ottla(["streams", "redrive", "trucks", "--reason", "unmatched", ...server]);
  expect(await redrive()).toMatchObject({ code: 0, stdout: "Sent 2 kept records back.\n" });
  await kill(second);
  start(second);
  expect((await redrive()).stdout).not.toMatch(/[1-9]/);
  await expectResults(lines, ports);

  // One more report closes the last minute, which has the reports that were sent back.
  const last = { atMs: END_MS + GRACE_MS, latitude: 48, longitude: 11, meters: 1 };
  const closing = lineOf(`partner-20|${JSON.stringify(last)}`, last.atMs);
  await write([closing]);
  const final = await expectResults([...lines, closing], ports);
  expect(final.topics.distances.filter((text) => text.includes("-21|"))).toHaveLength(2);

  const codes = await Promise.all([...instances.values()].map((instance) => instance.stop()));
  expect(codes).toEqual([0, 0]);
  expect(await readTopics()).toEqual(final.topics);
});
