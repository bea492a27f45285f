/**
 * `npm run bench`: every figure of the table in `docs/performance.md`, the median of several runs with its
 * spread; brokers, client and LevelDB's own floor on the same machine, in the same run. With `--peers`
 * it measures Ottla beside Kafka and NATS, put under the same load (`peers/compare.ts`).
 */

import { writeFileSync } from "node:fs";
import { Command } from "commander";
import { comparePeers } from "./peers/compare.ts";
import { type Figure, jsonOf, tableOf } from "./report.ts";
import { cleaner } from "./workloads/cleaner.ts";
import { clients } from "./workloads/clients.ts";
import { commits } from "./workloads/commits.ts";
import { coordinator } from "./workloads/coordinator.ts";
import { failover } from "./workloads/failover.ts";
import { idleMemory, memorySlope, startup } from "./workloads/footprint.ts";
import { groups } from "./workloads/groups.ts";
import { http } from "./workloads/http.ts";
import { latency } from "./workloads/latency.ts";
import { levelDbFloor } from "./workloads/leveldb-floor.ts";
import { throughput } from "./workloads/throughput.ts";
import { validation } from "./workloads/validation.ts";

interface Options {
  readonly runs: string;
  readonly only?: string[];
  readonly json?: string;
  readonly kills: string;
  readonly gigabytes: string;
  readonly records: string;
  readonly baseline?: string;
  readonly peers?: true;
  readonly rounds: string;
  readonly kafka?: string;
  readonly ottla?: string;
  readonly scale: string;
  readonly svg?: string;
  readonly writeDocs?: true;
}

const program = new Command("bench")
  .description("Measure Ottla on this machine.")
  .option("--runs <n>", "runs per measurement", "3")
  .option(
    "--only <names...>",
    "run only these: floor throughput clients http validation latency startup memory failover groups commits coordinator slope cleaner; with --peers: start idle throughput consume latency memory kill, or growth, which is Ottla alone",
  )
  .option(
    "--kills <n>",
    "number of leader kills; the controller is killed 0.4 times as often",
    "50",
  )
  .option("--gigabytes <n>", "data written for the memory slope", "20")
  .option("--records <n>", "records in the log for the cleaner benchmark", "2000000")
  .option(
    "--baseline <directory>",
    "with clients: also compare the SDK with this built copy of Ottla",
  )
  .option("--json <file>", "also write the results to this file")
  .option(
    "--peers",
    "compare with Kafka and NATS, using the kload load generator; needs 40 GB of disk",
  )
  .option("--rounds <n>", "with --peers: number of rounds, each measuring every cluster", "3")
  .option("--kafka <host:port>", "with --peers: use a running Kafka cluster")
  .option("--ottla <host:port>", "with --peers: use a running Ottla cluster")
  .option("--scale <share>", "with --peers: fraction of the full load; below 1 is a trial run", "1")
  .option("--svg <file>", "with --peers: also write a chart to this file")
  .option("--write-docs", "with --peers: also put the table into docs/performance.md")
  .parse();
const options = program.opts<Options>();
if (options.peers === true) {
  const { only, json, svg, kafka, ottla } = options;
  process.exit(
    await comparePeers({
      rounds: Number(options.rounds),
      scale: Number(options.scale),
      writeDocs: options.writeDocs === true,
      ...(only === undefined ? {} : { only }),
      ...(json === undefined ? {} : { json }),
      ...(svg === undefined ? {} : { svg }),
      ...(kafka === undefined ? {} : { kafka }),
      ...(ottla === undefined ? {} : { ottla }),
    }),
  );
}
const runs = Number(options.runs);
const kills = Number(options.kills);

const workloads: Readonly<Record<string, () => Promise<Figure[]>>> = {
  floor: () => levelDbFloor(runs),
  throughput: () => throughput(runs),
  clients: () => clients(runs, options.baseline),
  http: () => http(runs),
  validation: () => validation(runs),
  latency: () => latency(runs),
  startup: () => startup(Math.max(runs, 5)),
  memory: () => idleMemory(runs),
  failover: () =>
    failover({
      leaderKills: kills,
      controllerKills: Math.round(kills * 0.4),
      bystanderKills: Math.max(3, Math.round(kills / 10)),
    }),
  groups: () => groups(runs),
  commits: () => commits(runs),
  coordinator: () => coordinator(runs),
  cleaner: () => cleaner(runs, Number(options.records)),
  slope: () => memorySlope(Number(options.gigabytes)),
};

const chosen = options.only ?? Object.keys(workloads);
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
