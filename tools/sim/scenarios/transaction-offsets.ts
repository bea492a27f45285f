/** Group offsets in transactions (KIP-447). */
import { topicByName } from "../../../src/metadata/image.ts";
import { OFFSETS_TOPIC } from "../../../src/model/internal-topics.ts";
import { KafkaCoordinator } from "../clients/kafka/kafka-coordinator.ts";
import { type Story, scenario } from "./story.ts";
import {
  COORDINATOR_ASIDE,
  clientOn,
  moveCoordinator,
  moveLeader,
  PARTITION,
  StoryTransactor,
  settle,
  stableOffsetOf,
  TRANSACTIONAL,
  untilMarked,
} from "./story-transactions.ts";

const GROUP = "billing";

/** The next coordinator must load the group from the log. */
async function restartGroupCoordinator(story: Story): Promise<void> {
  const id = topicByName(story.image, OFFSETS_TOPIC)?.partitions[0]?.leader ?? 1;
  story.kill(id);
  story.start(id);
  await story.wait(3_000);
  await story.untilAtRest();
}

async function expectOffset(story: Story, what: string, offset: number | string): Promise<void> {
  story.expectEqual(what, await stableOffsetOf(story, GROUP), offset);
}

export const pendingOffsets = scenario(
  "pending-offsets",
  "KAFKA-17507: an offset is unstable until its marker, also for a new group coordinator",
  TRANSACTIONAL,
  async (story) => {
    await story.produce("m1", "m2", "m3");
    const producer = await StoryTransactor.start(story, "ledger", { flow: 1 });
    await producer.sendOffset(GROUP, 1);
    await expectOffset(story, "it is pending", "UNSTABLE_OFFSET_COMMIT");
    await producer.commit();
    await untilMarked(story);
    await expectOffset(story, "the commit makes it visible", 1);
    await producer.sendOffset(GROUP, 2);
    await restartGroupCoordinator(story);
    await expectOffset(story, "it is still pending", "UNSTABLE_OFFSET_COMMIT");
    await producer.abort();
    await untilMarked(story);
    await expectOffset(story, "the abort drops it", 1);
  },
);

export const laterOffsetRecordWins = scenario(
  "later-offset-record-wins",
  "a plain commit wins over an earlier transactional one whose marker comes later",
  TRANSACTIONAL,
  async (story) => {
    await story.produce("m1", "m2", "m3");
    const producer = await StoryTransactor.start(story, "ledger", { flow: 1 });
    await producer.sendOffset(GROUP, 1);
    const options = { ...clientOn(story, "plain"), groupId: GROUP, groupInstanceId: null };
    const plain = new KafkaCoordinator(options);
    const committed = plain.commit([{ ...PARTITION, offset: 2 }], {
      generationId: -1,
      memberId: "",
    });
    await settle(story, "the plain commit is answered", committed);
    await producer.commit();
    await untilMarked(story);
    await expectOffset(story, "the plain commit counts", 2);
    await restartGroupCoordinator(story);
    await expectOffset(story, "it counts after a load too", 2);
  },
);

export const offsetsAfterAbort = scenario(
  "offsets-after-abort",
  "offsets that arrive after their transaction's abort are refused, and do not stay pending",
  TRANSACTIONAL,
  async (story) => {
    await story.produce("m1", "m2");
    const producer = await StoryTransactor.start(story, "ledger", { flow: 2 });
    await producer.sendOffset(GROUP, 1);
    await producer.commit();
    const late = producer.twin("late");
    await producer.abort();
    const sent = late.raw.sendOffsets(GROUP, [{ ...PARTITION, offset: 2 }]);
    story.expect("they are refused", (await late.outcome("the late offsets", sent)) !== "ok");
    await untilMarked(story);
    await expectOffset(story, "the committed offset stays", 1);
  },
);

export const offsetsOfAnOldCoordinator = scenario(
  "offsets-of-an-old-coordinator",
  "a replaced group coordinator does not call an offset stable that a transaction has since moved",
  COORDINATOR_ASIDE,
  async (story) => {
    await story.produce("m1", "m2");
    const producer = await StoryTransactor.start(story, "ledger", { flow: 1 });
    await producer.sendOffset(GROUP, 1);
    await producer.commit();
    await moveCoordinator(story, [2, 3, 4]);
    await moveLeader(story, OFFSETS_TOPIC, [5, 6, 7]);
    await untilMarked(story);
    story.mute([1], [5]);
    await moveLeader(story, OFFSETS_TOPIC, [6, 7]);
    const current = producer.twin("current", { bootstrapServers: ["broker-1:9092"] });
    await current.sendOffset(GROUP, 2);
    await current.commit();
    const answer = await stableOffsetOf(story, GROUP, { bootstrapServers: ["broker-5:9092"] });
    story.expect("the old coordinator returns an error", typeof answer === "string", `${answer}`);
    story.unmute([1], [5]);
    await story.untilAtRest();
    await expectOffset(story, "the new one has the offset", 2);
  },
);
