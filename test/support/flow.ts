/** Constant writes to one topic of a real cluster, and the check that none was lost. */
import { expect } from "vitest";
import { type Admin, Consumer, Producer, type RecordMetadata } from "../../src/client/index.ts";
import type { Cluster } from "../../src/testing/index.ts";
import { eventually } from "../../tools/support/eventually.ts";

export const TOPIC = "flow";
export const PARTITIONS = 3;

/** Sends numbered records without pause until `stop`; remembers where each was acknowledged. */
export class Flow {
  readonly #producer: Producer;
  readonly acknowledged = new Map<number, RecordMetadata>();
  readonly failures: unknown[] = [];
  readonly #running: Promise<void>;
  #sent = 0;
  #stopped = false;

  constructor(cluster: Cluster) {
    this.#producer = new Producer({ bootstrapServers: cluster.bootstrapServers });
    this.#running = this.#run();
  }

  async #run(): Promise<void> {
    const pending = new Set<Promise<void>>();
    while (!this.#stopped as boolean) {
      const number = this.#sent++;
      const sending = this.#producer
        .send({ topic: TOPIC, key: `k${number % 50}`, value: String(number) })
        .then((place) => void this.acknowledged.set(number, place))
        .catch((thrown: unknown) => void this.failures.push(thrown))
        .finally(() => pending.delete(sending));
      pending.add(sending);
      if (pending.size >= 500) await Promise.race(pending);
      if (number % 50 === 0) await new Promise((resolve) => setTimeout(resolve, 5));
    }
    await Promise.all(pending);
  }

  /** Every partition has been written to since now. */
  async flows(): Promise<void> {
    const before = this.acknowledged.size;
    const waiting = new Set(Array.from({ length: PARTITIONS }, (_, partition) => partition));
    let seen = before;
    await eventually("records flow in every partition", () => {
      for (const place of [...this.acknowledged.values()].slice(seen)) {
        waiting.delete(place.partition);
      }
      seen = this.acknowledged.size;
      return waiting.size === 0 && seen > before + 500;
    });
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    await this.#running;
    await this.#producer.close();
  }
}

export async function partitions(admin: Admin) {
  const [topic] = await admin.describeTopics([TOPIC]);
  return topic?.partitions ?? [];
}

export async function whole(admin: Admin): Promise<void> {
  await eventually("every replica is in sync", async () =>
    (await partitions(admin)).every(({ isr, leader }) => leader >= 0 && isr.length === 3),
  );
}

/** Every acknowledged record is there exactly once, where it was said to be, in order of its key. */
export async function verify(cluster: Cluster, flow: Flow): Promise<void> {
  expect(flow.failures).toEqual([]);
  const queries = Array.from({ length: PARTITIONS }, (_, partition) => ({
    topic: TOPIC,
    partition,
  }));
  await using consumer = new Consumer({ bootstrapServers: cluster.bootstrapServers });
  await consumer.assign(queries.map((each) => ({ ...each, offset: "beginning" as const })));
  const ends = await consumer.endOffsets(queries);
  let left = ends.reduce((sum, { offset }) => sum + offset, 0);
  const places = new Map<number, string>();
  const lastOfKey = new Map<string, number>();
  for await (const { key, offset, partition, value } of consumer) {
    const number = Number(Buffer.from(value as Uint8Array).toString());
    expect(places.has(number), `record ${number} twice`).toBe(false);
    places.set(number, `${partition}:${offset}`);
    const name = Buffer.from(key as Uint8Array).toString();
    expect(lastOfKey.get(name) ?? -1).toBeLessThan(number);
    lastOfKey.set(name, number);
    if (--left === 0) break;
  }
  for (const [number, place] of flow.acknowledged) {
    expect(places.get(number)).toBe(`${place.partition}:${place.offset}`);
  }
}
