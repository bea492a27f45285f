/** A revoked right ends what is open, and a starting broker decides nothing. */
import { beforeAll, expect, test, vi } from "vitest";
import type { StreamedPartition } from "../../../../../src/server/operations/fetch/fetch-api.ts";
import { clientWriter } from "../../../../../tools/sim/clients/client-writer.ts";
import { makeBatch } from "../../../../support/storage.ts";
import { GuardedBroker } from "./guard-fixture.ts";

let broker: GuardedBroker;
beforeAll(async () => {
  broker = await GuardedBroker.start(["a", "b"]);
});

const position = {
  partition: 0,
  offset: 0,
  currentLeaderEpoch: -1,
  lastFetchedEpoch: -1,
  maxBytes: 1_000,
};

test("a waiting fetch ends with an error for the revoked topic", async () => {
  await broker.grant("ann", "read topic *");
  const ones = ["a", "b"].map((topic) => ({ ...position, topic }));
  const settled = vi.fn();
  void broker
    .as("ann")
    .fetchOnce(ones, { minBytes: 1, maxBytes: 1_000, maxWaitMs: 60_000 })
    .done.then(settled);
  await broker.grant("other", "read topic a");
  expect(settled).not.toHaveBeenCalled();
  await broker.grant("ann", "deny read topic b");
  expect(settled.mock.lastCall?.[0]).toMatchObject([
    { error: undefined },
    { error: { code: "TOPIC_AUTHORIZATION_FAILED" } },
  ]);
});

test("a fetch stream refuses a denied topic, and gets no record after a revocation", async () => {
  await broker.grant("bob", "read topic a");
  const fetched: StreamedPartition[] = [];
  const stream = broker.as("bob").openFetch((some) => void fetched.push(...some));
  const produce = async (topic: string) => {
    const one = {
      topic,
      partition: 0,
      batch: makeBatch({ baseOffset: 0 }).bytes,
      acks: -1,
      timeoutMs: 5_000,
      writer: clientWriter(),
    } as const;
    expect((await broker.settle(broker.as("root").produce(one))).error).toBeUndefined();
    await broker.sleep(100);
  };
  const events = () =>
    fetched.flatMap(({ batches, error, handle }) =>
      error || batches.length > 0 ? [`${handle} ${error?.code ?? "records"}`] : [],
    );
  stream.credit(1_000_000);
  stream.start({ ...position, handle: 1, topic: "a" });
  stream.start({ ...position, handle: 2, topic: "b" });
  await produce("a");
  await produce("b");
  await broker.revoke("bob");
  await produce("a");
  expect(events()).toEqual([
    "2 TOPIC_AUTHORIZATION_FAILED",
    "1 records",
    "1 TOPIC_AUTHORIZATION_FAILED",
  ]);
  stream.close();
});

test("a member is told to rejoin when it loses its group, and hears of no later rebalance", async () => {
  await broker.grant("cat", "read group g");
  const hint = vi.fn();
  const unwatch = broker.as("cat").watchGroup("g", hint);
  await broker.revoke("cat");
  expect(hint).toHaveBeenCalledTimes(1);
  const protocols = [{ name: "range", metadata: new Uint8Array(0) }];
  const join = {
    groupId: "g",
    memberId: "",
    sessionTimeoutMs: 10_000,
    rebalanceTimeoutMs: 1_000,
    protocolType: "consumer",
    protocols,
  };
  await broker.kafka("root", "JoinGroup", 3, join);
  await broker.kafka("root", "JoinGroup", 3, join);
  expect(hint).toHaveBeenCalledTimes(1);
  unwatch();
});

test("another principal can neither use nor close a fetch session", async () => {
  await broker.grant("dan", "read topic a");
  await broker.grant("eve", "read topic a");
  const topics = [{ topic: "a", partitions: [{ partition: 0 }] }];
  const fetch = (user: string, sessionId: number, sessionEpoch: number) =>
    broker.kafka(user, "Fetch", 11, {
      replicaId: -1,
      sessionId,
      sessionEpoch,
      topics,
      forgottenTopicsData: [],
    });
  const { sessionId } = await fetch("dan", 0, 0);
  expect((await fetch("eve", sessionId, 1)).errorCode).toBe(70);
  await fetch("eve", sessionId, -1);
  expect(await fetch("dan", sessionId, 1)).toMatchObject({ errorCode: 0, sessionId });
});

test("a restarted broker answers with a retriable error until its ACLs are current", async () => {
  await broker.grant("fay", "read topic a");
  broker.brokers.crash(1);
  await broker.brokers.start(1);
  const early = broker.as("fay").refusal("Fetch", "read", "topic", "a");
  expect(early?.code).toBe("LEADER_NOT_AVAILABLE");
  expect(broker.as("fay").image().topics.size).toBe(0);
  await broker.brokers.ready(1);
  expect(broker.as("fay").refusal("Fetch", "read", "topic", "a")).toBeUndefined();
});
