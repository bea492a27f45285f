/**
 * The schema registry: lookups by id against `/health/live`, and 10,000 schemas against 1,000. Two
 * clusters of three brokers take turns.
 */
import { connect } from "node:net";
import { Producer } from "../../src/client/index.ts";
import { versionRecord } from "../../src/core/registry/records.ts";
import { type Cluster, startCluster } from "../../src/testing/index.ts";
import type { Figure } from "../report.ts";

const [FEW, MANY] = [1_000, 10_000];
const CONNECTIONS_COUNT = 16;
const TURN_MS = 1_000;
const REGISTRATIONS_COUNT = 100;

export async function registry(runs: number): Promise<Figure[]> {
  const topics = [{ name: "_schemas", partitions: 1 }];
  await using few = await startCluster({ topics });
  await using many = await startCluster({ topics });
  await fill(few, FEW);
  await fill(many, MANY);
  const byId = (count: number) => (n: number) => `/schemas/ids/${((n * 7_919) % count) + 1}`;
  const measure = async (run: number) => ({
    live: await requestsPerSecond(many, () => "/health/live"),
    lookupsMany: await requestsPerSecond(many, byId(MANY)),
    lookupsFew: await requestsPerSecond(few, byId(FEW)),
    registerMany: await registrationMs(many, run),
    registerFew: await registrationMs(few, run),
  });
  // The first run warms up the JIT.
  await measure(0);
  const samples: Awaited<ReturnType<typeof measure>>[] = [];
  for (let run = 1; run <= runs; run++) samples.push(await measure(run));
  const figure = (
    name: string,
    unit: string,
    of: (sample: (typeof samples)[number]) => number,
  ) => ({ name, unit, values: samples.map(of) });
  return [
    figure("/health/live", "requests/s", ({ live }) => live),
    figure("lookup by id, 10,000 schemas", "requests/s", ({ lookupsMany }) => lookupsMany),
    figure("lookup rate / health rate", "x", ({ live, lookupsMany }) => lookupsMany / live),
    figure(
      "lookup time, 10,000 / 1,000 schemas",
      "x",
      (each) => each.lookupsFew / each.lookupsMany,
    ),
    figure("registration, 10,000 schemas", "ms", ({ registerMany }) => registerMany),
    figure(
      "registration time, 10,000 / 1,000 schemas",
      "x",
      (each) => each.registerMany / each.registerFew,
    ),
  ];
}

function schemaOf(name: string): string {
  const fields = Array.from({ length: 10 }, (_, n) => ({ name: `field${n}`, type: "string" }));
  return JSON.stringify({ type: "record", name, fields });
}

/** Writing the topic and adopting it is much faster than registering each schema. */
async function fill(cluster: Cluster, count: number): Promise<void> {
  await using producer = new Producer({ bootstrapServers: cluster.bootstrapServers });
  const records = Array.from({ length: count }, (_, n) => {
    const content = { type: "AVRO", schema: schemaOf(`Stored${n}`), references: [] } as const;
    const [key, value] = versionRecord({
      ...content,
      subject: `stored-${n}`,
      version: 1,
      id: n + 1,
      deleted: false,
    });
    return { key, value };
  });
  await producer.sendBatch("_schemas", records);
  await post(`${cluster.httpUrl}/registry/adopt`, {});
}

async function post(url: string, body: object): Promise<void> {
  const headers = { "content-type": "application/json" };
  const response = await fetch(url, { method: "POST", headers, body: JSON.stringify(body) });
  const text = await response.text();
  if (response.status !== 200) throw new Error(text);
}

/** The mean time of one registration. They go to the three brokers in turn. */
async function registrationMs(cluster: Cluster, run: number): Promise<number> {
  const startedMs = performance.now();
  for (let n = 0; n < REGISTRATIONS_COUNT; n++) {
    const url = `${cluster.httpUrlOf((n % 3) + 1)}/subjects/new-${run}-${n}/versions`;
    await post(url, { schema: schemaOf(`New${run}_${n}`) });
  }
  return (performance.now() - startedMs) / REGISTRATIONS_COUNT;
}

/** Uses bare sockets, because Node's HTTP client is slower than the broker and would hide it. */
async function requestsPerSecond(cluster: Cluster, pathOf: (n: number) => string): Promise<number> {
  const { host, hostname, port } = new URL(cluster.httpUrl);
  const startedMs = performance.now();
  let count = 0;
  const lane = (): Promise<void> =>
    new Promise((resolve, reject) => {
      const socket = connect(Number(port), hostname).setNoDelay().setEncoding("latin1");
      const send = (): boolean =>
        socket.write(`GET ${pathOf(count++)} HTTP/1.1\r\nHost: ${host}\r\n\r\n`);
      socket
        .on("connect", send)
        .on("error", reject)
        .on("close", () => resolve());
      socket.on("data", (text: string) => {
        if (!text.startsWith("HTTP/1.1 ")) return;
        if (!text.startsWith("HTTP/1.1 200")) socket.destroy(new Error(text));
        else if (performance.now() - startedMs < TURN_MS) send();
        else socket.destroy();
      });
    });
  await Promise.all(Array.from({ length: CONNECTIONS_COUNT }, lane));
  return (count * 1_000) / (performance.now() - startedMs);
}
