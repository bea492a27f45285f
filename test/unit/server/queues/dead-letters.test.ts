import { expect, test } from "vitest";
import { nativeCodecs } from "../../../../src/adapters/codecs/native-codecs.ts";
import { splitBatches } from "../../../../src/core/record/batch.ts";
import { DeadLetters } from "../../../../src/server/queues/share/dead-letters.ts";
import { rawBatch } from "../../../../tools/support/raw-client.ts";

test("a job whose letter is too large waits, unless the group copies no jobs", async () => {
  const batches = splitBatches(rawBatch([{ value: "x".repeat(2_000) }]));
  const written: number[] = [];
  const ports = {
    codecs: nativeCodecs,
    turns: {},
    clock: { wallMs: () => 1 },
    logger: { warn() {} },
  };
  const letters = new DeadLetters(
    ports as never,
    {
      groupId: "g",
      replica: {
        name: { topic: "jobs", partition: 0 },
        highWatermark: 1,
        log: { read: async () => batches },
        unifiedLog: { logStartOffset: 0, isRemote: () => false },
      },
      image: () => ({
        topicIds: new Map([["dead", "id"]]),
        topics: new Map([["id", { partitions: [{ leader: 1 }] }]]),
      }),
      store: {
        prepareLetters: async () => "dead",
        // A broker of release 0.6.0 applies the topic's `max.message.bytes` to letters.
        async produce(_: number, { batch }: { batch: Uint8Array }) {
          if (batch.length > 2_100) return { error: { code: "MESSAGE_TOO_LARGE", message: "" } };
          written.push(batch.length);
          return {};
        },
      },
    } as never,
  );
  const write = (copiesDeadRecords: boolean) =>
    letters.write([{ first: 0, last: 0, deliveryCount: 1, reason: "r" }], {
      copiesDeadRecords,
    } as never);
  await expect(write(true)).rejects.toThrow(/offset 0 is too large .*copy\.record\.enable/);
  expect(written).toEqual([]);
  expect(await write(false)).toEqual([{ first: 0, last: 0 }]);
});
