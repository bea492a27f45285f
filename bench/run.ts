/**
 * `npm run bench`: the figures of `docs/performance.md`, each as the median and range of several
 * runs. `peers/command.ts` has the comparisons with another build, and with Kafka and NATS.
 */

import { writeFileSync } from "node:fs";
import { Command } from "commander";
import { type ComparisonFlags, isComparison, runComparison } from "./peers/command.ts";
import { PEERS } from "./peers/compare.ts";
import { PAIRED_ROWS } from "./peers/rows.ts";
import { type Figure, jsonOf, tableOf } from "./report.ts";
import { sweepRows } from "./sweep/sweep.ts";
import { aborts } from "./workloads/aborts.ts";
import { aged } from "./workloads/aged.ts";
import { applyCheck } from "./workloads/apply.ts";
import { cleaner, cleanerKeys } from "./workloads/cleaner.ts";
import { clients } from "./workloads/clients.ts";
import { commits } from "./workloads/commits.ts";
import { CONNECT_ROWS } from "./workloads/connect/connect.ts";
import { coordinator } from "./workloads/coordinator.ts";
import { cores, coresUnreplicated, idleCpu } from "./workloads/cores.ts";
import { failover } from "./workloads/failover.ts";
import { idleMemory, memorySlope, startup } from "./workloads/footprint.ts";
import { groups } from "./workloads/groups.ts";
import { jobs, orderPerKey } from "./workloads/jobs/jobs.ts";
import { bytesPerJob, mixedLengths, rollingRestarts } from "./workloads/jobs/real-jobs.ts";
import { jsonService } from "./workloads/json-service.ts";
import { large } from "./workloads/large.ts";
import { latency } from "./workloads/latency.ts";
import { levelDbFloor } from "./workloads/leveldb-floor.ts";
import { logins } from "./workloads/logins/logins.ts";
import { mirror } from "./workloads/mirror/mirror.ts";
import { standby } from "./workloads/mirror/standby.ts";
import { acrossHosts, NETWORK_WORKLOADS } from "./workloads/network/network.ts";
import { mixedOverload, overload } from "./workloads/overload/overload.ts";
import { reassignment } from "./workloads/reassignment.ts";
import { remote } from "./workloads/remote/remote.ts";
import { smallBackups } from "./workloads/remote/small-backups.ts";
import { replaceVoter } from "./workloads/replace-voter.ts";
import { scheduleLateness, scheduleMemory } from "./workloads/schedules.ts";
import { sdkBuilds } from "./workloads/sdk-builds.ts";
import { consumerCrash, streamsDeploy, urgentJob } from "./workloads/services/services.ts";
import { simulation } from "./workloads/simulation.ts";
import { slowBroker } from "./workloads/slow-broker.ts";
import {
  streamsGrace,
  streamsScan,
  streamsSteps,
  streamsTrickle,
} from "./workloads/streams/steps.ts";
import {
  streamsAgainst,
  streamsBacklog,
  streamsKeys,
  streamsRate,
  streamsRestart,
} from "./workloads/streams/streams.ts";
import { batchSizes, throughput } from "./workloads/throughput.ts";
import { tokenGroups } from "./workloads/token-groups.ts";

interface Options extends ComparisonFlags {
  readonly runs: string;
  readonly kills: string;
  readonly gigabytes: string;
  readonly records: string;
  readonly pending: string;
}

const sweep = await sweepRows();

