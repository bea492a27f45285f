import { connect, constants } from "node:http2";
import * as fc from "fast-check";
import { describe, expect, test, vi } from "vitest";
import { GRPC_LIMITS } from "../../../../src/api/grpc/limits.ts";
import { encodeFetched } from "../../../../src/api/grpc/messages/fetch-messages.ts";
import { LIMITS } from "../../../../src/core/model/limits.ts";
import type { Batch } from "../../../../src/core/record/batch.ts";
import { ottla } from "../../../../src/gen/ottla.js";
import type {
  FetchMemory,
  FetchSink,
  PartitionStreamStart,
  StreamedPartition,
} from "../../../../src/server/operations/fetch/fetch-api.ts";
import { CALLER, fakeBroker, openBare, openListener, openRaw, until } from "../listener-fixture.ts";

const BROKER = fakeBroker().as({ ...CALLER, listenerName: "GRPC" });
const { FetchRequest, FetchResponse } = ottla.v1;
const PATH = "/ottla.v1.Log/Fetch";

/** The listener looks at nothing but the bytes. */
function batch(bytes: Uint8Array): Batch {
  return { header: {} as Batch["header"], bytes };
}

function fetched(handle: number, batches: readonly Batch[]): StreamedPartition {
  return {
    handle,
    error: undefined,
    highWatermark: 5,
    lastStableOffset: 5,
    logStartOffset: 0,
    batches,
    leader: undefined,
  };
}

function request(message: Parameters<typeof FetchRequest.encode>[0]): Buffer {
  return Buffer.from(FetchRequest.encode(message).finish());
}

function fetchBroker() {
  const events: unknown[] = [];
  const sinks: FetchSink[] = [];
  const memories: (FetchMemory | undefined)[] = [];
  const broker = fakeBroker({
    openFetch: (sink, memory) => {
      sinks.push(sink);
      memories.push(memory);
      return {
        start: (one: PartitionStreamStart) => events.push(one),
        stop: (handle) => events.push(`stop ${handle}`),
        credit: (bytes) => events.push(`credit ${bytes}`),
        close: () => events.push("close"),
      };
    },
  });
  return { events, sinks, memories, broker };
}

describe("fetch responses", () => {
  test("are read by general code as they were meant, whatever the numbers", async () => {
    const offset = fc.oneof(fc.integer({ min: -1, max: 300 }), fc.maxSafeNat());
    const uncopied = fc.nat(255).map((byte) => new Uint8Array(8_193).fill(byte));
    const one = fc.record({
      handle: fc.oneof(fc.nat(200), fc.integer({ min: 0, max: 2 ** 32 - 1 })),
      highWatermark: offset,
      lastStableOffset: offset,
      logStartOffset: offset,
      batches: fc.array(fc.oneof(fc.uint8Array({ maxLength: 300 }), uncopied), { maxLength: 4 }),
      refused: fc.boolean(),
    });
    await fc.assert(
      fc.property(fc.array(one, { minLength: 1, maxLength: 6 }), (items) => {
        const messages = encodeFetched(
          items.map(({ refused, batches, ...rest }) => ({
            ...rest,
            batches: batches.map(batch),
            error: refused ? { code: "OFFSET_OUT_OF_RANGE" as const, message: "é" } : undefined,
            leader: refused ? { brokerId: 1, leaderEpoch: 3 } : undefined,
          })),
          BROKER,
        ).map((pieces) => Buffer.concat(pieces));
        const read = messages.flatMap((bytes) => FetchResponse.decode(bytes).partitions ?? []);
        expect(read.length).toBe(items.length);
        for (const [index, item] of items.entries()) {
          const part = read[index];
          expect(part).toMatchObject({
            handle: item.handle,
            highWatermark: item.highWatermark,
            lastStableOffset: item.lastStableOffset,
            logStartOffset: item.logStartOffset,
          });
          expect([...(part?.batches ?? [])]).toEqual(item.batches.flatMap((each) => [...each]));
          expect(part?.error?.code).toBe(item.refused ? "OFFSET_OUT_OF_RANGE" : undefined);
          expect(part?.leader?.host).toBe(item.refused ? "host-1" : undefined);
        }
      }),
    );
  });

  test("are split so that none passes the limit of a message", () => {
    const large = batch(new Uint8Array(LIMITS.grpcMessageBytes - 100));
    const small = batch(new Uint8Array(10));
    const messages = encodeFetched(
      [fetched(1, [small]), fetched(2, [large]), fetched(3, [large]), fetched(4, [small])],
      BROKER,
    ).map((pieces) => Buffer.concat(pieces));
    expect(messages.map((bytes) => FetchResponse.decode(bytes).partitions?.length)).toEqual([
      1, 1, 1, 1,
    ]);
    for (const bytes of messages) {
      expect(bytes.length).toBeLessThan(LIMITS.grpcMessageBytes + 64 * 1024);
    }
    expect(encodeFetched([fetched(1, [small]), fetched(2, [small])], BROKER).length).toBe(1);
  });
});

