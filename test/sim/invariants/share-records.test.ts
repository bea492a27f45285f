import { expect, test } from "vitest";
import { ACKNOWLEDGE } from "../../../src/core/share-partition/acknowledgements.ts";
import {
  type Fixture,
  partitionState,
  play,
  TOPIC,
  TOPIC_ID,
} from "../../../tools/sim/invariants/fixture.ts";
import { ShareRecordInvariants } from "../../../tools/sim/invariants/groups/q-share-records.ts";

const names = { groupId: "workers", topic: TOPIC, deadLetterTopic: "dead" };

function callOf(fixture: Fixture, memberId: string, partitions: object[] = []) {
  const connection = { onClose: () => undefined };
  const request = { connection, groupId: names.groupId, memberId, partitions, sessionEpoch: 0 };
  return { where: { node: "broker-1", boot: 1 }, request, image: fixture.cluster.newestImage() };
}

async function createTopic(fixture: Fixture): Promise<void> {
  await fixture.commit(
    { type: "feature-level", name: "metadata.version", level: 1 },
    { type: "topic", topicId: TOPIC_ID, name: TOPIC },
    { type: "partition", topicId: TOPIC_ID, partition: 0, ...partitionState() },
  );
}

async function release(fixture: Fixture, memberId: string): Promise<void> {
  const acknowledgements = [{ firstOffset: 0, lastOffset: 0, types: [ACKNOWLEDGE.release] }];
  const call = callOf(fixture, memberId, [{ topicId: TOPIC_ID, partition: 0, acknowledgements }]);
  await fixture.emit(1, "onShareCall", call as never);
}

/** Broker 1 locks offset 0 for a second. */
async function deliver(fixture: Fixture, memberId: string, beforeAnswer = async () => {}) {
  const call = callOf(fixture, memberId);
  const acquired = [{ firstOffset: 0, lastOffset: 0 }];
  const partitions = [{ topicId: TOPIC_ID, partition: 0, acquired }];
  const result = { lockDurationMs: 1_000, partitions };
  await fixture.emit(1, "onShareCall", call as never);
  await beforeAnswer();
  await fixture.emit(1, "onShareAnswer", call as never, result as never, call.image);
}

test("Q1: a lock lasts for its duration on the broker's clock", async () => {
  const redelivered = (afterMs: number, driftPpm: number) =>
    play(
      (context) => new ShareRecordInvariants(context, names),
      async (fixture) => {
        await createTopic(fixture);
        fixture.process(1).node.clock.driftPpm = driftPpm;
        await deliver(fixture, "a");
        await fixture.at(1, undefined, afterMs);
        await deliver(fixture, "b");
      },
    );
  expect(await redelivered(970, 0)).toMatch(/^Q1/);
  expect(await redelivered(970, 50_000)).toBeUndefined();
  expect(await redelivered(900, 50_000)).toMatch(/^Q1/);
});

test("Q1: a member's release can end its lock before the fetch is answered", async () => {
  const redelivered = (first: (fixture: Fixture) => Promise<void>) =>
    play(
      (context) => new ShareRecordInvariants(context, names),
      async (fixture) => {
        await createTopic(fixture);
        await first(fixture);
        await deliver(fixture, "b");
      },
    );
  const during = (memberId: string) => (fixture: Fixture) =>
    deliver(fixture, "a", () => release(fixture, memberId));
  expect(await redelivered(during("a"))).toBeUndefined();
  expect(await redelivered(during("c"))).toMatch(/^Q1/);
  const before = async (fixture: Fixture) => {
    await release(fixture, "a");
    await deliver(fixture, "a");
  };
  expect(await redelivered(before)).toMatch(/^Q1/);
});