const program = new Command("bench")
  .description("Measure Ottla on this machine.")
  .option("--runs <n>", "runs per measurement", "3")
  .option(
    "--only <names...>",
    `run only these: floor throughput batch-size clients sdk-builds json-service apply latency startup memory cores cores-unreplicated idle-cpu failover replace-voter slow-broker overload overload-mixed overload-grpc logins logins-node token-groups reassignment remote mirror standby small-backups groups bullmq mixed-jobs job-bytes job-restarts keys commits coordinator slope large aged cleaner cleaner-keys aborts simulation lateness pending streams-rate streams-steps streams-grace streams-trickle streams-scan streams-backlog streams-loop streams-restart streams-keys streams-deploy consumer-crash urgent-job ${NETWORK_WORKLOADS.join(" ")}; connect, or its parts: ${Object.keys(CONNECT_ROWS).join(" ")}; sweep, or its parts: ${Object.keys(sweep).join(" ")}; or these rows, alone or with --baseline or --peers: ${PAIRED_ROWS.join(" ")}; with --peers also: everyday thousands start kill-coordinator kill, or growth, which is Ottla alone`,
  )
  .option("--kills <n>", "number of leader kills; every third leader is also the controller", "30")
  .option("--gigabytes <n>", "data written for the memory slope", "20")
  .option("--records <n>", "records in the log for the cleaner benchmark", "2000000")
  .option(
    "--pending <n>",
    "scheduled records for the row pending, which compares them with a tenth",
    "10000000",
  )
  .option(
    "--baseline <directory>",
    "with rows, clients, sdk-builds, json-service, bullmq, idle-cpu, overload-mixed, overload-grpc, scrape or streams-rate: compare with this built copy of Ottla",
  )
  .option("--json <file>", "also write the results to this file")
  .option("--peers", "compare with Kafka and NATS; needs Java, Maven, Go, cc and librdkafka")
  .option("--rounds <n>", "with rows: samples per cluster (default: 2)")
  .option("--seconds <n>", "with rows: length of a sample (default: 4)")
  .option(
    "--warm-seconds <n>",
    "with rows: warm-up (default: 12); with --peers: limit on each cluster's warm-up (default: 1200)",
  )
  .option("--kafka-warm-seconds <n>", "limit on Kafka's warm-up (default: --warm-seconds)")
  .option(
    "--against <peers...>",
    `with --peers: run the loads only on Ottla and these: ${PEERS.join(" ")}; with overload: kafka`,
  )
  .option("--set <key=value...>", "with rows: broker settings for this build")
  .option(
    "--node-options <text>",
    "with rows, cores or idle-cpu: options for the node processes of this build's brokers; with connect: of its connectors",
  )
  .option("--kafka <host:port>", "with --peers: use a running Kafka cluster")
  .option("--ottla <host:port>", "with --peers: use a running Ottla cluster")
  .option(
    "--scale <share>",
    "with rows, sweep, connect, cores, remote, large or network-*: fraction of the full load; below 1 is a trial run",
    "1",
  )
  .option("--svg <file>", "with --peers: also write a chart to this file")
  .option("--write-docs", "with --peers: publish the results when the run ends")
  .option(
    "--publish <files...>",
    "measure nothing; put saved results of --peers into bench/results, docs/performance.md and the README",
  )
  .parse();
const options = program.opts<Options>();
if (isComparison(options)) process.exit(await runComparison(options));
const runs = Number(options.runs);
const kills = Number(options.kills);
const nodeArguments = options.nodeOptions?.split(" ").filter((word) => word !== "");
const sizing = { runs, scale: Number(options.scale), nodeArguments };

