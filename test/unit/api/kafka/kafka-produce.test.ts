/** Produce on the Kafka listener: record errors, timeouts and transactional ids. */

import { expect, it } from "vitest";
import { HANDLERS } from "../../../../src/api/kafka/handlers/all.ts";
import type { Requests } from "../../../../src/core/kafka-wire/messages.ts";
import { ERRORS } from "../../../../src/core/model/errors.ts";
import { LIMITS } from "../../../../src/core/model/limits.ts";
import type {
  PartitionProduce,
  ProduceResult,
} from "../../../../src/server/operations/produce/produce-api.ts";
import { crc32c } from "../../../../src/simulation/world/sim-codecs.ts";
import { partition, sealedBatch } from "../../server/replication/cluster-image.ts";
import { clientOf } from "./kafka-ask.ts";
import { ID, IMAGE } from "./kafka-image.ts";

/** Partition 0 has followers in sync, partition 1 has none. */
const TOPIC = { id: ID, name: "orders", partitions: [partition(), partition({ isr: [1] })] };

async function produce(
  result: Partial<ProduceResult>,
  change: Partial<Requests["Produce"]> = {},
  count = 1,
) {
  const produced: PartitionProduce[] = [];
  const offsets = { baseOffset: 0, logAppendTimeMs: -1, logStartOffset: 0 };
  const call = clientOf(HANDLERS, {
    image: () => ({ ...IMAGE, topics: new Map([[ID, TOPIC]]) }),
    produce: async (one) => {
      produced.push(one);
      return { error: undefined, leader: undefined, ...offsets, ...result };
    },
  });
  const records = sealedBatch("a", crc32c);
  const partitionData = Array.from({ length: count }, (_, index) => ({ index, records }));
  const topicData = [{ name: "orders", topicId: ID, partitionData }];
  const request = { transactionalId: null, acks: -1, timeoutMs: 1_000, topicData, ...change };
  const { responses } = await call("Produce", 9, request);
  return { produced, answers: responses[0]?.partitionResponses ?? [] };
}

const error = { code: "INVALID_RECORD", message: "record 2 has no key" } as const;

it("names the invalid records of a refused batch", async () => {
  const { answers } = await produce({
    error,
    recordErrors: [{ batchIndex: 2, message: "no key" }],
  });
  expect(answers).toMatchObject([
    {
      errorCode: ERRORS.INVALID_RECORD.kafka,
      errorMessage: error.message,
      recordErrors: [{ batchIndex: 2, batchIndexErrorMessage: "no key" }],
    },
  ]);
});

it("caps the record errors of a response", async () => {
  const length = LIMITS.recordErrorsPerBatchCount;
  const recordErrors = Array.from({ length }, (_, batchIndex) => ({ batchIndex, message: "" }));
  const { answers } = await produce({ error, recordErrors }, {}, 12);
  const named = answers.reduce((sum, answer) => sum + answer.recordErrors.length, 0);
  expect(named).toBe(LIMITS.recordErrorsPerResponseCount);
});

it("reports a batch that decompresses to too much as MESSAGE_TOO_LARGE", async () => {
  const { answers } = await produce({ error: { code: "LIMIT_EXCEEDED", message: "too large" } });
  expect(answers[0]?.errorCode).toBe(ERRORS.MESSAGE_TOO_LARGE.kafka);
});

it.each([0, -1])("applies a timeout of %i only to the wait for followers", async (timeoutMs) => {
  const { produced } = await produce({}, { timeoutMs }, 2);
  expect(produced.map((one) => one.timeoutMs)).toEqual([timeoutMs, 30_000]);
});

it.each(["", "id"])(
  "ignores transactional id %j outside a transaction",
  async (transactionalId) => {
    const { answers } = await produce({}, { transactionalId });
    expect(answers).toMatchObject([{ errorCode: 0 }]);
  },
);
