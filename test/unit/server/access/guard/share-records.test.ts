/** Share fetches through a whole broker: its guard, its coordinator and its dead letters. */
import { beforeAll, expect, test } from "vitest";
import {
  ACKNOWLEDGE,
  type AcknowledgementBatch,
} from "../../../../../src/core/share-partition/acknowledgements.ts";
import { ShareConnection } from "../../../../../src/server/queues/share/share-connection.ts";
import { clientWriter } from "../../../../../tools/sim/clients/client-writer.ts";
import { makeBatch } from "../../../../support/storage.ts";
import { GuardedBroker } from "./guard-fixture.ts";

let broker: GuardedBroker;
beforeAll(async () => {
  broker = await GuardedBroker.start(["jobs", "dead"]);
  const root = broker.as("root");
  const operations = [
    { key: "errors.deadletterqueue.topic.name", operation: "set", value: "dead" },
  ] as const;
  const resources = [{ resource: "group", name: "g", operations }] as const;
  await broker.settle(root.controller("alter-configs", { resources, validateOnly: false }, 5_000));
  await broker.settle(root.findCoordinator("g"));
  await broker.sleep(1_000);
  const member = {
    groupId: "g",
    memberId: "m",
    memberEpoch: 0,
    rackId: null,
    clientId: "",
    clientHost: "",
  };
  const joined = await broker.settle(
    root.shareGroupHeartbeat({ ...member, subscribedTopicNames: ["jobs"] }),
  );
  expect(joined.error).toBeUndefined();
});

function sessionOf(user: string) {
  const connection = new ShareConnection();
  const topicId = broker.bare.image().topicIds.get("jobs") as string;
  let epoch = 0;
  const request = (acknowledgements: readonly AcknowledgementBatch[]) => ({
    connection,
    groupId: "g",
    memberId: "m",
    sessionEpoch: epoch++,
    partitions: [{ topicId, partition: 0, acknowledgements }],
  });
  const limits = { maxBytes: 1_000, maxRecords: 10, isRecordLimitStrict: true, forgotten: [] };
  return {
    fetch: (maxWaitMs = 500) =>
      broker.as(user).shareFetch({ ...request([]), ...limits, maxWaitMs }).done,
    reject: (offset = 0) =>
      broker
        .as(user)
        .shareAcknowledge(
          request([{ firstOffset: offset, lastOffset: offset, types: [ACKNOWLEDGE.reject] }]),
        ),
  };
}

test("a member needs Read on the group and the topic, also while it waits", async () => {
  expect((await broker.settle(sessionOf("ann").fetch())).error?.code).toBe(
    "GROUP_AUTHORIZATION_FAILED",
  );
  await broker.grant("ann", "read group g", "read topic jobs");
  const ann = sessionOf("ann");
  const waiting = ann.fetch(50_000);
  await broker.sleep(500);
  await broker.grant("ann", "deny read topic jobs");
  const one = {
    topic: "jobs",
    partition: 0,
    acks: -1,
    timeoutMs: 5_000,
    writer: clientWriter(),
  } as const;
  await broker.settle(
    broker.as("root").produce({ ...one, batch: makeBatch({ baseOffset: 0 }).bytes }),
  );
  expect((await broker.settle(waiting)).partitions).toMatchObject([{ acquired: [] }]);
  const denied = { code: "TOPIC_AUTHORIZATION_FAILED" };
  expect((await broker.settle(ann.fetch())).partitions).toMatchObject([{ error: denied }]);
  expect((await broker.settle(ann.reject())).partitions).toMatchObject([
    { acknowledgeError: denied },
  ]);
});

test("only the user that holds a record can reject it, and needs no right on the dead-letter topic", async () => {
  for (const user of ["bob", "eve"]) await broker.grant(user, "read group g", "read topic jobs");
  const [bob, eve] = [sessionOf("bob"), sessionOf("eve")];
  expect((await broker.settle(bob.fetch())).partitions[0]?.acquired).toMatchObject([
    { deliveryCount: 1 },
  ]);
  await broker.settle(eve.fetch());
  expect((await broker.settle(eve.reject())).partitions[0]?.acknowledgeError?.code).toBe(
    "INVALID_RECORD_STATE",
  );
  expect((await broker.settle(bob.reject())).partitions).toMatchObject([
    { acknowledgeError: undefined },
  ]);
  await broker.sleep(500);
  const ends = broker.as("root").listOffsets([{ topic: "dead", partition: 0, timestamp: -1 }]);
  expect(await broker.settle(ends)).toMatchObject([{ offset: 1 }]);
});

test("a missing dead-letter topic is auto-created only if that is enabled and it has the prefix", async () => {
  const root = broker.as("root");
  const topicsAfter = async (resource: "group" | "broker", key: string, value: string) => {
    const operations = [{ key: `errors.deadletterqueue.${key}`, operation: "set", value }] as const;
    const resources = [{ resource, name: resource === "group" ? "g" : "", operations }];
    await broker.settle(
      root.controller("alter-configs", { resources, validateOnly: false }, 5_000),
    );
    await broker.sleep(11_000);
    return [...broker.bare.image().topicIds.keys()].filter((name) => name.endsWith(".new"));
  };
  await topicsAfter("group", "topic.name", "other.new");
  const batch = makeBatch({ baseOffset: 0 }).bytes;
  await broker.settle(
    root.produce({
      topic: "jobs",
      partition: 0,
      acks: -1,
      timeoutMs: 5_000,
      writer: clientWriter(),
      batch,
    }),
  );
  const session = sessionOf("root");
  const { partitions } = await broker.settle(session.fetch());
  await broker.settle(session.reject(partitions[0]!.acquired[0]!.firstOffset));
  expect(await topicsAfter("broker", "auto.create.topics.enable", "true")).toEqual([]);
  await topicsAfter("broker", "auto.create.topics.enable", "false");
  expect(await topicsAfter("group", "topic.name", "dlq.new")).toEqual([]);
  expect(await topicsAfter("broker", "auto.create.topics.enable", "true")).toEqual(["dlq.new"]);
  const ends = root.listOffsets([{ topic: "dlq.new", partition: 0, timestamp: -1 }]);
  expect(await broker.settle(ends)).toMatchObject([{ offset: 1 }]);
});
