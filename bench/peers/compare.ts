/**
 * `npm run bench -- --peers`: the same loads on Ottla, Kafka and NATS. Each cluster is started and
 * warmed up once. It stays idle while the others are measured.
 */

import { writeFileSync } from "node:fs";
import { cpus, totalmem } from "node:os";
import { barsOf } from "./bars.ts";
import {
  attach,
  type Build,
  type RunningCluster,
  startKafka,
  startNats,
  startOttla,
  versionOf,
} from "./clusters.ts";
import { COMPARISONS, type Row, rowsOf, SIDES, type Side } from "./comparison.ts";
import { curvesOf } from "./curves.ts";
import { measureGrowth } from "./growth.ts";
import { JavaLoad } from "./java-load.ts";
import { Journal } from "./journal.ts";
import { firstAcknowledgement } from "./kafka-requests.ts";
import { killCoordinator, killLeader } from "./kills.ts";
import type { LoadName } from "./loads.ts";
import {
  busyShare,
  compilerSeconds,
  endOnSignals,
  processorSeconds,
  residentMegabytes,
  secondsSinceStart,
  settle,
  wait,
} from "./programs.ts";
import { publish } from "./publish.ts";
import { hasJit, loadsOf, PRIMING_SECONDS, sampleAll, warmFully, warmOnce } from "./rounds.ts";
import { FRESH_ROWS, LOAD_NAMES, needsJava, PAIRED_ROWS } from "./rows.ts";
import { type Generators, Subject } from "./subject.ts";
import { curvesTable, jsonOf, ratiosTable } from "./tables.ts";
import { kloadProgram, launcherOf, peersHome } from "./toolchain.ts";
import { limitOf, type WarmUpLimits } from "./warm-up.ts";

export interface PeersOptions extends WarmUpLimits {
  readonly only: readonly string[];
  readonly build: Build;
  readonly rounds: number;
  /** Length of a sample. */
  readonly seconds: number;
  /** Names from `PEERS`. */
  readonly against: readonly string[];
  /** The directory of another build, which runs the same loads. */
  readonly baseline: string | undefined;
  /** The options that repeat this run. */
  readonly commandLine: string;
  readonly scale: number;
  /** `host:port` of a running cluster. */
  readonly kafka: string | undefined;
  readonly ottla: string | undefined;
  readonly json: string | undefined;
  readonly svg: string | undefined;
  readonly writeDocs: boolean;
}

export const PEERS: readonly string[] = ["kafka", "nats", "baseline"];
export const PEERS_ROWS: readonly string[] = [...PAIRED_ROWS, "start", "kill-coordinator", "kill"];
export const DEFAULT_PEERS_ROWS = PEERS_ROWS.filter(
  (name) => !["flush", "kill", "new-groups", "burst"].includes(name) && !name.includes("thousands"),
);

/** An idle machine uses less of its CPU than this. */
const QUIET_SHARE = 0.15;
const WARM_SAMPLE_SECONDS = 3;
/** Time for topics, clients and `sync` around each sample. */
const SAMPLE_OVERHEAD_SECONDS = 1.5;
/** For the time estimate. */
const USUAL_WARM_UP = { kafkaSeconds: 900, passes: 8 } as const;
const IDLE_SECONDS = 2;

type Starts = readonly (readonly [Side, () => Promise<RunningCluster>])[];

/** Returns the exit code: 0, or 1 if something could not be measured. */
export async function comparePeers(options: PeersOptions): Promise<number> {
  const kload = kloadProgram();
  endOnSignals();
  const journal = new Journal();
  if (options.only.includes("growth")) await growth(options, kload, journal);
  else await compareAll(options, kload, journal);
  for (const failure of journal.failures) process.stderr.write(`FAILED ${failure}\n`);
  return journal.failures.length === 0 ? 0 : 1;
}

async function growth(options: PeersOptions, kload: string, journal: Journal): Promise<void> {
  const { rounds, scale, json, svg } = options;
  const curves = await measureGrowth({ kload, journal, rounds, scale });
  const results = { machine: machine(), rounds, scale, failures: journal.failures, curves };
  const text = `${JSON.stringify(results, null, 2)}\n`;
  process.stdout.write(`${curvesTable(curves)}\n${json === undefined ? text : ""}`);
  if (json !== undefined) writeFileSync(json, text);
  if (svg !== undefined) writeFileSync(svg, curvesOf(curves));
}

