/**
 * Logins per second when 5,000 clients connect to one of three brokers at once, against 500. They use
 * TLS, with SCRAM on the Kafka listener and a password on the others. A connected producer goes on writing.
 */
import { fork } from "node:child_process";
import { readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { HANDSHAKE_LIMITS } from "../../../src/adapters/tls/handshake-queue.ts";
import { Admin, Producer } from "../../../src/client/index.ts";
import { type ClusterSecurity, startCluster } from "../../../src/testing/index.ts";
import type { Figure } from "../../report.ts";
import type { Storm, StormResult } from "./clients.ts";

const TOPIC = "logins";
const FEW_COUNT = 500;
const MANY_COUNT = 5_000;
const WRITE_PAUSE_MS = 50;

/** With Node's TLS, the clients' one process runs out of CPU before the broker. */
type Clients = "light" | "node";

export async function logins(runs: number, clients: Clients): Promise<Figure[]> {
  const figures: Figure[] = [];
  for (const protocol of ["Kafka", "gRPC", "HTTP"] as const) {
    const results: Awaited<ReturnType<typeof measure>>[] = [];
    for (let run = 0; run < runs; run++) results.push(await measure(protocol, clients));
    const add = (name: string, unit: string, of: (result: (typeof results)[number]) => number) =>
      figures.push({ name: `${protocol}, ${clients} TLS: ${name}`, unit, values: results.map(of) });
    add(`${FEW_COUNT} clients`, "logins/s", ({ few }) => few.perSecond);
    add(`${MANY_COUNT} clients`, "logins/s", ({ many }) => many.perSecond);
    add(`${MANY_COUNT} / ${FEW_COUNT}`, "x", ({ few, many }) => many.perSecond / few.perSecond);
    add("failed attempts", "attempts", ({ many }) => many.retriesCount);
    add("slowest write meanwhile", "ms", ({ many }) => many.slowestMs);
    add("leader changes", "changes", ({ changesCount }) => changesCount);
  }
  return figures;
}

async function measure(protocol: Storm["protocol"], clients: Clients) {
  const topics = [{ name: TOPIC, assignment: [[1, 2, 3]] }];
  await using cluster = await startCluster({ secure: true, topics });
  await using admin = new Admin(cluster.clientOptions);
  await using producer = new Producer(cluster.clientOptions);
  const { auth, caFile } = cluster.security as ClusterSecurity;
  const address = {
    Kafka: cluster.kafkaBootstrapServers[0],
    gRPC: cluster.bootstrapServers[0],
    HTTP: cluster.httpUrlOf(1),
  }[protocol];
  const port = Number(address?.split(":").at(-1));
  const tls = clients === "light" ? clients : { ca: readFileSync(caFile, "utf8") };
  const storm = async (clientsCount: number) => {
    // The previous storm must not have prepared the listener.
    await sleep(HANDSHAKE_LIMITS.stormMs);
    return await whileWriting(producer, runStorm({ protocol, port, tls, auth, clientsCount }));
  };
  const epoch = async (): Promise<number> =>
    (await admin.describeTopics([TOPIC]))[0]?.partitions[0]?.leaderEpoch ?? Number.NaN;
  const epochBefore = await epoch();
  // The first storm warms up the broker's JIT.
  await storm(FEW_COUNT);
  const few = await storm(FEW_COUNT);
  const many = await storm(MANY_COUNT);
  return { few, many, changesCount: (await epoch()) - epochBefore };
}

function runStorm(storm: Storm): Promise<StormResult> {
  return new Promise((resolve, reject) => {
    fork(new URL("clients.js", import.meta.url))
      .once("message", (result) => resolve(result as StormResult))
      .once("close", (code) => reject(new Error(`the clients' process exited with ${code}`)))
      .send(storm);
  });
}

async function whileWriting(producer: Producer, storm: Promise<StormResult>) {
  let slowestMs = 0;
  for (;;) {
    const result = await Promise.race([storm, sleep(WRITE_PAUSE_MS, undefined)]);
    if (result !== undefined) return { slowestMs, ...result };
    const startedMs = performance.now();
    await producer.send({ topic: TOPIC, value: "x" });
    slowestMs = Math.max(slowestMs, performance.now() - startedMs);
  }
}
