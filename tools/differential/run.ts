/**
 * The differential test: one script of requests to Ottla and to a real Kafka, answers compared field by
 * field. Ends with `N passed, N failed`; the exit code says the same.
 *
 *     npm run differential [-- --kafka HOST:PORT] [--ottla HOST:PORT] [--only NAME,...] [--update]
 *
 * Each address stands for a fresh cluster of three brokers with ids 1 to 3, configured as `PROPERTIES`.
 * Without `--ottla` one is started from `dist`; without `--kafka` one by the script that
 * `KAFKA_PEER` names (`up` and `down`, at 127.0.0.1, port `KAFKA_PORT` or 29092); without either it passes, saying so, unless
 * `--required`. `--only` takes names of scripts, and
 * then neither looks for reasons that are not needed nor at DIFFERENCES.md, which `--update` writes.
 */
import { execFile } from "node:child_process";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { promisify } from "node:util";
import { startCluster } from "../../src/testing/index.ts";
import { KAFKA_VERSION } from "../support/kafka-version.ts";
import { scriptCommand } from "../support/script-command.ts";
import { ACL_REASONS } from "./acl-reasons.ts";
import { aclAnswersOf, KAFKA_ACL_PROPERTIES, OTTLA_ACL_PROPERTIES } from "./acls.ts";
import { REASONS } from "./reasons.ts";
import { clusterScript } from "./script/cluster.ts";
import { configsScript } from "./script/configs.ts";
import { dataScript } from "./script/data.ts";
import { deadLettersScript } from "./script/dead-letters.ts";
import { extremesScript } from "./script/extremes.ts";
import { groupsScript } from "./script/groups.ts";
import { newGroupsScript } from "./script/new-groups.ts";
import { recordsScript } from "./script/records.ts";
import { topicsScript } from "./script/topics.ts";
import { transactionsScript } from "./script/transactions.ts";
import { compareStreams } from "./streams/compare.ts";
import { documentOf, judge, rowsOf, told } from "./table.ts";
import { type Observation, Target, type TargetOptions } from "./target.ts";

const SCRIPTS: Readonly<Record<string, (target: Target) => Promise<void>>> = {
  cluster: clusterScript,
  topics: topicsScript,
  configs: configsScript,
  data: dataScript,
  groups: groupsScript,
  records: recordsScript,
  extremes: extremesScript,
  transactions: transactionsScript,
  "new-groups": newGroupsScript,
  "dead-letters": deadLettersScript,
};
/** What both need for equal answers. */
const PROPERTIES = {
  "num.partitions": "6",
  "default.replication.factor": "3",
  "min.insync.replicas": "2",
  "offsets.topic.replication.factor": "3",
  "transaction.state.log.replication.factor": "3",
  "group.initial.rebalance.delay.ms": "0",
  "auto.create.topics.enable": "true",
  "errors.deadletterqueue.auto.create.topics.enable": "true",
};
const PEER_ADDRESS = `127.0.0.1:${process.env["KAFKA_PORT"] ?? 29092}`;
const UP_MS = 300_000;
/** npm runs everything in the package's root. */
const DOCUMENT = "tools/differential/DIFFERENCES.md";
/** It does not wait for a listener without a login. */
const KAFKA_LAUNCHER = "bench/peers/launchers/kafka";

const run = promisify(execFile);

async function main(): Promise<void> {
  const values = scriptCommand("differential")
    .description("Send the same requests to Ottla and to Apache Kafka and compare the responses.")
    .option(
      "--kafka <host:port>",
      "an empty Kafka cluster (default: start one with the KAFKA_PEER script)",
    )
    .option("--ottla <host:port>", "an empty Ottla cluster (default: start one)")
    .option("--only <names>", "run only these scripts (comma-separated)")
    .option("--acls", "compare users with different ACLs, on clusters that it starts", false)
    .option("--streams <seeds>", "compare random topologies with Kafka Streams, such as 1-60")
    .option("--update", "regenerate DIFFERENCES.md, or the digests of --streams", false)
    .option("--required", "fail if no Kafka is available", false)
    .parse()
    .opts<{
      kafka?: string;
      ottla?: string;
      only?: string;
      streams?: string;
      acls: boolean;
      update: boolean;
      required: boolean;
    }>();
  const options = { token: `x${Date.now().toString(36)}`, baseTimestamp: Date.now() - 60_000 };
  if (values.acls) return compareAcls(options);
  if (values.streams !== undefined) return compareTopologies(values.streams, values.update);
  const names = values.only?.split(",") ?? Object.keys(SCRIPTS);
  const wrong = names.filter((name) => SCRIPTS[name] === undefined);
  if (wrong.length > 0) {
    end(0, [`--only ${wrong.join(",")}: allowed are ${Object.keys(SCRIPTS).join(", ")}`]);
    return;
  }
  const peer = process.env["KAFKA_PEER"] ?? "";
  if (values.kafka === undefined && peer === "") {
    say("!!! NOTHING WAS COMPARED: --kafka HOST:PORT names a Kafka, KAFKA_PEER a script for one");
    end(0, values.required ? ["there is no Kafka"] : []);
    return;
  }
  const ottla = await answersOf(values.ottla ?? (await startedOttla()), "Ottla", names, options);
  const kafka = await answersOf(
    values.kafka ?? (await startedKafka(peer)),
    "Kafka",
    names,
    options,
  );
  report({ ottla, kafka, whole: values.only === undefined, update: values.update });
}

