/** Fetch where a client is odd, where two of its connections meet, and where a partition fails. */

import { afterEach, beforeEach, expect, it } from "vitest";
import { FetchSessions } from "../../../../src/api/kafka/fetch-sessions.ts";
import type { RequestContext } from "../../../../src/api/kafka/handler.ts";
import { HANDLERS } from "../../../../src/api/kafka/handlers/all.ts";
import type { Requests, ResponseInputs } from "../../../../src/core/kafka-wire/messages.ts";
import type { ErrorCode } from "../../../../src/core/model/errors.ts";
import type { Batch } from "../../../../src/core/record/batch.ts";
import type {
  PartitionFetch,
  PartitionFetchResult,
} from "../../../../src/server/operations/fetch/fetch-api.ts";
import { createMemoryPorts, type MemoryPorts } from "../../../../tools/support/memory-ports.ts";
import { CALLER, emptyResult, fakeBroker } from "../listener-fixture.ts";
import { ID, IMAGE } from "./kafka-image.ts";

let memory: MemoryPorts;
let context: RequestContext;
let asked: (readonly PartitionFetch[])[];
let askedMinBytes: number[];
/** What the broker waits for before it answers. */
let held: Promise<void>;
let found: Partial<PartitionFetchResult>;

beforeEach(() => {
  memory = createMemoryPorts();
  asked = [];
  askedMinBytes = [];
  held = Promise.resolve();
  found = {};
  const broker = fakeBroker({
    image: () => IMAGE,
    fetchOnce: (ones, { minBytes }) => {
      askedMinBytes.push(minBytes);
      asked.push(ones);
      const results = ones.map(() => ({ ...emptyResult(), ...found }));
      const done = held.then(() => results);
      return { done, finish: () => undefined, cancel: () => undefined };
    },
  });
  const server = {
    config: { fetchMaxBytes: 1_000_000 },
    fetchSessions: new FetchSessions(memory.ports, 10, 6),
  };
  const connection = { stream: {}, whenClosed: () => () => undefined };
  context = {
    onWaiting: () => {},
    broker: broker.as(CALLER),
    server,
    connection,
    ports: memory.ports,
    version: 13,
  } as never;
});

afterEach(() => memory.dispose());

/** Partitions that are asked for by number, each at another offset. */
async function fetch(
  partitions: readonly number[],
  change: Partial<Requests["Fetch"]>,
): Promise<ResponseInputs["Fetch"]> {
  const topic = {
    topic: "",
    topicId: ID,
    partitions: partitions.map((partition, index) => ({
      partition,
      fetchOffset: index,
      currentLeaderEpoch: -1,
      lastFetchedEpoch: -1,
      partitionMaxBytes: 1_000,
    })),
  };
  const request = { replicaId: -1, maxWaitMs: 0, minBytes: 0, maxBytes: 1_000, rackId: "" };
  const topics = partitions.length === 0 ? [] : [topic];
  const body = { ...request, topics, forgottenTopicsData: [], ...change };
  const response = await HANDLERS.Fetch(body as never, context);
  if (response === undefined) throw new Error("no answer");
  return response;
}

function lastAsked(): (readonly [number, number])[] {
  return (asked.at(-1) ?? []).map(({ partition, offset }) => [partition, offset]);
}

it("serves once what is named twice, as it was named last", async () => {
  const first = await fetch([0, 1, 0], { sessionId: 0, sessionEpoch: 0 });
  const told = first.responses.flatMap(({ partitions }) => partitions);
  expect(told.map(({ partitionIndex }) => partitionIndex)).toEqual([0, 1]);
  expect(lastAsked()).toEqual([
    [0, 2],
    [1, 1],
  ]);
  const { sessionId = 0 } = first;
  expect((await fetch([1, 1], { sessionId, sessionEpoch: 1 })).errorCode).toBe(0);
});

