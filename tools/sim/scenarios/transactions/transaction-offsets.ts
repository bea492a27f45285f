/** Group offsets in transactions (KIP-447). */
import { topicByName } from "../../../../src/core/metadata/image.ts";
import { OFFSETS_TOPIC } from "../../../../src/core/model/internal-topics.ts";
import { KafkaCoordinator } from "../../clients/kafka/kafka-coordinator.ts";
import { type Script, scenario } from "../script/script.ts";
import {
  clientOn,
  DEDICATED_COORDINATOR,
  moveCoordinator,
  moveLeader,
  PARTITION,
  ScriptedTransactor,
  settle,
  stableOffsetOf,
  TRANSACTIONAL,
  untilMarked,
} from "../script/scripted-transactions.ts";

const GROUP = "billing";

/** The next coordinator must load the group from the log. */
async function restartGroupCoordinator(script: Script): Promise<void> {
  const id = topicByName(script.image, OFFSETS_TOPIC)?.partitions[0]?.leader ?? 1;
  script.kill(id);
  script.start(id);
  await script.wait(3_000);
  await script.untilAtRest();
}

async function expectOffset(script: Script, what: string, offset: number | string): Promise<void> {
  script.expectEqual(what, await stableOffsetOf(script, GROUP), offset);
}

export const pendingOffsets = scenario(
  "pending-offsets",
  "KAFKA-17507: an offset is unstable until its marker, also for a new group coordinator",
  TRANSACTIONAL,
  async (script) => {
    await script.produce("m1", "m2", "m3");
    const producer = await ScriptedTransactor.start(script, "ledger", { flow: 1 });
    await producer.sendOffset(GROUP, 1);
    await expectOffset(script, "it is pending", "UNSTABLE_OFFSET_COMMIT");
    await producer.commit();
    await untilMarked(script);
    await expectOffset(script, "the commit makes it visible", 1);
    await producer.sendOffset(GROUP, 2);
    await restartGroupCoordinator(script);
    await expectOffset(script, "it is still pending", "UNSTABLE_OFFSET_COMMIT");
    await producer.abort();
    await untilMarked(script);
    await expectOffset(script, "the abort drops it", 1);
  },
);

export const laterOffsetRecordWins = scenario(
  "later-offset-record-wins",
  "a plain commit wins over an earlier transactional one whose marker comes later",
  TRANSACTIONAL,
  async (script) => {
    await script.produce("m1", "m2", "m3");
    const producer = await ScriptedTransactor.start(script, "ledger", { flow: 1 });
    await producer.sendOffset(GROUP, 1);
    const options = { ...clientOn(script, "plain"), groupId: GROUP, groupInstanceId: null };
    const plain = new KafkaCoordinator(options);
    const committed = plain.commit([{ ...PARTITION, offset: 2 }], {
      generationId: -1,
      memberId: "",
    });
    await settle(script, "the plain commit is answered", committed);
    await producer.commit();
    await untilMarked(script);
    await expectOffset(script, "the plain commit counts", 2);
    await restartGroupCoordinator(script);
    await expectOffset(script, "it counts after a load too", 2);
  },
);

export const offsetsAfterAbort = scenario(
  "offsets-after-abort",
  "offsets that arrive after their transaction's abort are refused, and do not stay pending",
  TRANSACTIONAL,
  async (script) => {
    await script.produce("m1", "m2");
    const producer = await ScriptedTransactor.start(script, "ledger", { flow: 2 });
    await producer.sendOffset(GROUP, 1);
    await producer.commit();
    const late = producer.duplicateBroker("late");
    await producer.abort();
    const sent = late.raw.sendOffsets(GROUP, [{ ...PARTITION, offset: 2 }]);
    script.expect("they are refused", (await late.outcome("the late offsets", sent)) !== "ok");
    await untilMarked(script);
    await expectOffset(script, "the committed offset stays", 1);
  },
);

export const offsetsOfAnOldCoordinator = scenario(
  "offsets-of-an-old-coordinator",
  "a replaced group coordinator does not call an offset stable that a transaction has since moved",
  DEDICATED_COORDINATOR,
  async (script) => {
    await script.produce("m1", "m2");
    const producer = await ScriptedTransactor.start(script, "ledger", { flow: 1 });
    await producer.sendOffset(GROUP, 1);
    await producer.commit();
    await moveCoordinator(script, [2, 3, 4]);
    await moveLeader(script, OFFSETS_TOPIC, [5, 6, 7]);
    await untilMarked(script);
    script.mute([1], [5]);
    await moveLeader(script, OFFSETS_TOPIC, [6, 7]);
    const current = producer.duplicateBroker("current", { bootstrapServers: ["broker-1:9092"] });
    await current.sendOffset(GROUP, 2);
    await current.commit();
    const answer = await stableOffsetOf(script, GROUP, { bootstrapServers: ["broker-5:9092"] });
    script.expect("the old coordinator returns an error", typeof answer === "string", `${answer}`);
    script.unmute([1], [5]);
    await script.untilAtRest();
    await expectOffset(script, "the new one has the offset", 2);
  },
);