async function compareAll(options: PeersOptions, kload: string, journal: Journal): Promise<void> {
  const { only } = options;
  const names = LOAD_NAMES.filter((name) => only.includes(name));
  journal.say("preparing the peers; the first run downloads Kafka and builds NATS");
  const { starts, generators } = prepare(options, names, kload);
  const json = options.json ?? `${peersHome()}/results.json`;
  const versions = new Map<string, string>();
  if (options.ottla === undefined) versions.set(SIDES.ottla, versionOf(options.build));
  journal.onChange = () => writeResults({ ...options, json }, journal, versions);
  const minutes = Math.ceil(estimateSeconds(options, names, starts) / 60);
  journal.say(`this takes about ${minutes} min; results are saved to ${json} as they come`);
  const busy = await busyShare(1_000);
  if (busy > QUIET_SHARE) {
    journal.note(`Other processes used ${Math.round(busy * 100)}% of the CPU before the run.`);
  }
  const subjects: Subject[] = [];
  try {
    for (const [side, start] of starts) {
      await journal.attempt(`${SIDES[side]}, start`, async () => {
        const subject = new Subject(side, await start(), generators);
        subjects.push(subject);
        const { version } = subject.cluster;
        if (version !== undefined && side !== "sendfile")
          versions.set(SIDES[side === "natsSync" ? "nats" : side], version);
        if (side === "ottla" || side === "kafka") await awaitStart(subject, options, journal);
      });
    }
    if (names.length > 0) await sampleLoads(subjects, names, { ...options, journal });
    await killBrokers(subjects, options, journal);
  } finally {
    generators.java?.close();
    for (const { cluster } of subjects) await cluster.stop();
  }
  for (const [name, row] of Object.entries(FRESH_ROWS)) {
    if (!only.includes(name)) continue;
    await settle();
    // With a baseline, the row `secure` would leave Kafka out.
    const context = { ...options, baseline: undefined, journal, side: "ottla", round: 1 } as const;
    await journal.attempt(name, () => row.run(context));
  }
  process.stdout.write(`${[ratiosTable(measuredRows(journal)), ...journal.notes].join("\n")}\n`);
  if (options.writeDocs) await journal.attempt(`publishing ${json}`, async () => publish(json));
}

/** Leaves out the comparisons with clusters that are not part of the run. */
function measuredRows({ samples }: Journal): readonly Row[] {
  const sides = new Set(samples.map(({ side }) => side));
  return rowsOf(
    samples,
    COMPARISONS.filter(({ theirs = "ottla" }) => sides.has(theirs)),
  );
}

/** Chooses the clusters that the rows need, and installs what is missing. */
function prepare(
  { only, build, kafka, ottla, against, baseline }: PeersOptions,
  names: readonly LoadName[],
  kload: string,
): { readonly starts: Starts; readonly generators: Generators } {
  const uses = (side: Side) => loadsOf({ side }, names).length > 0;
  const needsBoth = only.includes("start") || only.includes("kill");
  const withKafka = against.includes("kafka") && (uses("kafka") || needsBoth);
  const withJava = needsJava(names) || only.includes("kill-coordinator");
  const script = withJava || (withKafka && kafka === undefined) ? launcherOf("kafka") : "";
  const nats = against.includes("nats") && uses("natsSync") ? launcherOf("nats") : undefined;
  const starts: Starts[number][] = [];
  if (needsBoth || withJava || uses("ottla")) {
    starts.push(["ottla", () => (ottla === undefined ? startOttla(build) : attach(ottla))]);
  }
  if (withKafka) {
    starts.push(["kafka", () => (kafka === undefined ? startKafka(script) : attach(kafka))]);
  }
  if (withKafka && ottla === undefined && uses("sendfile")) {
    const properties = { ...build.properties, "socket.sendfile.enable": "true" };
    starts.push(["sendfile", () => startOttla({ ...build, properties })]);
  }
  if (baseline !== undefined && uses("baseline")) {
    starts.push(["baseline", () => startOttla({ directory: baseline })]);
  }
  if (nats !== undefined) {
    starts.push(["natsSync", () => startNats(nats, true)]);
    if (uses("nats")) starts.push(["nats", () => startNats(nats, false)]);
  }
  return { starts, generators: { kload, nats, java: withJava ? new JavaLoad(script) : undefined } };
}

function estimateSeconds(
  options: PeersOptions,
  names: readonly LoadName[],
  starts: Starts,
): number {
  const { only, rounds, seconds, scale } = options;
  let total = only.includes("kill") ? 35 : 0;
  if (only.includes("kill-coordinator")) total += rounds * 7;
  for (const [side] of starts) {
    const count = loadsOf({ side }, names).length;
    const pass = count * (Math.min(seconds, WARM_SAMPLE_SECONDS) + SAMPLE_OVERHEAD_SECONDS);
    const usual = side === "kafka" ? USUAL_WARM_UP.kafkaSeconds : USUAL_WARM_UP.passes * pass;
    const expected = Math.min(limitOf(side, options), usual);
    total += side === "kafka" ? 20 : 3;
    total += count > 0 && hasJit({ side }) ? Math.max(pass, expected) : pass;
    total += rounds * count * (PRIMING_SECONDS + seconds + SAMPLE_OVERHEAD_SECONDS);
  }
  for (const [name, row] of Object.entries(FRESH_ROWS)) {
    if (only.includes(name)) total += row.seconds * scale;
  }
  return total;
}

