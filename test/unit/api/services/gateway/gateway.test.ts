import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { createNodePorts } from "../../../../../src/adapters/node-ports.ts";
import { ForwardedCalls } from "../../../../../src/api/grpc/forwarded-calls.ts";
import { ClientPool } from "../../../../../src/api/services/gateway/client-pool.ts";
import { GatewayConnection } from "../../../../../src/api/services/gateway/connection.ts";
import { compileFilter } from "../../../../../src/api/services/gateway/filters/filter-expression.ts";
import { decodeCursor, encodeCursor } from "../../../../../src/api/services/gateway/read/cursor.ts";
import type { Caller } from "../../../../../src/server/operations/caller.ts";
import { fakeBroker, HeldTimers } from "../../listener-fixture.ts";

const ports = createNodePorts({ brokerId: 1, log: { level: "error" } });

test("the broker that executes a forwarded call sees the original caller", async () => {
  const broker = fakeBroker();
  const seen: Caller[] = [];
  const as = (caller: Caller) => {
    seen.push(caller);
    return broker.as(caller);
  };
  const calls = new ForwardedCalls({
    broker: { ...broker, as, trafficTotals: () => ({ recordsIn: 0, bytesIn: 0, bytesOut: 0 }) },
    ports,
    config: { fetchMaxBytes: 1_024, interBrokerListenerName: "INTERNAL", requestTimeoutMs: 10_000 },
  });
  const refuse = (stream: { close(): void }) => stream.close();
  const others = {
    raft: refuse,
    replication: refuse,
    controller: refuse,
    offsets: refuse,
    transactions: refuse,
    shares: refuse,
    backup: refuse,
    queues: refuse,
  };
  const listener = await ports.network.listen(
    { host: "127.0.0.1", port: 0 },
    { ...others, gateway: (stream) => calls.accept(stream) },
  );
  const caller = {
    principal: "User:ann",
    listenerName: "API",
    groups: ["shop"],
    subject: "id-7",
    clientAddress: "10.0.0.7",
    host: "10.0.0.7",
    protocol: "grpc",
    clientId: "app",
  } as const;
  const open = () => ports.network.open(listener.address, "gateway");
  const connection = new GatewayConnection({ caller, timers: ports.timers, name: "peer", open });
  const call = { timeoutMs: 10_000 };
  const request = { topics: [], noTopics: true, allowAutoTopicCreation: false };
  const { brokers } = await connection.call("Metadata", request, call);
  expect(brokers).toMatchObject([{ host: "inside", port: 9391 }]);
  expect(seen).toEqual([{ ...caller, listenerName: "INTERNAL" }]);
  const unknown = connection.exchange("Future", new Uint8Array(0), call);
  await expect(unknown).rejects.toMatchObject({ code: "UNSUPPORTED_VERSION" });
  // More streams than one connection carries must not keep a call waiting.
  const streams = Array.from({ length: 300 }, () =>
    connection.openProduce({ onMessage: () => {}, onEnd: () => {} }),
  );
  await connection.ready(10_000);
  for (const stream of streams) stream.close();
  await listener.close();
  await expect(connection.ready(10_000)).rejects.toMatchObject({ code: "NETWORK_EXCEPTION" });
});

test("the pool shares clients, evicts only idle ones, and closes them when they stay idle", async () => {
  const timers = new HeldTimers(ports.timers);
  const pool = new ClientPool(timers, { clientsCount: 2, clientIdleMs: 1_000 });
  const closed: string[] = [];
  const use = (key: string, work: () => Promise<unknown> = async () => undefined) =>
    pool.use(
      key,
      () => ({ close: async () => void closed.push(key) }),
      (client) => work().then(() => client),
    );
  expect(await use("a")).toBe(await use("a"));
  await use("a", async () => {
    await use("b");
    await use("c", () => expect(use("d")).rejects.toMatchObject({ retriable: true }));
    expect(closed).toEqual(["b"]);
    timers.fire();
    expect(closed).toEqual(["b", "c"]);
  });
  timers.fire();
  expect(closed).toEqual(["b", "c", "a"]);
});

test("a cursor survives its text form, which needs no escaping", async () => {
  const offset = fc.option(fc.maxSafeNat());
  const cursors = fc.record({
    topicId: fc.constant("-Ab_9"),
    order: fc.constantFrom("oldest" as const, "newest" as const),
    wholeTopic: fc.boolean(),
    lacksStarts: fc.boolean(),
    positions: fc
      .array(fc.tuple(fc.nat(12), offset), { minLength: 1 })
      .map((each) => new Map(each)),
  });
  const property = fc.property(cursors, (cursor) => {
    const lacksStarts = cursor.lacksStarts && [...cursor.positions.values()].includes(null);
    expect(decodeCursor(encodeURIComponent(encodeCursor(cursor)))).toEqual({
      ...cursor,
      lacksStarts,
    });
  });
  await fc.assert(property, { seed: 1 });
});

describe("a filter", () => {
  const record = {
    partition: 1,
    offset: 7,
    timestamp: 1_000,
    key: "a",
    value: '{"id":9007199254740993,"total":10.5,"tags":["x"]}',
    headers: [["source", "web"]] as const,
  };

  test.each([
    ["value.id == 9007199254740993", true],
    ["value.id == 9007199254740992", false],
    ['value.total > 10 && "x" in value.tags', true],
    ['key == "a" && headers.source == "web" && offset == 7', true],
    ['text.contains("total")', true],
    ["value.missing == 1", "the filter failed: No such key: missing"],
    ["value.total", "the filter gave neither true nor false"],
    ["value == null", false],
    ["has(value.constructor)", false],
  ])("%s is %s", (expression, expected) => {
    expect(compileFilter(expression)(record)).toBe(expected);
  });

  test.each(["offset", "unknown == 1", "value.n =="])("%s is refused", (expression) => {
    expect(() => compileFilter(expression)).toThrow();
  });
});
