/** TxnOffsetCommit while the group coordinator is loading. */
import { expect, test } from "vitest";
import { HANDLERS } from "../../../../src/api/kafka/handlers/all.ts";
import { ERRORS } from "../../../../src/core/model/errors.ts";
import { offsetCommitRequest } from "../../../../tools/support/transaction-requests.ts";
import { clientOf } from "./kafka-ask.ts";

const PRODUCER = { transactionalId: "tx", producerId: 1, producerEpoch: 0 };
const LOADING = { code: "COORDINATOR_LOAD_IN_PROGRESS", message: "loading" };

test.each([
  { version: 1, refusals: 3, expected: 0 },
  {
    version: 1,
    refusals: Number.POSITIVE_INFINITY,
    expected: ERRORS.COORDINATOR_NOT_AVAILABLE.kafka,
  },
  { version: 2, refusals: 1, expected: ERRORS.COORDINATOR_LOAD_IN_PROGRESS.kafka },
])("version $version gets error $expected after $refusals refusals", async (given) => {
  let calls = 0;
  const ask = clientOf(HANDLERS, {
    offsetCommit: async () => ({
      error: calls++ < given.refusals ? LOADING : undefined,
      partitions: [],
    }),
  });
  const request = offsetCommitRequest(PRODUCER, "group", "orders", 10);
  const { topics } = await ask("TxnOffsetCommit", given.version, request);
  expect(topics[0].partitions).toEqual([{ partitionIndex: 0, errorCode: given.expected }]);
});