const cleanups: (() => Promise<unknown>)[] = [];

async function compareAcls(options: TargetOptions): Promise<void> {
  const address = await startedKafka(KAFKA_LAUNCHER, KAFKA_ACL_PROPERTIES);
  const ottla = await aclAnswersOf(await startedOttla(OTTLA_ACL_PROPERTIES), options);
  const rows = rowsOf(ottla, await aclAnswersOf(address, options));
  const { idle, unexplained } = judge(rows, [...ACL_REASONS, ...REASONS]);
  const unused = idle.filter((reason) => ACL_REASONS.includes(reason));
  end(ottla.length, [
    ...unexplained.map((row) => `no reason: ${told(row)}`),
    ...unused.map(({ because }) => `unused reason: ${because}`),
  ]);
}

async function compareTopologies(range: string, update: boolean): Promise<void> {
  const [first = 0, last = first] = range.split("-").map(Number);
  if (!/^\d+(-\d+)?$/.test(range) || last < first) {
    return end(0, [`--streams is ${range}; expected a seed, or a range such as 1-60`]);
  }
  const seeds = Array.from({ length: last - first + 1 }, (_, index) => first + index);
  const { results, failures } = await compareStreams(seeds, update);
  end(results, failures);
}

async function startedOttla(more: object = {}): Promise<string> {
  const cluster = await startCluster({ brokers: 3, properties: { ...PROPERTIES, ...more } });
  cleanups.push(() => cluster.stop());
  return cluster.kafkaBootstrapServers[0] as string;
}

async function startedKafka(peer: string, more: object = {}): Promise<string> {
  say(`Kafka ${KAFKA_VERSION} starts`);
  const env = { ...process.env, KAFKA_VERSION };
  cleanups.push(() => run(peer, ["down"], { env }));
  const properties = Object.entries({ ...PROPERTIES, ...more }).map(
    ([key, value]) => `${key}=${value}`,
  );
  await run(peer, ["up", ...properties], { env, timeout: UP_MS });
  return PEER_ADDRESS;
}

async function answersOf(
  address: string,
  who: string,
  names: readonly string[],
  options: TargetOptions,
): Promise<readonly Observation[]> {
  const target = await Target.connect(address, options);
  try {
    for (const name of names) {
      await SCRIPTS[name]?.(target);
      say(`${who}, ${name}: ${target.observations.length} answers`);
    }
  } finally {
    target.close();
  }
  return target.observations;
}

function report(options: {
  readonly ottla: readonly Observation[];
  readonly kafka: readonly Observation[];
  /** Whether all scripts ran. */
  readonly whole: boolean;
  readonly update: boolean;
}): void {
  const { ottla, kafka, whole, update } = options;
  const rows = rowsOf(ottla, kafka);
  const judged = judge(rows, REASONS);
  const failures = judged.unexplained.map((row) => `no reason: ${told(row)}`);
  if (whole) {
    failures.push(...judged.idle.map(({ because }) => `unused reason: ${because}`));
    const document = documentOf(judged, REASONS);
    if (update) writeFileSync(DOCUMENT, document);
    else if (!existsSync(DOCUMENT) || readFileSync(DOCUMENT, "utf8") !== document) {
      failures.push(`${DOCUMENT} is out of date: review the differences, then run with --update`);
    }
  }
  end(ottla.length, failures);
}

function end(answers: number, failures: readonly string[]): void {
  for (const failure of failures) say(`FAILED ${failure}`);
  say(`${answers} answers compared`);
  say(`${Math.max(0, answers - failures.length)} passed, ${failures.length} failed`);
  if (failures.length > 0) process.exitCode = 1;
}

function say(text: string): void {
  process.stdout.write(`${text}\n`);
}

try {
  await main();
} catch (thrown) {
  end(0, [thrown instanceof Error ? (thrown.stack ?? thrown.message) : String(thrown)]);
} finally {
  for (const cleanup of cleanups.reverse()) await cleanup();
}
