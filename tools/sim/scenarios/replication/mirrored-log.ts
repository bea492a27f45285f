/** A mirror's batches keep the source's epochs, gaps and producers, and the brokers must cope with them. */

import { Admin, Producer } from "../../../../src/client/index.ts";
import { topicByName } from "../../../../src/core/metadata/image.ts";
import { remoteLogOf } from "../../../../src/core/metadata/remote-logs.ts";
import { toOttlaError } from "../../../../src/core/model/errors.ts";
import { DEDICATED_CONTROLLER, type Script, scenario, TOPIC } from "../script/script.ts";
import { backUp } from "../script/scripted-backups.ts";
import { expectRead, ScriptedMirror, SOURCE_PRODUCER } from "../script/scripted-mirror.ts";
import { SHAPE, startRestore } from "../script/scripted-restores.ts";
import {
  expectCommitted,
  moveLeader,
  PARTITION,
  ScriptedTransactor,
  settle,
  TRANSACTIONAL,
} from "../script/scripted-transactions.ts";
import { STORE_PROPERTIES } from "../tiering/uploaded-log.ts";

/** Brokers 2, 3 and 4 hold it, and broker 2 leads. */
async function newMirror(script: Script, name: string, settings = {}): Promise<ScriptedMirror> {
  const mirror = new ScriptedMirror(script, name);
  await mirror.follow({ settings });
  await moveLeader(script, name, [2, 3, 4]);
  return mirror;
}

async function expectReadOnly(
  script: Script,
  what: string,
  write: Promise<unknown>,
): Promise<void> {
  const outcome = write.then(JSON.stringify, (thrown) => toOttlaError(thrown).message);
  const said = await settle(script, `${what} is answered`, outcome);
  script.expect(`${what} is refused`, /read-only/.test(said), said);
}

const versions = scenario(
  "mirror-versions",
  "the source compacts between two leaders of a mirror; all replicas end with the same version",
  DEDICATED_CONTROLLER,
  async (script) => {
    const mirror = await newMirror(script, "copy");
    await mirror.append(mirror.batch(0, ["a"]));
    script.cut([3], [2, 4]);
    void mirror.send([mirror.batch(1, ["b", "c"])]);
    await script.until("two replicas have the first version", () =>
      [2, 4].every((id) => mirror.log(id)?.endOffset === 3),
    );
    script.kill(2);
    await script.until("the third one leads", () => mirror.state.leader === 3);
    await script.wait(100);
    const second = mirror.send([mirror.gap(1, 2), mirror.batch(2, ["c"]), mirror.batch(3, ["b"])]);
    await script.wait(200);
    script.join([3], [2, 4]);
    await mirror.expect("the second version is copied", second, { isAppended: true, endOffset: 4 });
    script.start(2);
    await script.untilAtRest();
    for (const id of [2, 3, 4]) {
      const offsets = mirror.log(id)?.batches.map(({ baseOffset }) => baseOffset);
      script.expectEqual(`broker ${id} has the second version`, offsets, [0, 1, 2, 3]);
    }
  },
);

const promotion = scenario(
  "mirror-promotion",
  "a mirror takes a real log's oddities and no other writer; a later leader completes its promotion",
  DEDICATED_CONTROLLER,
  async (script) => {
    const topic = "copy";
    const mirror = await newMirror(script, topic, { "delete.retention.ms": "1000" });
    const older = { ...SOURCE_PRODUCER, producerEpoch: 0 };
    const first = [
      mirror.gap(0, 9),
      mirror.marker(9, true),
      mirror.batch(10, ["gone", "a"], SOURCE_PRODUCER),
    ];
    await mirror.expect("the start is inside an open transaction's batch", mirror.send(first, 11), {
      startOffset: 11,
      lastStableOffset: 11,
      endOffset: 12,
      lastEpoch: 5,
    });
    await script.wait(31_000);
    await mirror.append(
      mirror.gap(12, 14),
      mirror.batch(14, ["b"], { ...SOURCE_PRODUCER, baseSequence: 50, attributes: 0 }),
    );
    script.expectEqual(
      "no follower takes the gap for a lost marker",
      script.said(/truncating/).length,
      0,
    );
    await mirror.append(
      mirror.marker(15, true),
      mirror.batch(16, ["aborted"], older),
      mirror.marker(17, false, older),
    );
    await mirror.expect("a repeat changes nothing", mirror.send(first, 14), {
      isAppended: false,
      startOffset: 11,
      endOffset: 18,
    });
    for (const fields of [{ producerId: 1 }, { baseOffset: 20 }, { leaderEpoch: -1 }]) {
      const batches = [mirror.gap(18, 19), mirror.batch(19, ["bad"], fields)];
      await mirror.expect("a bad batch is refused", mirror.send(batches), "INVALID_RECORD");
    }
    mirror.epoch += 1_000_000;
    const recovered = mirror.batch(18, ["c"]);
    await mirror.expect(
      "a recovered source's epoch is too high",
      mirror.send([recovered]),
      "UNKNOWN_LEADER_EPOCH",
    );
    await mirror.follow();
    await mirror.append(recovered);

    const { options } = mirror.process;
    const [admin, producer] = [new Admin(options), new Producer(options)];
    await expectReadOnly(script, "a send", producer.send({ topic, value: "early" }));
    await expectReadOnly(
      script,
      "a deletion",
      admin.deleteRecords([{ topic, partition: 0, beforeOffset: 12 }]),
    );

    script.cut([3], [2, 4]);
    void mirror.send([mirror.batch(19, ["open"], older)]);
    await script.until("a follower has a longer tail", () => mirror.log(4)?.endOffset === 20);
    script.kill(2);
    await script.until("the shorter log leads", () => mirror.state.leader === 3);
    await mirror.switch("failover");
    await script.wait(100);
    script.kill(3);
    await script.until("the longer log leads", () => mirror.state.leader === 4);
    script.join([3], [2, 4]);
    script.start(2, 3);
    await script.untilAtRest();
    await settle(script, "the topic takes a record", producer.send({ topic, value: "own" }));
    await expectRead(script, topic, "11a 14b 18c 21own");
    await mirror.expect("a probe finds the copied end", mirror.send([]), {
      endOffset: 20,
      lastEpoch: mirror.epoch,
    });
    await mirror.expect(
      "a late copier is refused",
      mirror.send([mirror.batch(22, ["late"])]),
      "MIRROR_REFUSED",
    );
  },
);

