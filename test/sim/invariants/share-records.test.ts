import { expect, test } from "vitest";
import {
  type Fixture,
  partitionState,
  play,
  TOPIC,
  TOPIC_ID,
} from "../../../tools/sim/invariants/fixture.ts";
import { ShareRecordInvariants } from "../../../tools/sim/invariants/groups/q-share-records.ts";

const names = { groupId: "workers", topic: TOPIC, deadLetterTopic: "dead" };

/** Broker 1 locks offset 0 for a second. */
async function deliver(fixture: Fixture, memberId: string): Promise<void> {
  const image = fixture.cluster.newestImage();
  const connection = { onClose: () => undefined };
  const request = { connection, groupId: names.groupId, memberId, partitions: [], sessionEpoch: 0 };
  const call = { where: { node: "broker-1", boot: 1 }, request, image };
  const acquired = [{ firstOffset: 0, lastOffset: 0 }];
  const partitions = [{ topicId: TOPIC_ID, partition: 0, acquired }];
  const result = { lockDurationMs: 1_000, partitions };
  await fixture.emit(1, "onShareCall", call as never);
  await fixture.emit(1, "onShareAnswer", call as never, result as never, image);
}

test("Q1: a lock lasts for its duration on the broker's clock", async () => {
  const redelivered = (afterMs: number, driftPpm: number) =>
    play(
      (context) => new ShareRecordInvariants(context, names),
      async (fixture) => {
        await fixture.commit(
          { type: "feature-level", name: "metadata.version", level: 1 },
          { type: "topic", topicId: TOPIC_ID, name: TOPIC },
          { type: "partition", topicId: TOPIC_ID, partition: 0, ...partitionState() },
        );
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
