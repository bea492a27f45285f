/** The production copier, from a second cluster into the script's cluster. */
import { Admin, Producer } from "../../../../src/client/index.ts";
import { topicByName } from "../../../../src/core/metadata/image.ts";
import type { MirrorStopCause, StoredMark } from "../../../../src/core/metadata/mirrors.ts";
import { WALL_EPOCH_MS } from "../../../../src/simulation/world/sim-timers.ts";
import { processOn } from "../../backups/restored-cluster.ts";
import { clientWriter } from "../../clients/client-writer.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import { linksBetween } from "../../faults/stage.ts";
import { type MirrorCommands, mirrorCommands } from "../../mirrors/commands.ts";
import { mirrorProcess, startSite } from "../../mirrors/sites.ts";
import { keyByName, logEnd } from "../../observers/run-context.ts";
import { type Script, scenario } from "../script/script.ts";
import { expectRead } from "../script/scripted-mirror.ts";
import { settle } from "../script/scripted-transactions.ts";

export const ONE_BROKER = { brokers: 1, voters: 1, replicas: [1], minIsr: 1 };
export const COPY = "copy";

export async function newSource(
  script: Script,
  configs: Record<string, string> = {},
  replicas = [1],
): Promise<Cluster> {
  const properties = new Map([["log.cleaner.backoff.ms", "100"]]);
  const source = await startSite(script.world, "source", {
    properties,
    brokersCount: Math.max(...replicas),
    votersCount: 1,
  });
  const admin = new Admin(processOn(source, "creator").options);
  await settle(
    script,
    "the topic is created",
    admin.createTopics([{ name: COPY, assignment: [replicas], configs }]),
  );
  return source;
}

/** Each record has a new producer, and so the cluster's next producer id. */
export async function send(
  script: Script,
  cluster: Cluster,
  key: string,
  value: string | null = key,
): Promise<void> {
  const { node, options } = processOn(cluster, `producer-${script.world.eventsCount}`);
  await settle(
    script,
    `${key} is acknowledged`,
    new Producer(options).send({ topic: COPY, key, value }),
  );
  node.crash();
}

function commands({ cluster, world }: Script, source: Cluster): MirrorCommands {
  return mirrorCommands(mirrorProcess(source, cluster, `command-${world.eventsCount}`));
}

export function markOf({ image }: Script): StoredMark | undefined {
  return topicByName(image, COPY)?.mirror;
}

async function copyOnce(script: Script, source: Cluster): Promise<void> {
  const { kill } = commands(script, source).run();
  await script.until("the mirror has caught up", () => Boolean(markOf(script)?.caughtUpMs));
  kill();
}

async function expectStop(script: Script, source: Cluster, cause: MirrorStopCause): Promise<void> {
  commands(script, source).run();
  await script.until(`the mirror stops as ${cause}`, () => markOf(script)?.stop?.cause === cause);
  const outcome = commands(script, source).promote().then(JSON.stringify, String);
  const said = await settle(script, "promote ends", outcome);
  script.expect("promote is refused", said.includes("nothing was promoted"), said);
}

const producerIds = scenario(
  "mirror-producer-ids",
  "both clusters have a producer with the same id; a write after the promotion is not taken for a retry",
  ONE_BROKER,
  async (script) => {
    const source = await newSource(script);
    const identity = script.clients.producer();
    const write = async (cluster: Cluster, value: string): Promise<void> => {
      const { bytes: batch } = script.clients.prepare(value, { producer: { ...identity } });
      const one = {
        topic: COPY,
        partition: 0,
        batch,
        acks: -1,
        timeoutMs: 2_000,
        writer: clientWriter(),
      } as const;
      await script.wait(500);
      const { api } = cluster.broker(1).running!;
      const { error } = await settle(script, `${value} is answered`, api.produce(one));
      script.expectEqual(`${value} is written`, error?.code, undefined);
    };
    await write(source, "old");
    await copyOnce(script, source);
    await settle(script, "promote ends", commands(script, source).promote());
    await write(script.cluster, "new");
    await expectRead(script, COPY, "0old 1new");
  },
);

const longPause = scenario(
  "mirror-long-pause",
  "the source removes a tombstone while no copier runs; the mirror stops instead of keeping the key",
  ONE_BROKER,
  async (script) => {
    const source = await newSource(script, {
      "cleanup.policy": "compact",
      "segment.ms": "300",
      "min.cleanable.dirty.ratio": "0",
      "delete.retention.ms": "2000",
    });
    await send(script, source, "deleted");
    await copyOnce(script, source);
    await send(script, source, "deleted", null);
    for (const key of "abcde") {
      await script.wait(1_000);
      await send(script, source, key);
    }
    const log = source.logs.log(source.nodeOf(1), keyByName(source.newestImage(), COPY, 0)!);
    script.expectEqual("the tombstone is gone", log?.at(1)?.compacted?.recordsCount, 0);
    await expectStop(script, source, "compacted");
  },
);

