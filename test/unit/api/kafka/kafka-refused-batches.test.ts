/** An idempotent producer whose batch is refused, through the codec and a whole broker. */
import { beforeAll, expect, it } from "vitest";
import { ERRORS, type ErrorCode } from "../../../../src/core/model/errors.ts";
import { makeBatch } from "../../../support/storage.ts";
import { GuardedBroker } from "../../server/access/guard/guard-fixture.ts";

const TOO_LARGE = { valueBytes: 1_100_000 };
/** Its error, CORRUPT_MESSAGE, is retriable. */
const DAMAGED = {};
let broker: GuardedBroker;
let lastProducerId = 5_000;

beforeAll(async () => {
  broker = await GuardedBroker.start(["t"]);
});

function newProducer() {
  const producer = { baseOffset: 0, producerId: ++lastProducerId, producerEpoch: 0 };
  return async (baseSequence: number, plan: object = {}, user = "root") => {
    const records = makeBatch({ ...producer, baseSequence, ...plan }).bytes;
    if (plan === DAMAGED) records.fill(1, -1);
    const topicData = [{ name: "t", partitionData: [{ index: 0, records }] }];
    const request = { transactionalId: null, acks: -1, timeoutMs: 5_000, topicData };
    const { responses } = await broker.kafka(user, "Produce", 7, request as never);
    return responses[0]?.partitionResponses[0]?.errorCode;
  };
}

const numberOf = (code: ErrorCode): number => ERRORS[code].kafka;

it.each([
  ["MESSAGE_TOO_LARGE", TOO_LARGE, "root"],
  ["INVALID_TIMESTAMP", { timestamp: 2 ** 50 }, "root"],
  ["TOPIC_AUTHORIZATION_FAILED", {}, "ann"],
] as const)("goes on after %s", async (code, plan, user) => {
  const send = newProducer();
  for (const sequence of [0, 1]) expect(await send(sequence, plan, user)).toBe(numberOf(code));
  // librdkafka has this one in flight, and takes an error about its sequence for fatal.
  expect(await send(3)).toBe(numberOf("NOT_ENOUGH_REPLICAS"));
  expect([await send(2), await send(3)]).toEqual([0, 0]);
});

it("cannot overtake a first batch that has not arrived", async () => {
  const send = newProducer();
  await send(1, TOO_LARGE);
  expect(await send(2)).toBe(numberOf("UNKNOWN_PRODUCER_ID"));
});

it.each([[[]], [[0, 1]]])(
  "gets a turn to send the parts %j of a large batch first",
  async (parts) => {
    const send = newProducer();
    await send(0, { ...TOO_LARGE, recordsCount: 2 });
    expect(await send(2)).toBe(numberOf("NOT_ENOUGH_REPLICAS"));
    for (const sequence of [...parts, 2]) expect(await send(sequence)).toBe(0);
  },
);

it("retries the batches that were in flight behind a retriable refusal", async () => {
  const send = newProducer();
  await send(0);
  expect(await send(1, DAMAGED)).toBe(numberOf("CORRUPT_MESSAGE"));
  for (const sequence of [2, 3]) expect(await send(sequence)).toBe(numberOf("NOT_ENOUGH_REPLICAS"));
  for (const sequence of [1, 2, 3]) expect(await send(sequence)).toBe(0);
});

it("learns of the gap if it gives the refused batch up", async () => {
  const send = newProducer();
  await send(0);
  await send(1, DAMAGED);
  expect(await send(3)).toBe(numberOf("OUT_OF_ORDER_SEQUENCE_NUMBER"));
  expect(await send(2)).toBe(numberOf("NOT_ENOUGH_REPLICAS"));
  expect(await send(2)).toBe(numberOf("OUT_OF_ORDER_SEQUENCE_NUMBER"));
});
