/** Requests that name more than anybody should: others are served meanwhile, and memory suffices. */

import { expect, it, vi } from "vitest";
import type { Handlers } from "../../../../src/api/kafka/handler.ts";
import { HANDLERS } from "../../../../src/api/kafka/handlers/all.ts";
import { KafkaServer } from "../../../../src/api/kafka/server.ts";
import { concatBytes } from "../../../../src/core/base/bytes.ts";
import { REFUSED } from "../../../../src/core/group/calls.ts";
import type { ApiName } from "../../../../src/core/kafka-wire/api-keys.ts";
import {
  decodeResponse,
  encodeRequest,
  type RequestInputs,
  type Requests,
  type Responses,
} from "../../../../src/core/kafka-wire/messages.ts";
import { ZERO_UUID } from "../../../../src/core/kafka-wire/reader.ts";
import { ERRORS } from "../../../../src/core/model/errors.ts";
import type { ByteStream } from "../../../../src/ports/byte-streams.ts";
import type { ListenerApi } from "../../../../src/server/access/broker-api.ts";
import type { PartitionFetchResult } from "../../../../src/server/operations/fetch/fetch-api.ts";
import { createMemoryPorts } from "../../../../tools/support/memory-ports.ts";
import { CALLER, emptyResult, fakeBroker } from "../listener-fixture.ts";
import { MemoryStream } from "../memory-stream.ts";
import { clientOf } from "./kafka-ask.ts";

const COUNT = 30_000;
const VERSION = 9;

/** Sends one request, with which only the turn of its arrival goes until time runs. */
async function send<Name extends ApiName>(
  broker: Partial<ListenerApi>,
  api: Name,
  body: RequestInputs[Name],
): Promise<{ answer(): Responses[Name]; runFor(ms: number): Promise<void>; turnsCount(): number }> {
  const { ports, world } = createMemoryPorts({ auto: false });
  const next = vi.spyOn(ports.turns, "next");
  const stream = new MemoryStream();
  let accept: ((stream: ByteStream) => void) | undefined;
  const kafka = new KafkaServer({
    broker: fakeBroker(broker),
    ports,
    streams: {
      listen: async (address, onStream) => {
        accept = onStream;
        return { address, close: async () => undefined };
      },
    },
    config: { properties: new Map(), fetchMaxBytes: 60_000 },
  });
  await kafka.listen({ name: "PLAINTEXT", host: "", port: 9092 });
  accept?.(stream);
  const frame = { api, version: VERSION, correlationId: 1, clientId: "test", body };
  stream.onData(concatBytes(encodeRequest(frame)));
  return {
    answer: () => {
      const response = decodeResponse(api, VERSION, concatBytes(stream.written).subarray(4));
      if (!response.ok) throw new Error(response.reason);
      return response.value.body;
    },
    turnsCount: () => next.mock.calls.length,
    runFor: (ms) => world.runFor(ms),
  };
}

it("of too many groups the first are described, and the client asks again for the others", async () => {
  let asked = 0;
  const call = clientOf(HANDLERS, {
    describeGroups: async (groupIds) => {
      asked += groupIds.length;
      return groupIds.map((groupId) => ({
        ...REFUSED.describe({ code: "GROUP_ID_NOT_FOUND", message: "" }),
        groupId,
      }));
    },
  });
  const groups = Array.from({ length: COUNT }, (_, index) => `g${index}`);
  const described = await call("DescribeGroups", 6, { groups, includeAuthorizedOperations: false });
  expect(asked).toBe(10_000);
  expect(described.groups.map(({ groupId }) => groupId)).toEqual(groups);
  const codes = new Set(described.groups.slice(asked).map(({ errorCode }) => errorCode));
  expect(codes).toEqual(new Set([ERRORS.COORDINATOR_LOAD_IN_PROGRESS.kafka]));
});

it("a batch for one partition too many is sent again by its client", async () => {
  let produced = 0;
  const result = {
    error: undefined,
    baseOffset: 5,
    logAppendTimeMs: -1,
    logStartOffset: 0,
    leader: undefined,
  };
  const broker: Partial<ListenerApi> = {
    produce: async () => {
      produced++;
      return result;
    },
  };
  const records = new Uint8Array(1);
  const partitionData = Array.from({ length: COUNT }, (_, index) => ({ index, records }));
  const sent = await send(broker, "Produce", {
    transactionalId: null,
    acks: -1,
    timeoutMs: 1_000,
    topicData: [{ name: "orders", topicId: ZERO_UUID, partitionData }],
  });
  await sent.runFor(1);
  expect(produced).toBe(10_000);
  const [topic] = sent.answer().responses;
  const codes = topic?.partitionResponses.map(({ errorCode }) => errorCode) ?? [];
  expect(codes).toHaveLength(COUNT);
  expect(new Set(codes.slice(0, produced))).toEqual(new Set([0]));
  expect(new Set(codes.slice(produced))).toEqual(new Set([ERRORS.REQUEST_TIMED_OUT.kafka]));
});

