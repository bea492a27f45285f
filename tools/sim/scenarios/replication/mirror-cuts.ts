/** A copier that follows cuts, a failover to one, and the old primary's rewind. */
import { Admin, Producer } from "../../../../src/client/index.ts";
import { topicByName } from "../../../../src/core/metadata/image.ts";
import { processOn } from "../../backups/restored-cluster.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import { mirrorCommands } from "../../mirrors/commands.ts";
import { mirrorProcess } from "../../mirrors/sites.ts";
import { type Script, scenario } from "../script/script.ts";
import { expectRead } from "../script/scripted-mirror.ts";
import { readAll } from "../script/scripted-restores.ts";
import { settle } from "../script/scripted-transactions.ts";
import { COPY, markOf, newSource, ONE_BROKER, send } from "./mirror-copier.ts";

const EAGER = {
  "cleanup.policy": "compact",
  "segment.ms": "300",
  "min.cleanable.dirty.ratio": "0",
};
const STANDBY = {
  ...ONE_BROKER,
  kafkaListener: true,
  properties: { "log.cleaner.backoff.ms": "100" },
};

function commands({ world }: Script, from: Cluster, to: Cluster) {
  const process = mirrorProcess(from, to, `command-${world.eventsCount}`);
  return mirrorCommands(process, /^copy$/, { isConsistent: true });
}

/** The copier goes on with the records. Its later cuts wait for `gates.cut`, and its fetches for `gates.fetch`. */
async function copyToCut(script: Script, source: Cluster, offset: number) {
  const link = commands(script, source, script.cluster);
  const { source: remote, ports } = link.context;
  const gates = { cut: true, fetch: true, cutsCount: 0 };
  const { ask, fetch } = remote;
  remote.ask = async (...call) => {
    if (call[1] === "DescribeCluster" && "cutAttempt" in call[2](0)) {
      while (!gates.cut) await ports.timers.sleep(50);
      gates.cutsCount++;
    }
    return await ask(...call);
  };
  remote.fetch = async (...call) => {
    while (!gates.fetch) await ports.timers.sleep(50);
    return await fetch(...call);
  };
  link.run();
  await script.until(
    "the cut is stored",
    () => markOf(script)?.cut?.endOffsets[0] === offset,
    30_000,
  );
  gates.cut = false;
  return gates;
}

async function failOver(script: Script, source: Cluster): Promise<string[]> {
  await script.wait(1_000);
  const operator = commands(script, source, script.cluster);
  await settle(script, "the failover ends", operator.failover("cut"));
  return operator.saved;
}

async function overwrite(script: Script, source: Cluster): Promise<void> {
  for (const value of "xyz") {
    await send(script, source, "key", value);
    await script.wait(1_000);
  }
}

const absentReplica = scenario(
  "cut-absent-replica",
  "a replica is down during a failover; it rewinds when it returns, and no replica rewinds twice",
  {},
  async (script) => {
    const source = await newSource(script);
    await send(script, source, "kept");
    await copyToCut(script, source, 1);
    await send(script, source, "removed");
    await expectRead(script, COPY, "0kept 1removed");
    const state = () => topicByName(script.image, COPY)!.partitions[0]!;
    const absent = state().leader;
    script.kill(absent);
    await script.until("another replica leads", () => !state().isr.includes(absent));
    script.expectEqual("the tail is saved", await failOver(script, source), [
      "copy-0 committed removed",
    ]);
    await send(script, script.cluster, "new");
    script.start(absent);
    await script.until("it is in sync", () => state().isr.includes(absent));
    const admin = new Admin(processOn(script.cluster, "elector").options);
    await settle(script, "the election ends", admin.electLeaders({ type: "preferred" }));
    await script.until("it leads", () => state().leader === absent);
    await expectRead(script, COPY, "0kept 1new");
  },
);

const heldCompaction = scenario(
  "cut-holds-compaction",
  "a key is overwritten past the cut; the standby keeps its old value, and the compacted primary needs a new copy",
  STANDBY,
  async (script) => {
    const source = await newSource(script, EAGER);
    await send(script, source, "key", "old");
    await copyToCut(script, source, 1);
    await overwrite(script, source);
    // A new mirror holds all its records for two minutes.
    await script.wait(140_000);
    await failOver(script, source);
    await expectRead(script, COPY, "0old");
    const back = commands(script, script.cluster, source);
    const [topic] = await settle(script, "the rewind ends", back.demote().then(back.rewind));
    script.expectEqual("the old primary is not rewound", topic?.result, "needs-copy");
  },
);

const compactedSource = scenario(
  "cut-compacted-on-source",
  "the source compacts a cut's record before it is copied; the standby keeps the earlier cut",
  ONE_BROKER,
  async (script) => {
    const source = await newSource(script, EAGER);
    await send(script, source, "first");
    const gates = await copyToCut(script, source, 1);
    gates.fetch = false;
    await script.wait(1_000);
    await send(script, source, "key", "in the cut");
    const { cutsCount } = gates;
    gates.cut = true;
    await script.until("a cut is taken", () => gates.cutsCount > cutsCount);
    gates.cut = false;
    await script.wait(500);
    await overwrite(script, source);
    gates.fetch = true;
    await script.wait(2_000);
    script.expectEqual("the cut is not stored", markOf(script)?.cut?.endOffsets, [1]);
    gates.cut = true;
    await script.until("the next one is", () => markOf(script)?.cut?.endOffsets[0] === 5);
  },
);

const reopenedTransaction = scenario(
  "cut-reopened-transaction",
  "a rewind removes the marker of the old primary's own transaction; the copied abort ends it",
  STANDBY,
  async (script) => {
    const source = await newSource(script);
    const producer = new Producer({
      ...processOn(source, "payer").options,
      transactionalId: "payer",
    });
    let commit = (): void => undefined;
    const committed = producer.transaction(async (transaction) => {
      await transaction.send({ topic: COPY, value: "open" });
      await new Promise<void>((resolve) => {
        commit = resolve;
      });
    });
    await copyToCut(script, source, 1);
    commit();
    await settle(script, "the transaction commits", committed);
    script.expectEqual("its record is saved", await failOver(script, source), [
      "copy-0 committed open",
    ]);
    await send(script, script.cluster, "new");
    const back = commands(script, script.cluster, source);
    await settle(script, "the rewind ends", back.demote().then(back.rewind));
    back.run();
    await script.wait(3_000);
    script.expectEqual("the old primary reads on", await readAll(script, source, COPY), [
      [2, "new"],
    ]);
  },
);

export const MIRROR_CUT_SCENARIOS = [
  absentReplica,
  heldCompaction,
  compactedSource,
  reopenedTransaction,
];