describe("the Fetch stream", () => {
  test("passes stops, starts and credit on, and closes the session with the stream", async () => {
    const { events, sinks, broker } = fetchBroker();
    await using endpoint = await openListener(broker);
    const call = openRaw(endpoint.client, PATH);
    const responses: InstanceType<typeof FetchResponse>[] = [];
    call.on("data", (bytes: Buffer) => responses.push(FetchResponse.decode(bytes)));
    call.write(
      request({
        start: [
          { handle: 1, topic: "orders", partition: 2, offset: 2 ** 40, currentLeaderEpoch: -1 },
        ],
        stop: [9],
        creditBytes: 1_000,
      }),
    );
    await until(() => events.length === 3);
    expect(events).toEqual([
      "stop 9",
      {
        handle: 1,
        topic: "orders",
        partition: 2,
        offset: 2 ** 40,
        currentLeaderEpoch: -1,
        lastFetchedEpoch: -1,
        isolationLevel: "read_uncommitted",
        isMirror: false,
        maxBytes: 1_000_000,
      },
      "credit 1000",
    ]);
    await sinks[0]?.([fetched(1, [batch(new Uint8Array([1, 2])), batch(new Uint8Array([3]))])]);
    await until(() => responses.length === 1);
    expect([...(responses[0]?.partitions?.[0]?.batches ?? [])]).toEqual([1, 2, 3]);
    call.end();
    await until(() => events.includes("close"));
  });

  test("refuses a start that cannot be, and only that one", async () => {
    const { events, broker } = fetchBroker();
    await using endpoint = await openListener(broker);
    const call = openRaw(endpoint.client, PATH);
    const responses: InstanceType<typeof FetchResponse>[] = [];
    call.on("data", (bytes: Buffer) => responses.push(FetchResponse.decode(bytes)));
    const good = { topic: "orders", partition: 0, offset: 0, currentLeaderEpoch: 0, maxBytes: 5 };
    call.write(
      request({
        start: [
          { ...good, handle: 1, offset: -5 },
          { ...good, handle: 2, topic: "" },
          { ...good, handle: 3, currentLeaderEpoch: -2 },
          { ...good, handle: 4 },
        ],
      }),
    );
    await until(() => responses.length === 3);
    const refusals = responses.flatMap(({ partitions }) => partitions ?? []);
    expect(refusals.map(({ handle, error }) => [handle, error?.code, error?.field])).toEqual([
      [1, "INVALID_REQUEST", "start.offset"],
      [2, "INVALID_REQUEST", "start.topic"],
      [3, "INVALID_REQUEST", "start.current_leader_epoch"],
    ]);
    expect(events.filter((event) => typeof event === "object")).toMatchObject([{ handle: 4 }]);
    call.end();
  });

  // A paused client leaves its flow-control window closed: the broker must first wait, then let go.
  test("waits for a client that reads slowly, and cuts off one that does not read", async () => {
    const { events, sinks, broker } = fetchBroker();
    await using endpoint = await openListener(broker);
    const call = openRaw(endpoint.client, PATH);
    call.write(request({ creditBytes: 1 }));
    await until(() => events.length === 1);
    const sink = sinks[0] as FetchSink;
    const megabyte = [fetched(1, [batch(new Uint8Array(1024 * 1024))])];
    let waiting: Promise<void> | undefined;
    let sent = 0;
    for (; waiting === undefined && sent < 200; sent++) {
      waiting = sink(megabyte) as Promise<void> | undefined;
      await new Promise((resolve) => setImmediate(resolve));
    }
    expect(waiting).toBeDefined();
    // It begins to read: the wait ends.
    let received = 0;
    const onData = (): void => {
      received++;
    };
    call.on("data", onData);
    await waiting;
    await until(() => received === sent);
    expect(endpoint.timers.delays).toEqual([]);
    // It stops reading for good.
    call.pause();
    waiting = undefined;
    for (let more = 0; waiting === undefined && more < 200; more++) {
      waiting = sink(megabyte) as Promise<void> | undefined;
      await new Promise((resolve) => setImmediate(resolve));
    }
    expect(endpoint.timers.delays).toEqual([LIMITS.slowReaderMs]);
    const outcome = expect(waiting).rejects.toMatchObject({ code: "CLOSED" });
    const ended = new Promise((resolve) => call.once("status", resolve));
    await endpoint.timers.fireUntil(() => events.includes("close"));
    await outcome;
    call.resume();
    await ended;
    expect(endpoint.logs.some((line) => line.includes("does not read"))).toBe(true);
  });

  test("a client that ends its side without reading still counts, and is cut off", async () => {
    const { events, sinks, memories, broker } = fetchBroker();
    await using endpoint = await openListener(broker);
    const client = connect(`http://127.0.0.1:${endpoint.port}`);
    const call = openBare(client, PATH, request({ creditBytes: 1 }));
    await until(() => events.length === 1);
    const release = vi.fn();
    sinks[0]([{ ...fetched(1, [batch(new Uint8Array(1_000_000))]), release }]);
    call.end();
    await until(() => events.includes("close"));
    await until(() => memories[0].freeBytes() < GRPC_LIMITS.answersBytes / 4);
    expect(endpoint.timers.delays).toEqual([LIMITS.slowReaderMs]);
    await endpoint.timers.fireUntil(() => call.closed);
    expect(release).not.toHaveBeenCalled();
    client.destroy();
  });

  // Each may have two megabytes unread, and there may be thousands of them.
  test("waits sooner for those who do not read, once all together have much unread", async () => {
    const { sinks, memories, broker } = fetchBroker();
    await using endpoint = await openListener(broker);
    const nextSink = async () => {
      const count = sinks.length;
      await until(() => sinks.length > count);
      return sinks[count] as FetchSink;
    };
    const open = async () => {
      const call = openRaw(endpoint.client, PATH);
      call.write(request({ creditBytes: 1 }));
      return { call, sink: await nextSink() };
    };
    const few = [fetched(1, [batch(new Uint8Array(200_000))])];
    const idle = await open();
    expect(idle.sink(few)).toBeUndefined();
    const large = [fetched(1, [batch(new Uint8Array(LIMITS.batchBytes))])];
    const client = connect(`http://127.0.0.1:${endpoint.port}`);
    const deaf = [];
    // On a slow machine, the first would count as stalled and be disconnected before the last is open.
    const { clock } = endpoint.ports;
    const nowMs = clock.monotonicMs();
    const stopped = vi.spyOn(clock, "monotonicMs").mockReturnValue(nowMs);
    for (let bytes = 0; bytes <= GRPC_LIMITS.answersBytes; bytes += LIMITS.batchBytes) {
      const call = openBare(client, PATH, request({ creditBytes: 1 }));
      const sink = await nextSink();
      deaf.push({ call, outcome: Promise.resolve(sink(large)).catch(String) });
    }
    stopped.mockRestore();
    const freeBytes = (): number => memories[0]?.freeBytes() ?? Number.POSITIVE_INFINITY;
    await until(() => freeBytes() === 1);
    const waiting = idle.sink(few);
    expect(waiting).toBeDefined();
    // Who reads goes on, though the others do not.
    const honest = await open();
    let received = 0;
    honest.call.on("data", () => received++);
    for (let sent = 0; sent < 20; sent++) await honest.sink(few);
    await until(() => received === 20);
    // Who goes gives its share back, and those that wait go on.
    for (const { call } of deaf.slice(2)) call.close(constants.NGHTTP2_CANCEL);
    await waiting;
    idle.call.cancel();
    // Who is cut off does as well.
    await until(() => endpoint.timers.delays.length === 2);
    await endpoint.timers.fireUntil(() => freeBytes() === GRPC_LIMITS.answersBytes / 4);
    await Promise.all(deaf.map(({ outcome }) => outcome));
    client.destroy();
  });
});