it("an answer that comes late is not taken for the state of a session that went on", async () => {
  const { sessionId = 0 } = await fetch([0, 1], { sessionId: 0, sessionEpoch: 0 });
  let release = (): void => undefined;
  held = new Promise((resolve) => {
    release = resolve;
  });
  const late = fetch([], { sessionId, sessionEpoch: 1 });
  held = Promise.resolve();
  // By another connection, since the client has given the first one up.
  const forgottenTopicsData = [{ topic: "", topicId: ID, partitions: [0, 1] }];
  await fetch([2], { sessionId, sessionEpoch: 2, forgottenTopicsData });
  release();
  expect((await late).errorCode).toBe(71);
  expect((await fetch([], { sessionId, sessionEpoch: 3 })).errorCode).toBe(0);
  expect(lastAsked()).toEqual([[2, 0]]);
});

it("sessions remember no more partitions than there is room for", async () => {
  const begin = (partitions: readonly number[]) =>
    fetch(partitions, { sessionId: 0, sessionEpoch: 0 });
  const { sessionId = 0 } = await begin([0, 1, 2]);
  expect((await begin([0, 1, 2, 3])).sessionId).toBe(0);
  expect((await begin([0, 1])).sessionId).not.toBe(0);
  expect((await fetch([3], { sessionId, sessionEpoch: 1 })).errorCode).toBe(0);
  // The client begins anew, and sends whole requests from then on.
  expect((await fetch([4], { sessionId, sessionEpoch: 2 })).errorCode).toBe(70);
  expect((await begin([0, 1, 2, 3])).sessionId).not.toBe(0);
});

// Java's consumer throws an IllegalStateException at its program for codes that Kafka does not send.
it.each([
  ["LEADER_NOT_AVAILABLE", 6],
  ["CORRUPT_MESSAGE", 56],
  ["DISK_FULL", 56],
  ["CLOSED", 6],
  ["OFFSET_OUT_OF_RANGE", 1],
] as const)("tells %s as an error that consumers know", async (code: ErrorCode, number) => {
  found = { error: { code, message: "" } };
  const { responses } = await fetch([0], { sessionId: 0, sessionEpoch: -1 });
  expect(responses[0]?.partitions[0]?.errorCode).toBe(number);
});

it("tells older clients of a failed disk that another leads", async () => {
  found = { error: { code: "KAFKA_STORAGE_ERROR", message: "" } };
  context = { ...context, version: 5 };
  const { responses } = await fetch([0], { sessionId: 0, sessionEpoch: -1 });
  expect(responses[0]?.partitions[0]?.errorCode).toBe(6);
});

// Each number is the record count of one stored batch.
it.each([
  ["the head", [0, 0, 0, 2], [3]],
  ["the middle", [1, 0, 0, 0, 1, 0, 1], [0, 4, 6]],
  ["the tail", [1, 0, 0, 0], [0, 3]],
  ["the whole log", [0, 0, 0], [2]],
])("sends an empty batch only last when compaction emptied %s", async (_, counts, sent) => {
  const batches = counts.map(
    (recordsCount, index) => ({ header: { recordsCount }, bytes: Uint8Array.of(index) }) as Batch,
  );
  found = { batches };
  const { responses } = await fetch([0], { sessionId: 0, sessionEpoch: -1 });
  expect(responses[0]?.partitions[0]?.records).toEqual(sent.map((index) => Uint8Array.of(index)));
});

it("reads every negative leader epoch as not known", async () => {
  const partitions = [{ partition: 0, fetchOffset: 0, currentLeaderEpoch: -2 }];
  await fetch([], {
    sessionId: 0,
    sessionEpoch: -1,
    topics: [{ topicId: ID, partitions }] as never,
  });
  expect(asked[0]?.[0]?.currentLeaderEpoch).toBe(-1);
});

it("divides minBytes among the turns of a fetch of many partitions", async () => {
  const partitions = Array.from({ length: 10_000 }, (_, index) => index);
  await memory.world.settle(fetch(partitions, { sessionId: 0, sessionEpoch: -1, minBytes: 801 }));
  expect(askedMinBytes).toEqual([401, 401]);
});
