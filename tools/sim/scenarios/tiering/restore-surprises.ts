/** A restore meets a target with other defaults, a wiped source, and a long history. */
import { Admin, Producer } from "../../../../src/client/index.ts";
import { configResource } from "../../../../src/core/metadata/image-configs.ts";
import { describeOffsets } from "../../../../src/server/backup/restore/core/findings.ts";
import { processOn } from "../../backups/restored-cluster.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import { type Script, scenario, TOPIC } from "../script/script.ts";
import { backUp, simBucket } from "../script/scripted-backups.ts";
import {
  expectRefusal,
  newCluster,
  readAll,
  SHAPE,
  startRestore,
} from "../script/scripted-restores.ts";
import { settle } from "../script/scripted-transactions.ts";

const DAY_MS = 86_400_000;

function end(cluster: Cluster): void {
  for (const broker of cluster.brokers) cluster.kill(broker, "crash");
}

const otherDefaults = scenario(
  "restore-other-defaults",
  "topics keep their effective settings in a target with other defaults, and the plan says what will expire",
  { ...SHAPE, properties: { ...SHAPE.properties, "log.retention.hours": "-1" } },
  async (script) => {
    const { options, ports } = processOn(script.cluster, "operator");
    const [admin, producer] = [new Admin(options), new Producer(options)];
    const topics = {
      ledger: {},
      backfill: { "retention.ms": DAY_MS },
      large: { "retention.bytes": 1 },
      tiered: { "remote.storage.enable": true, "local.retention.ms": 60 * DAY_MS },
    };
    const fill = async (): Promise<void> => {
      const changes = [{ key: "message.max.bytes", operation: "set", value: 2_000_000 }] as const;
      await admin.alterConfigs([{ type: "broker", name: "", changes }]);
      for (const [topic, configs] of Object.entries(topics)) {
        await admin.createTopics([{ name: topic, partitions: 1, replicationFactor: 3, configs }]);
        for (const days of topic === "backfill" ? [30] : [30, 0, 0]) {
          await producer.send({
            topic,
            value: "v",
            timestamp: Math.floor(ports.clock.wallMs()) - days * DAY_MS,
          });
        }
      }
      await admin.createBackup();
    };
    const aging = { name: "aging", partitions: 1, configs: { "retention.ms": 40_000 } };
    const age = () =>
      settle(script, "it is written", producer.send({ topic: "aging", value: "v" }));
    await settle(script, "it is created", admin.createTopics([aging]));
    await age();
    await script.wait(25_000);
    await age();
    await settle(script, "the backup is made", fill());
    script.kill(1, 2, 3, 4);
    await script.wait(16_000);
    const target = await newCluster(
      script,
      {
        "log.retention.hours": "1",
        "log.message.timestamp.type": "LogAppendTime",
      },
      { retentionCheckMs: 1_000 },
    );
    const { plan } = await settle(script, "the restore ends", startRestore(target, "command", {}));
    const own = target.newestImage().configs.get(configResource("topic", "ledger")) ?? [];
    script.expectEqual("only the defaults that differ are set", Object.fromEntries(own), {
      "message.timestamp.type": "CreateTime",
      "retention.ms": "-1",
    });
    script.expectEqual("what expires", plan.expiring.map(describeOffsets), [
      "aging-0 offsets 0 to 0",
      "large-0 offsets 0 to 1",
    ]);
    const notes = plan.notes.join("\n");
    script.expect(
      "a warning says how to keep it",
      notes.includes("--config retention.bytes=-1"),
      notes,
    );
    await script.wait(10_000);
    const restored = new Admin(processOn(target, "reader").options);
    const place = { topic: "backfill", partition: 0, offset: "beginning" } as const;
    const [start] = await settle(script, "its start is listed", restored.listOffsets([place]));
    script.expectEqual("a backfill keeps its age", start?.offset, 0);
    end(target);
  },
);

/** Each call starts a cluster with the same id on empty disks. Returns its point. */
async function liveAndDie(script: Script, value: string): Promise<string> {
  const cluster = await newCluster(script);
  const { node, options } = processOn(cluster, `writer-${value}`);
  const live = async (): Promise<string> => {
    const admin = new Admin(options);
    await admin.createTopics([{ name: "events", partitions: 1, replicationFactor: 3 }]);
    await new Producer(options).send({ topic: "events", value });
    return (await admin.createBackup()).id;
  };
  const point = await settle(script, "the backup is made", live());
  node.crash();
  end(cluster);
  return point;
}

const afterWipe = scenario(
  "restore-after-wipe",
  "a cluster loses all disks, and backs up a topic of the same name; the restore names the point from before",
  SHAPE,
  async (script) => {
    const { cluster } = script;
    const point = await liveAndDie(script, "before");
    await liveAndDie(script, "after");
    await expectRefusal(script, cluster, {}, `wiped after point ${point}`);
    const newest = startRestore(cluster, "first", { topic: "events", as: "newest" });
    const { plan } = await settle(script, "the newest topic is restored", newest);
    script.expectEqual("the plan names the point", plan.lacks, [
      { kind: "replaced", name: "events", point },
    ]);
    await settle(
      script,
      "that point is restored",
      startRestore(cluster, "second", { topic: "events", point }),
    );
    script.expectEqual("the records", await readAll(script, cluster, "events"), [[0, "before"]]);
  },
);

const manyBackups = scenario(
  "restore-many-backups",
  "a restore from a slow store does not wait once for each past backup",
  SHAPE,
  async (script) => {
    const [backupsCount, delayMs] = [40, 200];
    for (let index = 0; index < backupsCount; index++) {
      await script.produce(`m${index}`);
      await backUp(script);
    }
    Object.assign(simBucket(script), { faults: { delayMs }, pageCount: 1_000 });
    const { clock } = processOn(script.cluster, "watch").ports;
    const startMs = clock.monotonicMs();
    await settle(
      script,
      "the restore ends",
      startRestore(script.cluster, "command", { topic: TOPIC, as: "copy" }),
    );
    const tripsCount = (clock.monotonicMs() - startMs) / delayMs;
    script.expect("it takes few round trips", tripsCount < 15, `${tripsCount}`);
    script.expectEqual(
      "all records",
      (await readAll(script, script.cluster, "copy")).length,
      backupsCount,
    );
  },
);

const wrongClock = scenario(
  "restore-with-wrong-clock",
  "the command runs on a machine whose clock is over a year behind, and the groups keep their offsets",
  SHAPE,
  async (script) => {
    await script.produce("m1");
    const source = new Admin(processOn(script.cluster, "operator").options);
    const offsets = [{ topic: TOPIC, partition: 0, offset: 1 }];
    await settle(script, "the offset is committed", source.alterGroupOffsets("idle", offsets));
    await backUp(script);
    script.kill(1, 2, 3, 4);
    const target = await newCluster(script, { "offsets.retention.check.interval.ms": "1000" });
    const restore = startRestore(target, "command", { clockErrorMs: -400 * DAY_MS });
    await settle(script, "the restore ends", restore);
    await script.wait(3_000);
    const admin = new Admin(processOn(target, "reader").options);
    const found = await settle(script, "the offsets are listed", admin.listGroupOffsets("idle"));
    script.expectEqual("the offset is there", found.length, 1);
    end(target);
  },
);

export const RESTORE_SURPRISE_SCENARIOS = [otherDefaults, afterWipe, manyBackups, wrongClock];
