/** Checks the options of the paired mode and of `--peers`, and runs the one that they select. */

import { existsSync } from "node:fs";
import { join, resolve } from "node:path";
import { type Build, THIS_BUILD } from "./clusters.ts";
import { comparePeers, DEFAULT_PEERS_ROWS, PEERS, PEERS_ROWS } from "./compare.ts";
import { comparePaired } from "./paired.ts";
import { PUBLISHED, publish } from "./publish.ts";
import { PAIRED_ROWS } from "./rows.ts";
import { MissingProgram } from "./toolchain.ts";

export interface ComparisonFlags {
  readonly peers?: true;
  readonly only?: string[];
  readonly baseline?: string;
  readonly rounds?: string;
  readonly seconds?: string;
  readonly warmSeconds?: string;
  readonly kafkaWarmSeconds?: string;
  readonly against?: string[];
  readonly publish?: string[];
  readonly scale: string;
  readonly set?: string[];
  readonly nodeOptions?: string;
  readonly kafka?: string;
  readonly ottla?: string;
  readonly json?: string;
  readonly svg?: string;
  readonly writeDocs?: true;
}

const WRONG_USAGE = 2;
const SAMPLE_SECONDS = 4;
const WARM_SECONDS = { paired: 12, peers: 1_200 } as const;
/** Names that stand for several rows with `--peers`. */
const GROUPS: Readonly<Record<string, readonly string[]>> = {
  everyday: ["batches", "singles", "read-batches", "read-singles"],
  thousands: ["thousands-16k", "thousands-1k", "read-thousands-16k", "read-thousands-1k"],
  idle: ["start"],
  throughput: ["bulk", "small", "flush"],
  consume: ["backlog"],
  latency: ["latency-200", "latency-1000", "wide"],
  memory: ["bulk"],
};

export function isComparison({ peers, publish: files, only = [] }: ComparisonFlags): boolean {
  return peers === true || files !== undefined || only.some((name) => PAIRED_ROWS.includes(name));
}

/** Returns the exit code: 0, 1 if something could not be measured, or 2 for wrong usage. */
export async function runComparison(flags: ComparisonFlags): Promise<number> {
  if (flags.publish !== undefined) return publishAll(flags.publish);
  const problem = problemOf(flags);
  if (problem !== undefined) {
    process.stderr.write(`${problem}\n`);
    return WRONG_USAGE;
  }
  const { json, baseline, kafka, ottla, svg } = flags;
  const scale = Number(flags.scale);
  const scaled = (given: string | undefined, full: number) =>
    Number(given ?? Math.ceil(full * scale));
  const common = {
    only: rowsNamedBy(flags),
    build: buildOf(flags),
    seconds: scaled(flags.seconds, SAMPLE_SECONDS),
    warmSeconds: scaled(flags.warmSeconds, WARM_SECONDS[flags.peers === true ? "peers" : "paired"]),
    kafkaWarmSeconds:
      flags.kafkaWarmSeconds === undefined ? undefined : Number(flags.kafkaWarmSeconds),
    baseline,
    scale,
    json,
  };
  const rounds = flags.rounds === undefined ? undefined : Number(flags.rounds);
  try {
    if (flags.peers !== true) return await comparePaired({ ...common, rounds });
    const writeDocs = flags.writeDocs === true;
    return await comparePeers({
      ...common,
      rounds: rounds ?? 2,
      kafka,
      ottla,
      svg,
      writeDocs,
      against: flags.against ?? PEERS,
      commandLine: commandLineOf(flags),
    });
  } catch (thrown) {
    if (!(thrown instanceof MissingProgram)) throw thrown;
    process.stderr.write(`${thrown.message}\n`);
    return WRONG_USAGE;
  }
}

function publishAll(files: readonly string[]): number {
  for (const file of files) {
    try {
      publish(file);
    } catch (thrown) {
      process.stderr.write(`cannot publish ${file}: ${(thrown as Error).message}\n`);
      return WRONG_USAGE;
    }
  }
  return 0;
}