const workloads: Readonly<Record<string, () => Promise<Figure[]>>> = {
  floor: () => levelDbFloor(runs),
  throughput: () => throughput(runs),
  "batch-size": () => batchSizes(runs),
  clients: () => clients(runs, options.baseline),
  "sdk-builds": () => sdkBuilds(runs, options.baseline),
  "json-service": () => jsonService(runs, options.baseline),
  apply: () => applyCheck(runs, Number(options.scale)),
  latency: () => latency(runs),
  startup: () => startup(Math.max(runs, 5)),
  memory: () => idleMemory(runs),
  cores: () => cores(sizing),
  "cores-unreplicated": () => coresUnreplicated(sizing),
  "idle-cpu": () => idleCpu(sizing, options.baseline),
  failover: () => failover(kills),
  "replace-voter": () => replaceVoter(runs),
  "slow-broker": slowBroker,
  overload: () => overload(Number(options.scale), options.against?.includes("kafka") === true),
  "overload-mixed": () => mixedOverload(Number(options.scale), [], options.baseline),
  "overload-grpc": () => mixedOverload(Number(options.scale), ["--grpc-only"], options.baseline),
  logins: () => logins(runs, "light"),
  "logins-node": () => logins(runs, "node"),
  "token-groups": () => tokenGroups(runs, Number(options.scale)),
  reassignment: () => reassignment(runs),
  remote: () => remote(Number(options.scale)),
  standby: () => standby(Number(options.scale)),
  mirror: () => mirror(Number(options.scale)),
  "small-backups": () => smallBackups(runs, Number(options.scale)),
  groups: () => groups(runs),
  bullmq: () => jobs(runs, Number(options.scale), options.baseline),
  "mixed-jobs": () => mixedLengths(runs, Number(options.scale)),
  "job-bytes": () => bytesPerJob(),
  "job-restarts": () => rollingRestarts(),
  keys: () => orderPerKey(runs, Number(options.scale)),
  commits: () => commits(runs),
  coordinator: () => coordinator(runs),
  aged: () => aged(Number(options.scale)),
  "cleaner-keys": () => cleanerKeys(Number(options.scale)),
  aborts,
  cleaner: () => cleaner(runs, Number(options.records)),
  simulation: () => simulation(runs),
  lateness: () => scheduleLateness(runs),
  pending: () => scheduleMemory(Number(options.pending)),
  "streams-rate": () =>
    options.baseline === undefined
      ? streamsRate(Number(options.scale))
      : streamsAgainst(options.baseline, Number(options.scale)),
  "streams-steps": () => streamsSteps(Number(options.scale)),
  "streams-grace": () => streamsGrace(Number(options.scale)),
  "streams-trickle": streamsTrickle,
  "streams-scan": () => streamsScan(Number(options.scale)),
  "streams-backlog": () => streamsBacklog(Number(options.scale), "keyBy"),
  "streams-loop": () => streamsBacklog(Number(options.scale), "loop"),
  "streams-restart": () => streamsRestart(Number(options.scale)),
  "streams-keys": () => streamsKeys(Number(options.scale)),
  "streams-deploy": () => streamsDeploy(runs, Number(options.scale)),
  "consumer-crash": () => consumerCrash(runs),
  "urgent-job": () => urgentJob(runs),
  large: () => large(runs, 40 * Number(options.scale)),
  slope: () => memorySlope(Number(options.gigabytes)),
  ...Object.fromEntries(NETWORK_WORKLOADS.map((name) => [name, () => acrossHosts(name, sizing)])),
  ...Object.fromEntries(
    Object.entries({ ...sweep, ...CONNECT_ROWS }).map(([name, row]) => [
      name,
      () => row({ ...sizing, baseline: options.baseline }),
    ]),
  ),
};

// These run only when they are named, because they need 50 GB of disk, a baseline, or namespaces.
const onRequest: readonly string[] = ["large", "sdk-builds", "json-service", ...NETWORK_WORKLOADS];
const partsOf: Readonly<Record<string, object>> = { sweep, connect: CONNECT_ROWS };
const named = options.only?.flatMap((name) => (partsOf[name] ? Object.keys(partsOf[name]) : name));
const chosen = named ?? Object.keys(workloads).filter((name) => !onRequest.includes(name));
const figures: Figure[] = [];
for (const name of chosen) {
  const workload = workloads[name];
  if (workload === undefined) {
    process.stderr.write(
      `unknown benchmark ${name}; choose from ${Object.keys(workloads).join(" ")}\n`,
    );
    process.exit(2);
  }
  process.stderr.write(`${name} ...\n`);
  figures.push(...(await workload()));
}
process.stdout.write(`${tableOf(figures)}\n`);
if (options.json !== undefined) writeFileSync(options.json, jsonOf(figures));
else process.stdout.write(`${jsonOf(figures)}\n`);
