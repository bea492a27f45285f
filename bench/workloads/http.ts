/**
 * Produce over HTTP against the SDK: the same records, in batches, to the same three brokers with
 * acks=all, in alternating turns of one run. HTTP requests are spread over the brokers.
 */
import { Producer } from "../../src/client/index.ts";
import { startCluster } from "../../src/testing/index.ts";
import type { Figure } from "../report.ts";

const TOPIC = "http";
const RECORDS_PER_BATCH = 1_000;
const IN_FLIGHT_BATCHES = 12;
const TURN_MS = 2_000;

export async function http(runs: number): Promise<Figure[]> {
  await using cluster = await startCluster({ topics: [{ name: TOPIC, partitions: 3 }] });
  await using producer = new Producer({ bootstrapServers: cluster.bootstrapServers });
  const values = Array.from({ length: RECORDS_PER_BATCH }, (_, n) => ({ n, text: "x".repeat(80) }));
  const records = values.map((value) => ({ key: `key-${value.n}`, value }));
  const serialized = records.map(({ key, value }) => ({ key, value: JSON.stringify(value) }));
  const body = Buffer.from(JSON.stringify(records));
  const post = async (lane: number): Promise<void> => {
    const url = `${cluster.httpUrlOf((lane % 3) + 1)}/api/v1/topics/${TOPIC}/records`;
    const headers = { "content-type": "application/json" };
    const response = await fetch(url, { method: "POST", headers, body });
    const text = await response.text();
    if (response.status !== 200) throw new Error(text);
  };
  const pairs: { readonly overHttp: number; readonly sdk: number }[] = [];
  for (let run = 0; run <= runs; run++) {
    const overHttp = await recordsPerSecond(post);
    const sdk = await recordsPerSecond(() => producer.sendBatch(TOPIC, serialized));
    // The first pair warms up the JIT.
    if (run > 0) pairs.push({ overHttp, sdk });
  }
  return [
    { name: "produce over HTTP", unit: "records/s", values: pairs.map((each) => each.overHttp) },
    { name: "produce with the SDK", unit: "records/s", values: pairs.map(({ sdk }) => sdk) },
    { name: "HTTP / SDK", unit: "x", values: pairs.map(({ overHttp, sdk }) => overHttp / sdk) },
  ];
}

async function recordsPerSecond(sendBatch: (lane: number) => Promise<unknown>): Promise<number> {
  const startedMs = performance.now();
  let batchesCount = 0;
  const send = async (lane: number): Promise<void> => {
    for (; performance.now() - startedMs < TURN_MS; batchesCount++) await sendBatch(lane);
  };
  await Promise.all(Array.from({ length: IN_FLIGHT_BATCHES }, (_, lane) => send(lane)));
  return (batchesCount * RECORDS_PER_BATCH * 1_000) / (performance.now() - startedMs);
}