/** The options that affect the figures, without this machine's paths and addresses. */
function commandLineOf(flags: ComparisonFlags): string {
  const given = Object.entries({
    only: flags.only?.join(" "),
    against: flags.against?.join(" "),
    baseline: flags.baseline && "DIRECTORY",
    kafka: flags.kafka && "HOST:PORT",
    ottla: flags.ottla && "HOST:PORT",
    rounds: flags.rounds,
    seconds: flags.seconds,
    "warm-seconds": flags.warmSeconds,
    "kafka-warm-seconds": flags.kafkaWarmSeconds,
    set: flags.set?.join(" "),
    "node-options": flags.nodeOptions && JSON.stringify(flags.nodeOptions),
  }).filter(([, value]) => value !== undefined);
  return ["--peers", ...given.map(([name, value]) => `--${name} ${value}`)].join(" ");
}

export function problemOf(flags: ComparisonFlags): string | undefined {
  for (const [flag, value, max] of [
    ["--rounds", flags.rounds, 20],
    ["--seconds", flags.seconds, 60],
    ["--warm-seconds", flags.warmSeconds, flags.peers === true ? 3_600 : 60],
    ["--kafka-warm-seconds", flags.kafkaWarmSeconds, 3_600],
  ] as const) {
    if (value !== undefined && !(/^[1-9]\d*$/.test(value) && Number(value) <= max)) {
      return `${flag} is ${value}; it must be an integer from 1 to ${max}`;
    }
  }
  if (!(Number(flags.scale) > 0 && Number(flags.scale) <= 1)) {
    return `--scale is ${flags.scale}; it must be above 0 and at most 1`;
  }
  const setting = flags.set?.find((each) => each.indexOf("=") < 1);
  if (setting !== undefined) return `--set is ${setting}; it must be KEY=VALUE`;
  const { baseline } = flags;
  if (baseline !== undefined && !existsSync(join(baseline, "dist/testing/index.js"))) {
    return `--baseline is ${baseline}; it must be a copy of Ottla after npm run build`;
  }
  const only = rowsNamedBy(flags);
  const known = flags.peers === true ? [...PEERS_ROWS, "growth"] : PAIRED_ROWS;
  const unknown = only.filter((name) => !known.includes(name));
  if (unknown.length > 0) return `--only ${unknown.join(" ")}: choose from ${known.join(" ")}`;
  if (only.includes("growth") && only.length > 1) {
    return "--only growth measures Ottla alone, and cannot be combined with other benchmarks";
  }
  return problemOfPeers(flags) ?? problemOfOutput(flags);
}

function problemOfPeers({ against, peers, baseline }: ComparisonFlags): string | undefined {
  if (against === undefined) return undefined;
  if (peers !== true) return "--against needs --peers";
  const unknown = against.filter((name) => !PEERS.includes(name));
  if (unknown.length > 0) return `--against ${unknown.join(" ")}: choose from ${PEERS.join(" ")}`;
  if (against.includes("baseline") !== (baseline !== undefined)) {
    return "--against must name baseline if and only if --baseline is given";
  }
  return undefined;
}

function problemOfOutput({ json, writeDocs, scale }: ComparisonFlags): string | undefined {
  if (json !== undefined && resolve(json) === resolve(PUBLISHED)) {
    return `--json is ${json}, which holds several runs; update it with --write-docs or --publish`;
  }
  if (writeDocs === true && Number(scale) !== 1)
    return `--scale is ${scale}; with --write-docs it must be 1`;
  return undefined;
}

function rowsNamedBy({
  only = [...DEFAULT_PEERS_ROWS],
  peers,
}: ComparisonFlags): readonly string[] {
  return peers === true ? only.flatMap((name) => GROUPS[name] ?? [name]) : only;
}

function buildOf({ set = [], nodeOptions }: ComparisonFlags): Build {
  const entries = set.map((each) => [each.split("=", 1)[0], each.slice(each.indexOf("=") + 1)]);
  const nodeArguments = nodeOptions?.trim().split(/\s+/);
  return { ...THIS_BUILD, properties: Object.fromEntries(entries), nodeArguments };
}
