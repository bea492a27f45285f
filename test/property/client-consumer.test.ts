/** Programs read in one way and then in another: whatever the order, each record comes once. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { Consumer, type Message, Producer } from "../../src/client/index.ts";
import { MemoryCluster } from "../unit/client/memory-cluster.ts";

const PARTITIONS = [0, 1, 2];
const RECORDS = 24;
const BATCH = 6;

type Way = "messages" | "batches" | "given up" | "run" | "run in batches";

const ways = fc.array(
  fc.record({
    way: fc.constantFrom<Way[]>("messages", "batches", "given up", "run", "run in batches"),
    count: fc.integer({ min: 1, max: 12 }),
    atOnce: fc.integer({ min: 1, max: 4 }),
  }),
  { maxLength: 12 },
);

async function written(): Promise<MemoryCluster> {
  const cluster = new MemoryCluster();
  cluster.createTopic("t", PARTITIONS.length);
  const { bootstrapServers } = cluster;
  await using producer = new Producer({ bootstrapServers, environment: { transport: cluster } });
  for (let from = 0; from < RECORDS; from += BATCH) {
    const records = PARTITIONS.flatMap((partition) =>
      Array.from({ length: BATCH }, () => ({ partition, value: "" })),
    );
    await producer.sendBatch("t", records);
  }
  return cluster;
}

test("each record comes once, in order, in whatever ways a program reads in turn", async () => {
  const cluster = await written();
  const { bootstrapServers } = cluster;
  await fc.assert(
    fc.asyncProperty(ways, async (plan) => {
      await using consumer = new Consumer({
        bootstrapServers,
        environment: { transport: cluster },
      });
      await consumer.assign(PARTITIONS.map((partition) => ({ topic: "t", partition })));
      const seen = PARTITIONS.map((): number[] => []);
      let left = PARTITIONS.length * RECORDS;
      // The last one reads what the others have left.
      for (const { atOnce, count, way } of [...plan, { way: "run", count: left, atOnce: 2 }]) {
        if (left === 0) break;
        const stop = new AbortController();
        const { signal } = stop;
        let wanted = Math.min(count, left);
        const take = (messages: readonly Message<unknown, unknown>[]): boolean => {
          for (const { offset, partition } of messages) seen[partition]?.push(offset);
          left -= messages.length;
          wanted -= messages.length;
          if (way === "messages" || way === "batches")
            for (const message of messages) consumer.acknowledge(message as Message);
          if (wanted <= 0) stop.abort();
          return wanted <= 0;
        };
        const common = { partitionsConsumedConcurrently: atOnce, signal, onError: () => undefined };
        if (way === "messages") {
          for await (const message of consumer) if (take([message])) break;
        } else if (way === "batches") {
          for await (const { messages } of consumer.batches()) if (take(messages)) break;
        } else if (way === "given up") {
          const messages = consumer.messages({ signal });
          await expect(
            (async () => {
              for await (const message of messages) take([message]);
            })(),
          ).rejects.toMatchObject({ code: "ABORTED" });
        } else if (way === "run") {
          await consumer.run({ ...common, eachMessage: (message) => void take([message]) });
        } else {
          await consumer.run({ ...common, eachBatch: ({ messages }) => void take(messages) });
        }
      }
      const all = Array.from({ length: RECORDS }, (_, offset) => offset);
      expect(seen).toEqual(PARTITIONS.map(() => all));
    }),
    { numRuns: 100 },
  );
});

test("nor is any lost between a run on several partitions and iterations beside it", async () => {
  const cluster = await written();
  const { bootstrapServers } = cluster;
  const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));
  const counts = fc.array(fc.integer({ min: 1, max: 9 }), { maxLength: 5 });
  await fc.assert(
    fc.asyncProperty(counts, fc.integer({ min: 2, max: 4 }), async (plan, atOnce) => {
      await using consumer = new Consumer({
        bootstrapServers,
        environment: { transport: cluster },
      });
      await consumer.assign(PARTITIONS.map((partition) => ({ topic: "t", partition })));
      const seen = PARTITIONS.map((): number[] => []);
      const stop = new AbortController();
      const { signal } = stop;
      let left = PARTITIONS.length * RECORDS;
      const take = ({ offset, partition }: Message<unknown, unknown>): void => {
        seen[partition]?.push(offset);
        left--;
        if (left === 0) stop.abort();
      };
      const running = consumer.run({
        partitionsConsumedConcurrently: atOnce,
        signal,
        eachMessage: async (message) => {
          take(message);
          await turn();
        },
        onError: () => undefined,
      });
      const beside = (async () => {
        for (const count of plan) {
          let taken = 0;
          for await (const message of consumer.messages({ signal })) {
            take(message);
            taken++;
            consumer.acknowledge(message);
            if (taken === count) break;
          }
        }
      })().catch(() => undefined);
      await Promise.all([running, beside]);
      const all = Array.from({ length: RECORDS }, (_, offset) => offset);
      expect(seen).toEqual(PARTITIONS.map(() => all));
    }),
    { numRuns: 100 },
  );
});
