/** A restore brings back what is left after objects were lost or damaged. */

import { Admin, Producer } from "../../../../src/client/index.ts";
import { compareText } from "../../../../src/core/base/text.ts";
import { configResource } from "../../../../src/core/metadata/image-configs.ts";
import { describeOffsets } from "../../../../src/server/backup/restore/core/findings.ts";
import { processOn } from "../../backups/restored-cluster.ts";
import { type Script, scenario } from "../script/script.ts";
import { simBucket } from "../script/scripted-backups.ts";
import {
  expectRefusal,
  newCluster,
  readAll,
  SHAPE,
  startRestore,
} from "../script/scripted-restores.ts";
import { settle } from "../script/scripted-transactions.ts";

/** Each batch becomes an object. */
const SMALL_OBJECTS = {
  ...SHAPE,
  properties: { ...SHAPE.properties, "remote.log.object.bytes": "1" },
};

function keysOf(script: Script, topic: string, kind: "log" | "manifest"): string[] {
  const folder = `/${script.image.topicIds.get(topic)}/`;
  return [...simBucket(script).objects.keys()]
    .filter((key) => key.includes(folder) && key.endsWith(kind))
    .sort(compareText);
}

const lostObjects = scenario(
  "restore-lost-objects",
  "objects with records, markers, positions and a manifest are lost; the rest comes back, and nothing aborted",
  SMALL_OBJECTS,
  async (script) => {
    const { options, ports } = processOn(script.cluster, "operator");
    const [admin, producer] = [new Admin(options), new Producer(options)];
    const fill = async (): Promise<void> => {
      await admin.createTopics(
        ["plain", "paid", "unlisted"].map((name) => ({
          name,
          partitions: 1,
          replicationFactor: 3,
        })),
      );
      for (const offset of [0, 1, 2, 3, 4]) {
        for (const topic of ["plain", "unlisted"])
          await producer.send({ topic, value: `${offset}` });
        await admin.alterGroupOffsets("billing", [{ topic: "plain", partition: 0, offset }]);
        await admin.createBackup();
      }
      const payer = new Producer({ ...options, transactionalId: "payer" });
      await payer.initTransactions();
      for (const value of ["no", "yes", "yes", "no", "no", "yes"]) {
        const ended = payer.transaction(async (transaction) => {
          await transaction.send({ topic: "paid", value });
          if (value === "no") throw new Error("aborted");
        });
        await (value === "no" ? ended.catch(() => undefined) : ended);
      }
      await ports.timers.sleep(500);
      await admin.createBackup();
    };
    await settle(script, "the backups are made", fill());
    const lost = [
      ...[0, 2, 4].map((offset) => keysOf(script, "plain", "log")[offset]!),
      ...[1, 5, 8].map((offset) => keysOf(script, "paid", "log")[offset]!),
      ...keysOf(script, "unlisted", "manifest"),
      keysOf(script, "__consumer_offsets", "log").at(-1)!,
    ];
    script.kill(1, 2, 3, 4);
    const { objects } = simBucket(script);
    const saved = new Map(objects);
    for (const key of lost) objects.delete(key);

    const target = await newCluster(script);
    await expectRefusal(script, target, {}, "--allow-missing");
    const run = startRestore(target, "command", { allowMissing: true });
    const { aborted, missing, plan } = await settle(script, "the restore ends", run);
    script.expectEqual("the plan knew the gaps", plan.missing, missing);
    script.expectEqual("every transaction's outcome is known", aborted, []);
    script.expectEqual(
      "the missing offsets",
      missing.map(({ firstOffset, topic }) => `${topic} ${firstOffset}`).join(),
      "__consumer_offsets 5,paid 1,paid 5,paid 8,plain 0,plain 2,plain 4",
    );
    const client = processOn(target, "client").options;
    await settle(
      script,
      "a record is added",
      new Producer(client).send({ topic: "plain", value: "5" }),
    );
    const wanted = { plain: [1, 3, 5], paid: [2, 4, 10], unlisted: [0, 1, 2, 3, 4] };
    for (const [topic, offsets] of Object.entries(wanted)) {
      const read = (await readAll(script, target, topic)).map(([offset]) => offset);
      script.expectEqual(`the offsets of ${topic}`, read, offsets);
    }
    const [position] = await settle(
      script,
      "offsets are listed",
      new Admin(client).listGroupOffsets("billing"),
    );
    script.expectEqual("the group has its previous position", position?.offset, 3);
    const point = await settle(script, "the gaps are backed up", new Admin(client).createBackup());
    script.expectEqual("that point is complete", point.incomplete, null);
    for (const broker of target.brokers) target.kill(broker, "crash");
    for (const key of lost) objects.set(key, saved.get(key)!);
  },
);

const resumedWithGaps = scenario(
  "restore-resumed-with-gaps",
  "a restore is killed after a gap, and the object is put back; the next run still lists the gap",
  SMALL_OBJECTS,
  async (script) => {
    const { cluster } = script;
    const { options } = processOn(cluster, "operator");
    const [admin, producer] = [new Admin(options), new Producer(options)];
    const topic = "events";
    const fill = async (): Promise<void> => {
      await admin.createTopics([{ name: topic, partitions: 1, replicationFactor: 3 }]);
      for (const value of ["a", "b", "c"]) await producer.send({ topic, value });
      await admin.createBackup();
    };
    await settle(script, "the backup is made", fill());
    const { bytes } = simBucket(script).objects.get(keysOf(script, topic, "log")[1]!)!;
    bytes[63]! ^= 1;
    const choice = { topic, as: "copy" };
    await expectRefusal(script, cluster, choice, "--allow-missing");
    let isKilled = false;
    startRestore(cluster, "killed", { ...choice, allowMissing: true }, (_, command) => {
      command.crash();
      isKilled = true;
    }).catch((thrown: unknown) => script.world.fail("the restore continues", String(thrown)));
    await script.until("the command is killed", () => isKilled, 30_000);
    bytes[63]! ^= 1;

    await expectRefusal(script, cluster, choice, "left out copy-0 offsets 1 to 1");
    const run = startRestore(cluster, "command", {
      ...choice,
      allowMissing: true,
      configs: { "retention.ms": "-1" },
    });
    const { missing } = await settle(script, "the restore ends", run);
    script.expectEqual("the list is whole", missing.map(describeOffsets), [
      "copy-0 offsets 1 to 1",
    ]);
    script.expectEqual(
      "the rest is back",
      (await readAll(script, cluster, "copy")).join(),
      "0,a,2,c",
    );
    const settings = script.image.configs.get(configResource("topic", "copy"));
    script.expectEqual("the last run's --config applies", settings?.get("retention.ms"), "-1");
  },
);

export const LOST_OBJECT_SCENARIOS = [lostObjects, resumedWithGaps];
