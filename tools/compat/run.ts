/**
 * `npm run compat`: runs unmodified third-party clients against three brokers. A client that is not
 * available is reported as not run, and fails only with `--required`. See README.md.
 */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Admin } from "../../src/client/index.ts";
import { startCluster } from "../../src/testing/index.ts";
import { Checks } from "../proof/checks.ts";
import { scriptCommand } from "../support/script-command.ts";
import type { ClientFacts } from "./client.ts";
import { debianPython, pipPython } from "./confluent-kafka.ts";
import { GO_CLIENTS } from "./go-clients.ts";
import { recordsSuite } from "./grpc-records.ts";
import { checkGrpcurl, GRPCURL } from "./grpcurl.ts";
import { javaTools } from "./java-tools.ts";
import { Judge } from "./judge.ts";
import { kafkaConnect } from "./kafka-connect.ts";
import { kafkaStreams } from "./kafka-streams.ts";
import { kafkatsFlow } from "./kafkats-flow.ts";
import { kcat } from "./kcat.ts";
import { loginsSuite } from "./logins.ts";
import { logsAndMetrics } from "./logs-and-metrics.ts";
import { fullMigration, migration } from "./migration/suites.ts";
import { mirrorMaker } from "./mirror-maker.ts";
import { nestjs } from "./nestjs.ts";
import { newGroupsSuite } from "./new-groups.ts";
import { outbox } from "./outbox.ts";
import { Plan } from "./plan.ts";
import { platformatic } from "./platformatic.ts";
import { CACHE_DIRECTORY } from "./programs.ts";
import { checkPythonExample } from "./python-example.ts";
import { schemaRoundTrips } from "./schema-round-trips.ts";
import { schemasSuite } from "./schemas.ts";
import type { Suite } from "./suite.ts";
import { TRANSACTION_SUITES } from "./transactions.ts";

const CLIENTS: readonly ClientFacts[] = [
  kcat,
  debianPython,
  pipPython,
  platformatic,
  ...GO_CLIENTS,
  javaTools,
];
/** They run last, because the later ones kill brokers. */
const SUITES: readonly Suite[] = [
  recordsSuite(reportNotRun),
  schemasSuite(reportNotRun),
  schemaRoundTrips,
  loginsSuite(reportNotRun),
  ...TRANSACTION_SUITES,
  newGroupsSuite(reportNotRun),
  migration,
  fullMigration,
  mirrorMaker,
  kafkaStreams,
  kafkatsFlow,
  kafkaConnect,
  nestjs,
  outbox,
  logsAndMetrics,
];
const NAMES = [...CLIENTS.map(({ name }) => name), GRPCURL, ...SUITES.map(({ name }) => name)];
const START_MS = 120_000;

interface Options {
  readonly client?: readonly string[];
  readonly except?: readonly string[];
  readonly required?: true;
  readonly report?: string;
}

const checks = new Checks();
const notRun: string[] = [];
// The exit handlers kill the brokers and clients. A signal alone would leave them running.
process.once("SIGTERM", () => process.exit(143));
process.once("SIGINT", () => process.exit(130));
const began = performance.now();

function say(text: string): void {
  const seconds = ((performance.now() - began) / 1000).toFixed(1).padStart(6);
  process.stdout.write(`${seconds} s  ${text}\n`);
}

function reportNotRun(name: string, reason: unknown): void {
  notRun.push(`!!! ${name} WAS NOT RUN: ${String(reason).slice(0, 300)}`);
}

/** The names of the clients that start with one of `prefixes`. Throws if a prefix matches none. */
function named(option: string, prefixes: readonly string[]): readonly string[] {
  const unknown = prefixes.filter((prefix) => !NAMES.some((name) => name.startsWith(prefix)));
  if (unknown.length > 0) {
    const known = NAMES.map((name) => `"${name}"`).join(", ");
    throw new Error(`${option} is ${unknown.join(", ")}; the clients are ${known}`);
  }
  return NAMES.filter((name) => prefixes.some((prefix) => name.startsWith(prefix)));
}

function chosen({ client, except = [] }: Options): readonly string[] {
  const wanted =
    client === undefined
      ? NAMES.filter((name) => !SUITES.some((suite) => suite.onRequest && suite.name === name))
      : named("--client", client);
  const unwanted = named("--except", except);
  return wanted.filter((name) => !unwanted.includes(name));
}

async function main(names: readonly string[], directory: string): Promise<void> {
  mkdirSync(CACHE_DIRECTORY, { recursive: true });
  await using cluster = await startCluster({ brokers: 3, startTimeoutMs: START_MS });
  await using admin = new Admin({ bootstrapServers: cluster.bootstrapServers });
  const world = {
    admin,
    bootstrapServers: cluster.bootstrapServers,
    judge: new Judge(cluster, admin),
    brokerIds: cluster.brokerIds,
    checks,
    say,
  };
  const workshop = {
    bootstrapServers: cluster.kafkaBootstrapServers.join(","),
    cacheDirectory: CACHE_DIRECTORY,
    directory,
  };
  for (const facts of CLIENTS.filter(({ name }) => names.includes(name))) {
    const found = await facts.find(workshop).catch((thrown: unknown) => {
      checks.fail(facts.name, String(thrown));
    });
    if (found === undefined) continue;
    if (found.client === undefined) {
      notRun.push(`!!! ${facts.name} WAS NOT RUN: ${found.notRun}`);
      say(notRun.at(-1) as string);
      continue;
    }
    say(`${facts.name} ${found.client.version}`);
    await new Plan(found.client, world).run();
    if (facts === debianPython) {
      checks.expect("examples/python", await checkPythonExample(admin, workshop.bootstrapServers));
    }
  }
  if (names.includes(GRPCURL)) {
    const reason = await checkGrpcurl(world);
    if (reason !== undefined) notRun.push(`!!! ${GRPCURL} WAS NOT RUN: ${reason}`);
  }
  const kafkaServers = workshop.bootstrapServers;
  const context = { ...workshop, ...world, cluster, kafkaServers };
  for (const { name, install } of SUITES.filter((suite) => names.includes(suite.name))) {
    say(name);
    const runChecks = await install(context).catch((thrown: unknown) => reportNotRun(name, thrown));
    await runChecks?.().catch((thrown: unknown) => checks.fail(name, String(thrown)));
  }
  for (const line of notRun) say(line);
}

const values = scriptCommand("compat")
  .description("Run third-party Kafka clients and grpcurl against a three-broker cluster.")
  .option("--client <name...>", "run only the clients whose names start like this")
  .option("--except <name...>", "leave out the clients whose names start like this")
  .option("--required", "fail if a client is not available")
  .option("--report <file>", "write the counts and failures to this file as JSON")
  .parse()
  .opts<Options>();
const directory = mkdtempSync(join(tmpdir(), "ottla-compat-"));
process.once("exit", () => {
  rmSync(directory, { recursive: true, force: true, maxRetries: 5, retryDelay: 100 });
});
try {
  await main(chosen(values), directory);
} catch (thrown) {
  checks.fail("the run", thrown instanceof Error ? String(thrown.stack) : String(thrown));
}
if (values.required) checks.expect("every client is available", notRun);
say("done");
const { failed, failures, passed } = checks;
if (values.report !== undefined) {
  writeFileSync(values.report, JSON.stringify({ passed, failed, failures }));
}
process.stdout.write(`${passed} passed, ${failed} failed\n`);
process.exit(failed === 0 ? 0 : 1);
