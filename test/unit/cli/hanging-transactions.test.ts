import { expect, it } from "vitest";
import { findHanging } from "../../../src/cli/transaction/hanging.ts";
import type { Admin } from "../../../src/client/index.ts";

const PARTITION = { topic: "t", partition: 0 };

function open(producerId: number, transactionStartOffset: number | null) {
  return {
    producerId,
    producerEpoch: 0,
    coordinatorEpoch: -1,
    lastTimestampMs: 0,
    transactionStartOffset,
  };
}

it("a transaction hangs if it stays open and its coordinator owes the partition no marker", async () => {
  const answers = [
    [open(1, 10), open(2, 20), open(3, 30), open(4, 40), open(5, null)],
    // Producer 4 has committed and begun another transaction since the first answer.
    [open(1, 10), open(2, 20), open(3, 30), open(4, 45), open(5, 50)],
  ];
  const described = [
    { transactionalId: "running", producerId: 1, partitions: [PARTITION] },
    { transactionalId: "elsewhere", producerId: 2, partitions: [{ topic: "t", partition: 1 }] },
  ];
  const admin = {
    describeProducers: async () => [{ ...PARTITION, producers: answers.shift() }],
    listTransactions: async () => described,
    describeTransactions: async () => described,
  };
  const hanging = await findHanging(admin as unknown as Admin, [PARTITION]);
  expect(hanging.map(({ startOffset }) => startOffset)).toEqual([20, 30]);
});