const truncation = scenario(
  "mirror-source-truncated",
  "the source loses a copied record and grows past it; the mirror stops and keeps its records",
  ONE_BROKER,
  async (script) => {
    const source = await newSource(
      script,
      { "min.insync.replicas": "1", "unclean.leader.election.enable": "true" },
      [2, 3],
    );
    const state = () => topicByName(source.newestImage(), COPY)!.partitions[0]!;
    await send(script, source, "kept");
    source.kill(source.broker(3), "crash");
    await send(script, source, "lost");
    await copyOnce(script, source);
    source.kill(source.broker(2), "crash");
    source.start(source.broker(3));
    await script.until("the shorter log leads", () => state().leader === 3, 60_000);
    for (const key of ["other", "later"]) await send(script, source, key);
    await expectStop(script, source, "truncated");
    await expectRead(script, COPY, "0kept 1lost");
  },
);

const deletion = scenario(
  "mirror-source-deleted",
  "the source deletes a record before it is copied; the mirror stops and keeps its records",
  ONE_BROKER,
  async (script) => {
    const source = await newSource(script);
    await send(script, source, "kept");
    await copyOnce(script, source);
    await send(script, source, "missed");
    const admin = new Admin(processOn(source, "deleter").options);
    await settle(
      script,
      "the records are deleted",
      admin.deleteRecords([{ topic: COPY, partition: 0, beforeOffset: 2 }]),
    );
    await expectStop(script, source, "records-deleted");
    await expectRead(script, COPY, "0kept");
  },
);

const deposedLeader = scenario(
  "mirror-deposed-source-leader",
  "the copier reaches only a deposed leader of the source; the mirror does not count as caught up",
  ONE_BROKER,
  async (script) => {
    const source = await newSource(script, {}, [3, 2, 1]);
    const producer = new Producer(processOn(source, "producer").options);
    await settle(script, "a record is written", producer.send({ topic: COPY, value: "old" }));
    mirrorCommands(mirrorProcess(source, script.cluster, "copier")).run();
    await script.until("the mirror has caught up", () => Boolean(markOf(script)?.caughtUpMs));
    const cut = (name: string, ...right: string[]): (() => void) =>
      source.network.cut(linksBetween({ left: [name], right }), "reset");
    cut(source.nodeOf(3), source.nodeOf(1), source.nodeOf(2), "producer");
    const [joinFollower, joinLeader] = [
      cut("copier", source.nodeOf(1)),
      cut("copier", source.nodeOf(2)),
    ];
    await settle(script, "a new leader writes", producer.send({ topic: COPY, value: "new" }));
    const writtenMs = WALL_EPOCH_MS + script.world.nowMs;
    const isCalledComplete = (): boolean => markOf(script)!.caughtUpMs! > writtenMs;
    await script.until("the problem is reported", () =>
      /2 of the source's 3/.test(`${markOf(script)?.problem}`),
    );
    script.expect("the time stands still", !isCalledComplete());
    joinFollower();
    await script.until(
      "the copier tries the new leader",
      () => /^partition 0/.test(`${markOf(script)?.problem}`),
      30_000,
    );
    script.expect("the old leader's answers do not count", !isCalledComplete());
    joinLeader();
    await script.until("the mirror catches up", isCalledComplete);
    const end = logEnd(script.cluster, script.cluster.nodeOf(1), keyByName(script.image, COPY, 0)!);
    script.expectEqual("it has the record by then", end, 2);
  },
);

const lowHighWatermark = scenario(
  "mirror-new-source-leader",
  "the source's new leader cannot show an acknowledged record yet; the mirror does not count as caught up",
  ONE_BROKER,
  async (script) => {
    const source = await newSource(script, { "min.insync.replicas": "2" }, [2, 3]);
    await send(script, source, "old");
    await copyOnce(script, source);
    // The follower gets the next record, but not the high watermark that covers it.
    source.watch([
      {
        onWritten: ({ node }) =>
          node === source.nodeOf(3) && source.network.setLink(source.nodeOf(2), node, "hold"),
      },
    ]);
    await send(script, source, "new");
    const writtenMs = WALL_EPOCH_MS + script.world.nowMs;
    source.kill(source.broker(2), "power loss");
    await script.until("the follower leads", () => !source.leads(source.broker(2)));
    commands(script, source).run();
    await script.wait(6_000);
    await expectRead(script, COPY, "0old");
    const isCalledComplete = (): boolean => markOf(script)!.caughtUpMs! > writtenMs;
    script.expect("the time stands still", !isCalledComplete());
    source.network.healAll();
    source.start(source.broker(2));
    await script.until("the mirror catches up", isCalledComplete);
    await expectRead(script, COPY, "0old 1new");
  },
);

const testCommit = scenario(
  "mirror-test-commit",
  "a group commits once on the mirror, and rests further ahead on the source; it is listed as not copied",
  { ...ONE_BROKER, properties: { "offsets.topic.replication.factor": "1" } },
  async (script) => {
    const source = await newSource(script);
    for (const key of "ab") await send(script, source, key);
    await copyOnce(script, source);
    for (const [cluster, offset] of [
      [script.cluster, 1],
      [source, 2],
    ] as const) {
      const admin = new Admin(processOn(cluster, `committer-${offset}`).options);
      const committed = admin.alterGroupOffsets("g", [{ topic: COPY, partition: 0, offset }]);
      await settle(script, "the group commits", committed);
    }
    commands(script, source).run();
    await script.until(
      "the group is listed",
      () => script.image.uncopied?.some(({ name }) => name === "g") === true,
      30_000,
    );
  },
);

export const MIRROR_COPIER_SCENARIOS = [
  producerIds,
  longPause,
  truncation,
  deletion,
  deposedLeader,
  lowHighWatermark,
  testCommit,
];
