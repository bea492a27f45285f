/** Requests beyond a limit are refused while they are decoded, and responses are bounded. */
import { describe, expect, test } from "vitest";
import {
  encodeMessage,
  encodeWithin,
  type MessageType,
} from "../../../src/adapters/grpc/messages.ts";
import { checkRepeats } from "../../../src/api/grpc/calls/checks.ts";
import {
  decoder,
  decodeWithin,
  MALFORMED,
  Undecoded,
} from "../../../src/api/grpc/calls/decoder.ts";
import { GRPC_LIMITS } from "../../../src/api/grpc/limits.ts";
import { HANDLERS } from "../../../src/api/kafka/handlers/all.ts";
import { KafkaRequests } from "../../../src/api/kafka/requests.ts";
import { ResponseEncoder } from "../../../src/api/kafka/response-encoder.ts";
import type { ApiName } from "../../../src/core/kafka-wire/api-keys.ts";
import {
  encodeRequest,
  encodeResponse,
  type RequestInputs,
} from "../../../src/core/kafka-wire/messages.ts";
import { ZERO_UUID } from "../../../src/core/kafka-wire/reader.ts";
import { LIMITS } from "../../../src/core/model/limits.ts";
import { ottla } from "../../../src/gen/ottla.js";
import type { ListenerApi } from "../../../src/server/access/broker-api.ts";
import { AnswerMemory } from "../../../src/server/operations/answer-memory.ts";
import { createMemoryPorts } from "../../../tools/support/memory-ports.ts";
import { fakeBroker } from "./listener-fixture.ts";
import { MemoryStream } from "./memory-stream.ts";

const { v1 } = ottla;
const list = <Item>(length: number, item: Item): Item[] => Array(length).fill(item);

describe("the Kafka listener", () => {
  function listener(broker: Partial<ListenerApi> = {}) {
    const { ports, world } = createMemoryPorts({ auto: false });
    const options = { broker: fakeBroker(broker), server: {} as never, handlers: HANDLERS };
    const requests = new KafkaRequests(ports, options);
    const connection = { listenerName: "PLAINTEXT", stream: new MemoryStream(), closed: false };
    const serve = <Name extends ApiName>(api: Name, version: number, body: RequestInputs[Name]) => {
      const frame = encodeRequest({ api, version, correlationId: 1, clientId: "", body });
      return requests.serve(Buffer.concat(frame).subarray(4), connection as never);
    };
    return { connection, ports, serve, world };
  }

  test.each([
    [list(50_001, ""), "a DeleteGroups request has more than 50000 list elements"],
    [
      list(300, "g".repeat(32_000)),
      "a DeleteGroups request has more than 8388608 bytes of strings",
    ],
  ])("names the limit that a request exceeds", async (groupsNames, reason) => {
    const { serve, world } = listener();
    const answer = serve("DeleteGroups", 2, { groupsNames });
    await world.runFor(1);
    expect(await answer).toEqual({ close: expect.stringContaining(reason) });
  });

  test("a small Produce does not overtake a large one that waits for memory", async () => {
    const produced: number[] = [];
    const { ports, serve, world } = listener({
      produce: ({ partition }) => {
        produced.push(partition);
        return new Promise(() => {});
      },
    });
    const produce = (count: number, index: number) => {
      const partitionData = list(count, { index, records: Uint8Array.of(0) });
      const topicData = [{ name: "orders", topicId: ZERO_UUID, partitionData }];
      void serve("Produce", 9, { transactionalId: null, acks: -1, timeoutMs: 1, topicData });
    };
    const held = await ports.memory.reserve(LIMITS.largeWorkBytes);
    produce(9_000, 0);
    produce(1, 1);
    await world.runFor(1);
    expect(produced).toEqual([]);
    held.release();
    await world.runFor(1);
    expect(produced).toEqual([...list(9_000, 0), 1]);
    // Neither holds memory while it waits for its acknowledgements.
    expect(ports.memory.tryReserve(LIMITS.largeWorkBytes)).toBeDefined();
  });

  test("drops a waiting request whose client has gone", async () => {
    const { connection, serve, world } = listener();
    const answer = serve("DeleteGroups", 2, { groupsNames: list(1_000, "g") });
    connection.closed = true;
    await world.runFor(1);
    expect(await answer).toEqual({ close: "the client has gone" });
  });

  test.each([1, 4])(
    "encodes a long response of version %i in pieces, to the same bytes",
    async (version) => {
      const results = Array.from({ length: 600 }, (_, index) => ({
        errorCode: 0,
        errorMessage: null,
        resourceType: 2,
        resourceName: `topic-${index}`,
        configs: [],
      }));
      const response = {
        api: "DescribeConfigs",
        version,
        correlationId: 7,
        body: { results },
      } as const;
      const chunks = await new ResponseEncoder(createMemoryPorts().ports.turns).encode(response);
      expect(Buffer.concat(chunks).equals(Buffer.concat(encodeResponse(response)))).toBe(true);
    },
  );
});