async function awaitStart(
  subject: Subject,
  { only }: PeersOptions,
  journal: Journal,
): Promise<void> {
  const { side, pids, cluster } = subject;
  if (pids.length === 0) return;
  await firstAcknowledgement(cluster.addresses);
  if (!only.includes("start")) return;
  const start = secondsSinceStart(pids);
  await wait(IDLE_SECONDS * 1_000);
  journal.add(side, 1, { start, idle: residentMegabytes(pids) });
}

async function sampleLoads(
  subjects: readonly Subject[],
  names: readonly LoadName[],
  options: PeersOptions & { readonly journal: Journal },
): Promise<void> {
  const { journal, rounds } = options;
  const kafka = subjects.find(({ side }) => side === "kafka");
  const warmUp = { ...options, seconds: Math.min(options.seconds, WARM_SAMPLE_SECONDS) };
  // Kafka goes first: its compilers can then finish their queue while the others warm up.
  for (const subject of new Set([kafka, ...subjects])) {
    if (subject === undefined) continue;
    journal.say(`warming up ${SIDES[subject.side]}`);
    if (!hasJit(subject)) await warmOnce(subject, names, warmUp);
    else await warmFully(subject, names, warmUp);
  }
  await journal.attempt("idle CPU", () => noteIdleCpu(subjects, journal));
  const began = performance.now();
  const jvms = kafka?.pids ?? [];
  const compiled = compilerSeconds(jvms);
  for (let round = 1; round <= rounds; round++) {
    journal.say(`round ${round} of ${rounds}`);
    for (const name of names) await sampleAll(subjects, name, { ...options, round });
    const left = (((performance.now() - began) / round) * (rounds - round)) / 1e3;
    if (round < rounds) journal.say(`about ${Math.round(left)} s of rounds to go`);
  }
  const seconds = (performance.now() - began) / 1e3;
  if (jvms.length === 0) return;
  const share = Math.round((100 * (compilerSeconds(jvms) - compiled)) / seconds);
  journal.note(`During the rounds, Kafka's JIT compilers used ${share}% of a core.`);
}

async function noteIdleCpu(subjects: readonly Subject[], journal: Journal): Promise<void> {
  const known = subjects.filter(({ pids }) => pids.length > 0);
  if (known.length === 0) return;
  await settle();
  const before = known.map(({ pids }) => processorSeconds(pids));
  await wait(IDLE_SECONDS * 1_000);
  const shares = known.map(({ side, pids }, index) => {
    const cores = (processorSeconds(pids) - (before[index] as number)) / IDLE_SECONDS;
    return `${SIDES[side]} ${Math.round(cores * 100)}%`;
  });
  journal.note(`Share of a core that each cluster used while idle: ${shares.join(", ")}.`);
}

async function killBrokers(
  subjects: readonly Subject[],
  { only, rounds }: PeersOptions,
  journal: Journal,
): Promise<void> {
  for (const subject of subjects) {
    const { side, pids } = subject;
    if (pids.length === 0 || (side !== "ottla" && side !== "kafka")) continue;
    const coordinatorKills = side === "ottla" && only.includes("kill-coordinator") ? rounds : 0;
    for (let round = 1; round <= coordinatorKills; round++) {
      await journal.attempt(`kill-coordinator, round ${round}`, async () =>
        journal.add(side, round, await killCoordinator(subject, round)),
      );
    }
    if (!only.includes("kill")) continue;
    await journal.attempt(`${SIDES[side]}, kill`, async () =>
      journal.add(side, 1, await killLeader(subject)),
    );
  }
}

function writeResults(
  { rounds, seconds, scale, json, svg, commandLine }: PeersOptions & { readonly json: string },
  journal: Journal,
  versions: ReadonlyMap<string, string>,
): void {
  const { samples, notes, failures } = journal;
  const rows = measuredRows(journal);
  const caption = [
    [...versions].map((entry) => entry.join(" ")).join(", "),
    `${cpus().length} cores, ${rounds} ${rounds === 1 ? "round" : "rounds"} of ${seconds} s samples`,
    scale === 1 ? "" : `a trial with ${scale} of the load`,
  ]
    .filter((part) => part !== "")
    .join("; ");
  const facts = {
    caption,
    options: commandLine,
    rounds,
    scale,
    versions: Object.fromEntries(versions),
    machine: machine(),
  };
  writeFileSync(json, `${jsonOf(rows, samples, { ...facts, notes, failures })}\n`);
  if (svg !== undefined) writeFileSync(svg, barsOf(rows, caption));
}

function machine(): Readonly<Record<string, string | number>> {
  return {
    processors: cpus().length,
    model: cpus()[0]?.model ?? "",
    memoryMegabytes: Math.round(totalmem() / 1e6),
    node: process.version,
  };
}
