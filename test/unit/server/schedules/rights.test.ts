/** The rights on a target topic decide who may schedule, list and cancel. */
import { beforeAll, expect, test } from "vitest";
import { utf8 } from "../../../../src/core/base/bytes.ts";
import { BatchBuilder } from "../../../../src/core/record/records.ts";
import type { StreamedPartition } from "../../../../src/server/operations/fetch/fetch-api.ts";
import { clientWriter } from "../../../../tools/sim/clients/client-writer.ts";
import { aclOf, GuardedBroker } from "../access/guard/guard-fixture.ts";

let broker: GuardedBroker;

beforeAll(async () => {
  broker = await GuardedBroker.start(["mine", "secret"]);
  await broker.add([aclOf("ann", "write topic mine"), aclOf("bob", "read topic mine")]);
  await broker.settle(broker.as("ann").topics(["__scheduled"], true));
  await broker.sleep(1_000);
});

async function schedule(user: string, topic: string, more: Record<string, string> = {}) {
  const builder = new BatchBuilder(0);
  const given = Object.entries({ topic, "delay.ms": "3600000", ...more });
  builder.appendFields(
    0,
    null,
    "v",
    given.map(([name, value]) => ({ key: `ottla.schedule.${name}`, value: utf8(value) })),
  );
  const { crc32c } = broker.brokers.machine(1).ports.codecs;
  const batch = builder.seal({
    codec: "none",
    producerId: -1,
    producerEpoch: -1,
    baseSequence: -1,
    crc32c,
  });
  const one = { topic: "__scheduled", partition: 0, batch, acks: -1, timeoutMs: 5_000 } as const;
  const api = broker.as(user);
  const writer = clientWriter({ caller: api.caller });
  return (await broker.settle(api.produce({ ...one, writer }))).error;
}

test("scheduling needs Write on the target, and does not tell whether a hidden topic exists", async () => {
  expect(await schedule("ann", "mine")).toBeUndefined();
  for (const [user, topic] of [
    ["ann", "secret"],
    ["ann", "missing"],
    ["bob", "mine"],
  ]) {
    expect((await schedule(user, topic))?.code).toBe("TOPIC_AUTHORIZATION_FAILED");
  }
});

test("a listing has only the topics that the caller may describe", async () => {
  expect(await schedule("root", "secret")).toBeUndefined();
  const request = { partition: 0, topic: undefined, from: { dueMs: 0, offset: 0 }, limit: 10 };
  const { pendingCount, schedules } = await broker.settle(broker.as("bob").listSchedules(request));
  expect([pendingCount, schedules.map(({ topic }) => topic)]).toEqual([1, ["mine"]]);
});

test("only a mirror with a right on the cluster reads __scheduled, over either listener", async () => {
  await broker.add([
    aclOf("all", "read topic *"),
    aclOf("peer", "cluster-action cluster"),
    aclOf("admin", "alter cluster"),
  ]);
  const one = {
    topic: "__scheduled",
    partition: 0,
    offset: 0,
    currentLeaderEpoch: -1,
    lastFetchedEpoch: -1,
    maxBytes: 1,
  };
  for (const [user, clientId, expected] of [
    ["root", "app", "TOPIC_AUTHORIZATION_FAILED"],
    ["all", "ottla-mirror", "CLUSTER_AUTHORIZATION_FAILED"],
    ["peer", "ottla-mirror", 1],
    ["admin", "ottla-mirror", 1],
  ] as const) {
    const api = broker.bare.as({ ...broker.as(user).caller, clientId });
    const results: Pick<StreamedPartition, "batches" | "error">[] = [];
    const stream = api.openFetch((fetched) => void results.push(...fetched));
    stream.start({ ...one, handle: 1, isMirror: api.isMirror });
    stream.credit(1);
    results.push(
      ...(await broker.settle(
        api.fetchOnce([one], { minBytes: 1, maxBytes: 1, maxWaitMs: 100 }).done,
      )),
    );
    await broker.sleep(100);
    stream.close();
    expect(results.map(({ batches, error }) => error?.code ?? batches.length)).toEqual([
      expected,
      expected,
    ]);
  }
});

test("an id in the wrong partition is refused with the right one", async () => {
  const errors = [];
  for (const id of ["a", "b", "c", "d"])
    errors.push((await schedule("ann", "mine", { id }))?.message);
  expect(errors.join()).toMatch(/belongs to partition [12] of __scheduled/);
});

test("an owner's records wait while it lacks the right, and other owners' records pass them", async () => {
  const request = { partition: 0, topic: "secret", from: { dueMs: 0, offset: 0 }, limit: 10 };
  const pending = async () => {
    await broker.sleep(2_000);
    const { schedules } = await broker.settle(broker.as("root").listSchedules(request));
    return schedules.filter(({ owner }) => owner !== "User:root");
  };
  for (const user of ["cy", "di"]) {
    await broker.add([aclOf(user, "write topic secret", "10.0.0.7")]);
    await schedule(user, "secret", { "delay.ms": "1000" });
  }
  await broker.revoke("cy");
  expect(await pending()).toMatchObject([
    { owner: "User:cy", stopped: { reason: "unauthorized" } },
  ]);
  const hidden = await broker.settle(
    broker.as("bob").listSchedules({ ...request, topic: undefined }),
  );
  expect(hidden.stopped).toEqual([]);
  await broker.grant("cy", "write topic secret");
  expect(await pending()).toEqual([]);
});