describe("the gRPC listener", () => {
  test.each<[string, MessageType<object>, object]>([
    ["100000 messages and strings", v1.GroupCalls, { calls: list(100_001, {}) }],
    ["400000 fields", v1.FetchRequest, { stop: list(400_001, 1) }],
    ["400000 fields", v1.ListTransactionsRequest, { producerIds: list(400_001, 1) }],
    ["131072 bytes in one string", v1.OffsetFetchRequest, { groupId: "g".repeat(200_000) }],
    ["8388608 bytes of strings", v1.MetadataRequest, { topics: list(90, "t".repeat(100_000)) }],
  ])("refuses more than %s", (limit, type, message) => {
    const bytes = encodeMessage(type, message);
    expect(decoder(type)(bytes)).toBeInstanceOf(Undecoded);
    expect(() => decodeWithin(type, bytes, GRPC_LIMITS)).toThrow(`more than ${limit}`);
  });

  test("takes a commit of 10,000 partitions", () => {
    const offset = {
      topic: "t".repeat(249),
      partition: 1,
      offset: 1,
      leaderEpoch: 1,
      metadata: "m",
      topicId: "i",
    };
    const bytes = encodeMessage<object>(v1.OffsetCommitRequest, { offsets: list(10_000, offset) });
    expect(decodeWithin(v1.OffsetCommitRequest, bytes, GRPC_LIMITS).request.offsets).toHaveLength(
      10_000,
    );
  });

  test("tells a string that is cut off from one that is too long", () => {
    expect(decoder(v1.OffsetFetchRequest)(Buffer.of(0x0a, 0xff, 0xff, 0x7f))).toBe(MALFORMED);
  });

  test("stops encoding a response at its limit", () => {
    let count = 0;
    const topic = {
      get name() {
        count++;
        return "t".repeat(100);
      },
    };
    expect(
      encodeWithin<object>(v1.MetadataResponse, { topics: list(10_000, topic) }, 1_000),
    ).toBeUndefined();
    expect(count).toBeLessThan(100);
  });

  test("answers repeated names only while they add little", () => {
    const check = (count: number) => () =>
      checkRepeats("topics", list(count, "t"), (name) => [name, 10_000]);
    expect(check(3)).not.toThrow();
    expect(check(4)).toThrow("would add 30000 entries");
  });
});

test("clients that do not read are disconnected when memory is full, the longest stalled first", () => {
  const evicted: number[] = [];
  const readers = [9_900, 0, 9_800, 9_700].map((unreadSinceMs) => ({
    unreadBytes: 600,
    unreadSinceMs,
    evict() {
      evicted.push(unreadSinceMs);
      this.unreadBytes = 0;
    },
  }));
  const clock = { monotonicMs: () => 10_000, wallMs: () => 0 };
  const memory = new AnswerMemory(clock, () => readers, 1_000);
  memory.onQueued(600);
  // The others have only just got their responses, and stay up to twice the limit.
  expect(evicted).toEqual([0]);
  for (const reader of readers) reader.unreadBytes *= 2;
  memory.onQueued(600);
  expect(evicted).toEqual([0, 9_700, 9_800]);
});