const demotion = scenario(
  "demoted-topic",
  "a demoted topic ends its transactions and answers retries, takes no record, and becomes a mirror",
  TRANSACTIONAL,
  async (script) => {
    const mirror = new ScriptedMirror(script, TOPIC);
    const sent = script.clients.prepare("plain");
    await script.deliver(sent);
    const open = await ScriptedTransactor.start(script, "open", { flow: 1 });
    const idle = await ScriptedTransactor.start(script, "idle", { flow: 1 });
    await idle.must("AddPartitionsToTxn", idle.raw.add(PARTITION));
    await open.send("first");
    await mirror.switch("demote");
    await mirror.expect("a transaction is open", mirror.send([]), {
      lastStableOffset: 1,
      endOffset: 2,
    });
    // The first acknowledgement would hide a refusal of the retry.
    sent.outcome = "waiting";
    script.clients.dispatch(sent, { to: script.leader });
    await script.wait(100);
    script.expectEqual("a retry is acknowledged", await script.answer(sent), "acknowledged");
    const abort = { ...PARTITION, ...open.raw.identity, coordinatorEpoch: 0 };
    await expectReadOnly(
      script,
      "an operator's abort",
      script.broker(script.leader).running!.api.abortPartitionTransaction(abort),
    );
    script.expectEqual(
      "Produce is refused",
      await idle.outcome("Produce", idle.produce(["second"])),
      "POLICY_VIOLATION",
    );
    await open.commit();
    await expectCommitted(script, ["plain", "first"]);
    script.expectEqual(
      "AddPartitionsToTxn is refused",
      await open.outcome("the next transaction", open.raw.add(PARTITION)),
      "POLICY_VIOLATION",
    );

    mirror.epoch = 100_001;
    await mirror.follow({ topicId: mirror.topicId, state: "demoted" });
    await idle.abort();
    await idle.must("a transaction ends without its marker", idle.raw.init());
    await mirror.append(mirror.batch(3, ["copied"]));
    await mirror.switch("promote");
    await expectRead(script, TOPIC, "0plain 1first 3copied");
  },
);

const inStore = scenario(
  "mirror-in-store",
  "mirrors are tiered, and backed up while they grow; a restore gives an ordinary topic",
  {
    ...SHAPE,
    overrides: { retentionCheckIntervalMs: 500 },
    properties: { ...SHAPE.properties, ...STORE_PROPERTIES },
  },
  async (script) => {
    const tiered = await newMirror(script, "tiered", {
      "remote.storage.enable": "true",
      "local.retention.ms": "500",
      "segment.ms": "500",
    });
    await tiered.expect(
      "the copy starts late",
      tiered.send([tiered.gap(0, 7), tiered.batch(7, ["a", "b"])], 7),
      { startOffset: 7 },
    );
    const remote = () => remoteLogOf(script.image, tiered.topicId, 0);
    await backUp(script);
    await script.until("the records are tiered", () => remote()?.endOffset === 9);
    await script.wait(2_000);
    await tiered.expect("the epoch is known", tiered.send([]), { startOffset: 7, lastEpoch: 5 });
    await tiered.expect("the start rises", tiered.send([tiered.batch(9, ["c"])], 8), {
      startOffset: 8,
    });
    await expectRead(script, "tiered", "8b 9c");

    const table = await newMirror(script, "table", { "cleanup.policy": "compact" });
    await table.append(
      table.gap(0, 2),
      table.batch(2, ["open"], SOURCE_PRODUCER),
      table.batch(3, ["a"]),
    );
    let isGrowing = true;
    const grow = async (): Promise<void> => {
      for (let offset = 4; isGrowing; offset++)
        await table.send([
          table.batch(offset, ["open"], { ...SOURCE_PRODUCER, baseSequence: offset + 4 }),
        ]);
    };
    const growing = grow();
    await backUp(script);
    isGrowing = false;
    await settle(script, "the copy ends", growing);
    await settle(
      script,
      "the restore ends",
      startRestore(script.cluster, "command", { topic: "table", as: "restored" }),
    );
    script.expectEqual("it is no mirror", topicByName(script.image, "restored")?.mirror, undefined);
    await expectRead(script, "restored", "3a");
    await settle(
      script,
      "a mirror is deleted",
      new Admin(table.process.options).deleteTopics(["table"]),
    );
  },
);

export const MIRRORED_LOG_SCENARIOS = [versions, promotion, demotion, inStore];