it("a fetch of many partitions is begun in several turns, and whichever has something answers", async () => {
  const settle: (() => void)[] = [];
  const asked: number[] = [];
  let cancelled = 0;
  const broker: Partial<ListenerApi> = {
    fetchOnce: (ones, { maxBytes }) => {
      expect(maxBytes).toBe(10_000);
      asked.push(ones.length);
      let answer: (results: readonly PartitionFetchResult[]) => void;
      const done = new Promise<readonly PartitionFetchResult[]>((resolve) => {
        answer = resolve;
      });
      const results = ones.map(({ partition }) => ({
        ...emptyResult(),
        highWatermark: Number(partition),
      }));
      settle.push(() => answer(results));
      return { done, finish: () => answer(results), cancel: () => cancelled++ };
    },
  };
  const partitions = Array.from({ length: COUNT }, (_, partition) => ({
    partition,
    fetchOffset: 0,
    partitionMaxBytes: 1_000,
  }));
  const sent = await send(broker, "Fetch", {
    maxWaitMs: 500,
    minBytes: 1,
    topics: [{ topic: "orders", topicId: ZERO_UUID, partitions }],
    forgottenTopicsData: [],
  });
  expect(asked).toEqual([]);
  await sent.runFor(1);
  expect(sent.turnsCount()).toBe(6);
  expect(asked).toEqual(Array.from({ length: 6 }, () => 5_000));
  settle[3]?.();
  await sent.runFor(1);
  // Else what lies on disk would never come while there is always something new in memory.
  expect(cancelled).toBe(0);
  const [topic] = sent.answer().responses;
  expect(topic?.partitions.map(({ highWatermark }) => highWatermark)).toEqual(
    partitions.map(({ partition }) => partition),
  );
});

/** Serves one request; tells how often others had their turn meanwhile. */
async function turnsOf<Name extends ApiName>(
  handlers: Handlers,
  api: Name,
  request: Partial<Requests[Name]>,
  broker: Partial<ListenerApi>,
): Promise<{ answer: unknown; turns: number }> {
  const { ports } = createMemoryPorts();
  let turns = 0;
  const timers = { ...ports.timers, sleep: async () => {} };
  const next = async () => void turns++;
  const context = {
    broker: fakeBroker(broker).as(CALLER),
    server: { config: { requestPartitionsMaxCount: 2_000 } },
    ports: { ...ports, timers, turns: { ...ports.turns, next } },
    version: 12,
  };
  const answer = await handlers[api]?.(request as never, context as never);
  return { answer, turns };
}

it("a topic that is asked for again and again is looked up and told once", async () => {
  const topics = Array.from({ length: COUNT }, () => ({ name: "orders", topicId: ZERO_UUID }));
  const asked: string[] = [];
  const broker: Partial<ListenerApi> = {
    topics: async (names) => {
      asked.push(...names);
      return names.map((name) => ({ name, code: "UNKNOWN_TOPIC_OR_PARTITION", message: "" }));
    },
  };
  const { answer } = await turnsOf(HANDLERS, "Metadata", { topics }, broker);
  expect(asked).toEqual(["orders"]);
  expect(answer).toMatchObject({ topics: [{ name: "orders" }] });
});

it("others are served while ends of epochs, and topics that there are not, are looked up", async () => {
  const partitions = Array.from({ length: COUNT }, (_, partition) => ({
    partition,
    currentLeaderEpoch: -1,
    leaderEpoch: 0,
  }));
  const epochs = await turnsOf(
    HANDLERS,
    "OffsetForLeaderEpoch",
    { replicaId: -1, topics: [{ topic: "orders", partitions }] },
    {
      leaderEpochEnds: (items) =>
        items.map(({ partition }) => ({
          error: undefined,
          leaderEpoch: 0,
          endOffset: Number(partition),
        })),
    },
  );
  expect(epochs.turns).toBe(60);
  const told = partitions.map(({ partition }) => ({ partition, endOffset: partition }));
  expect(epochs.answer).toMatchObject({ topics: [{ partitions: told }] });
  const topics = partitions.map(({ partition }) => ({ name: `none-${partition}` }));
  const unknown = { topics, responsePartitionLimit: 2_000, cursor: null };
  const described = await turnsOf(HANDLERS, "DescribeTopicPartitions", unknown, {});
  expect(described.turns).toBe(60);
});
