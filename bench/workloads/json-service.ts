/** A service with JSON values, on this build and on another: a producer, a group's consumer and a queue's worker. */
import { resolve } from "node:path";
import { pathToFileURL } from "node:url";
import type * as Sdk from "../../src/client/index.ts";
import { inTurn } from "../in-turn.ts";
import { startBuild, THIS_BUILD } from "../peers/clusters.ts";
import { type Figure, merged } from "../report.ts";

const RECORDS_COUNT = 200_000;
/** A worker without options takes one job at a time. */
const JOBS_COUNT = 1_500;
const BATCH_COUNT = 1_000;
const WARM_UPS_COUNT = 2;
const LOADS = ["writing", "reading", "jobs"] as const;

type Loads = AsyncDisposable & Record<(typeof LOADS)[number], () => Promise<number>>;

function orderOf(id: number): object {
  const items = [1, 2, 3].map((line) => ({
    sku: `sku-${id % 997}-${line}`,
    count: line,
    price: 9.5,
  }));
  return { id, customer: `customer-${id % 5_000}`, placedAt: 1_800_000_000_000 + id, items };
}

const ORDER_BYTES = JSON.stringify(orderOf(RECORDS_COUNT / 2)).length;

export async function jsonService(runs: number, baseline: string | undefined): Promise<Figure[]> {
  if (baseline === undefined)
    throw new Error("json-service needs --baseline, a built copy of Ottla");
  await using ours = await warmedUp(THIS_BUILD.directory);
  await using theirs = await warmedUp(baseline);
  const figures: Figure[] = [];
  for (const load of LOADS) {
    for (let run = 0; run < runs; run++) {
      const sides = [
        ["this build", ours[load]],
        ["baseline", theirs[load]],
      ] as const;
      figures.push(...(await inTurn(`JSON ${load}`, run, ...sides)));
    }
  }
  return merged(figures);
}

async function warmedUp(directory: string): Promise<Loads> {
  const properties = { "group.initial.rebalance.delay.ms": "0" };
  const cluster = await startBuild({ directory, properties });
  const sdk: typeof Sdk = await import(
    pathToFileURL(resolve(directory, "dist/client/index.js")).href
  );
  const client = { bootstrapServers: cluster.bootstrapServers };
  await using admin = new sdk.Admin(client);
  await admin.createTopics(["written", "orders", "jobs"].map((name) => ({ name, partitions: 1 })));
  // The baseline's defaults may differ.
  const reader = {
    ...client,
    autoOffsetReset: "earliest",
    valueDeserializer: sdk.deserializers.json,
  } as const;
  const producer = new sdk.Producer({ ...client, valueSerializer: sdk.serializers.json });
  let groupsCount = 0;

  const write = async (topic: string, count: number): Promise<number> => {
    const startMs = performance.now();
    const sends: Promise<unknown>[] = [];
    for (let from = 0; from < count; from += BATCH_COUNT) {
      const length = Math.min(BATCH_COUNT, count - from);
      const records = Array.from({ length }, (_, at) => ({ value: orderOf(from + at) }));
      if (sends.push(producer.sendBatch(topic, records)) > 8) await sends.shift();
    }
    await Promise.all(sends);
    return rateOf(count, startMs);
  };
  const loads: Loads = {
    writing: () => write("written", RECORDS_COUNT),
    async reading() {
      await using consumer = new sdk.Consumer({ ...reader, groupId: `group-${groupsCount++}` });
      await consumer.subscribe({ topics: ["orders"] });
      return await handled(RECORDS_COUNT, (eachMessage, onError) =>
        consumer.run({ eachMessage, onError }),
      );
    },
    async jobs() {
      const groupId = `group-${groupsCount++}`;
      await using queue = new sdk.QueueConsumer({ ...reader, groupId, topics: ["jobs"] });
      return await handled(JOBS_COUNT, (eachMessage) => queue.run({ eachMessage }));
    },
    async [Symbol.asyncDispose]() {
      await producer.close();
      await cluster.stop();
    },
  };
  await write("orders", RECORDS_COUNT);
  await write("jobs", JOBS_COUNT);
  for (let left = WARM_UPS_COUNT; left > 0; left--) for (const load of LOADS) await loads[load]();
  return loads;
}

/** The rate from the first call of the handler to the last. */
function handled(
  count: number,
  run: (eachMessage: () => void, onError: (error: unknown) => void) => Promise<void>,
): Promise<number> {
  return new Promise((done, fail) => {
    let startMs = 0;
    let calls = 0;
    const eachMessage = (): void => {
      if (calls++ === 0) startMs = performance.now();
      if (calls === count) done(rateOf(count, startMs));
    };
    run(eachMessage, fail).catch(fail);
  });
}

function rateOf(count: number, startMs: number): number {
  return (count * ORDER_BYTES) / (performance.now() - startMs) / 1e3;
}
