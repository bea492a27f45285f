/** Schedules, schemas and `verify` on two simulated clusters, through the copier. */

import { expect, test, vi } from "vitest";
import { Registry } from "../../../src/api/services/registry/registry.ts";
import { targetSide } from "../../../src/cli/mirror/verify-target.ts";
import { Admin, Producer } from "../../../src/client/index.ts";
import { text } from "../../../src/core/base/bytes.ts";
import { compareText } from "../../../src/core/base/text.ts";
import { versionRecord } from "../../../src/core/registry/records.ts";
import { DEFAULT_COPY_OPTIONS } from "../../../src/mirror/core/options.ts";
import { demote, failover } from "../../../src/mirror/failover.ts";
import { promote } from "../../../src/mirror/promote.ts";
import { planMirror, runMirror } from "../../../src/mirror/run.ts";
import { SideCursor } from "../../../src/mirror/verify/side.ts";
import { sourceSide } from "../../../src/mirror/verify/source-side.ts";
import { verifyTopic } from "../../../src/mirror/verify/verify.ts";
import { runJob } from "../../../src/schema/run-job.ts";
import { SchemaWorker } from "../../../src/schema/worker.ts";
import { Broker } from "../../../src/server/broker/broker.ts";
import { anonymousCaller } from "../../../src/server/operations/caller.ts";
import { World } from "../../../src/simulation/world/world.ts";
import { processOn } from "../../../tools/sim/backups/restored-cluster.ts";
import type { Cluster } from "../../../tools/sim/cluster/cluster.ts";
import { mirrorProcess, startSite } from "../../../tools/sim/mirrors/sites.ts";

const HOUR_MS = 3_600_000;
const ALL = {
  ...DEFAULT_COPY_OPTIONS,
  names: ["_schemas", "__scheduled"],
  matches: (name: string) => name !== "local",
  companions: [],
};
const ignore = (): void => {};

function siteOf(name: string, own: Cluster, other: Cluster, broker: Broker) {
  const { client, context } = mirrorProcess(other, own, `operator-${name}`);
  const { options, ports } = processOn(own, `app-${name}`);
  const worker = new SchemaWorker(
    ports.timers,
    {},
    { run: async (job) => runJob(job), close() {} },
  );
  const registry = new Registry({
    broker,
    ports,
    worker,
    log: broker.schemaLog,
    interBrokerListenerName: "INTERNAL",
  });
  const schemas = registry.open({ caller: anonymousCaller("HTTP", "::1"), operation: "read" });
  let copiersCount = 0;
  return {
    broker,
    context,
    options,
    schemas,
    admin: new Admin(options),
    producer: new Producer(options),
    sleep: (ms: number) => ports.timers.sleep(ms),
    register: (type: string, subject = type) =>
      schemas.change({
        kind: "register",
        submission: { subject, schema: `"${type}"`, type: "AVRO", references: [] },
      }),
    promote: () =>
      promote(context, { ...ALL, quietMs: 0, timeoutMs: 10_000, force: false, onDraining: ignore }),
    /** Runs a copier for this long, and kills it. */
    async copy(forMs = 2_000) {
      const copier = mirrorProcess(other, own, `copier-${name}-${copiersCount++}`);
      void runMirror(copier.context, {
        ...ALL,
        signal: new AbortController().signal,
        onWarning: ignore,
        onProgress: ignore,
      });
      await ports.timers.sleep(forMs);
      copier.node.crash();
    },
    async verify() {
      const { mirrors } = await context.target.ask("describe-mirrors", {});
      // The simulated gRPC transport has no client id, without which `__scheduled` cannot be read.
      return await Promise.all(
        mirrors
          .filter(({ name }) => name !== "__scheduled")
          .map((mark) =>
            verifyTopic(context, mark, targetSide(client, mark), { onProgress: ignore }),
          ),
      );
    },
    async values(topic: string) {
      const side = targetSide(client, {
        name: topic,
        topicId: broker.image().topicIds.get(topic) as string,
      });
      const [{ stable }] = await side.bounds([0]);
      const values: string[] = [];
      for (
        const cursor = new SideCursor(ports.codecs, side, 0, [0, stable]);
        await cursor.load();
        cursor.advance()
      )
        values.push(text(cursor.record?.value as Uint8Array));
      return values;
    },
  };
}

type Site = ReturnType<typeof siteOf>;

function onTwoSites(name: string, run: (a: Site, b: Site) => Promise<void>): void {
  test(name, async () => {
    const world = new World(1);
    // The registry needs the broker itself, which the simulator wraps.
    const start = vi.spyOn(Broker, "start");
    const [a, b] = [await startSite(world, "a"), await startSite(world, "b")];
    const brokers = await Promise.all(start.mock.results.map(({ value }) => value));
    start.mockRestore();
    const sites = [siteOf("a", a, b, brokers[0]), siteOf("b", b, a, brokers[1])] as const;
    await world.settle(
      sites[0].admin.createTopics(
        ["jobs", "local"].map((topic) => ({ name: topic, partitions: 1 })),
      ),
    );
    await world.settle(run(...sites), HOUR_MS);
  }, 60_000);
}

const delayed = (length: number, stepMs: number) =>
  Array.from({ length }, (_, at) => ({ topic: "jobs", value: `${at}`, delayMs: 1 + at * stepMs }));
const ONCE = { topic: "jobs", value: "once", deduplication: { id: "once", ttlMs: HOUR_MS } };

onTwoSites(
  "four planned switches lose and repeat no scheduled record, id or schema",
  async (a, b) => {
    const records = delayed(200, 100);
    await Promise.all([ONCE, ...records].map((record) => a.producer.send(record)));
    await a.producer.send({ topic: "jobs", value: "cron", scheduleId: "cron", cron: "* * * * *" });
    await a.producer.send({ topic: "local", value: "stays", delayMs: 30_000 });
    await a.register("null");
    let [from, to] = [a, b];
    for (const [round, type] of ["int", "long", "float", "string"].entries()) {
      await to.copy();
      await expect(to.producer.send(records[0])).rejects.toThrow("read-only mirror");
      await expect(to.admin.cancelSchedule({ topic: "jobs", scheduleId: "cron" })).rejects.toThrow(
        "read-only mirror",
      );
      await expect(to.register(type)).rejects.toThrow("the registry is read-only");
      await expect(to.schemas.change({ kind: "adopt" })).rejects.toThrow(
        "the registry is read-only",
      );
      expect(await to.schemas.byId(round + 1)).toMatchObject({ version: 1 });
      expect(await to.admin.listSchedules({ topic: "local" })).toMatchObject({
        schedules: [{ stopped: { reason: "standby" } }],
        stopped: [],
      });
      await demote(from.context, ALL);
      await to.promote();
      expect(await to.producer.send(ONCE)).toMatchObject({ duplicate: true });
      expect(await to.register(type)).toMatchObject({ id: round + 2 });
      expect(await to.verify()).toMatchObject(Array(2).fill({ result: "equal", error: null }));
      [from, to] = [to, from];
    }
    const runsCount = (await a.values("jobs")).filter((value) => value === "cron").length;
    await a.sleep(60_000);
    const expected = [ONCE, ...records]
      .map(({ value }) => value)
      .concat(Array(runsCount + 1).fill("cron"));
    expect((await a.values("jobs")).sort(compareText)).toEqual(expected.sort(compareText));
    expect(await a.values("local")).toEqual(["stays"]);
  },
);

onTwoSites(
  "after a failover, records wait for a target that is still a mirror or was left out",
  async (a, b) => {
    const records = delayed(100, 50);
    await Promise.all(records.map((record) => a.producer.send(record)));
    await a.producer.send({ topic: "local", value: "waits", delayMs: 4_000 });
    await b.copy();
    const copied = await b.values("jobs");
    await failover(b.context, { names: ["__scheduled"], matches: () => false }, 10_000);
    await b.sleep(5_000);
    await expect(b.producer.send(records[0])).rejects.toThrow("topic jobs is a read-only mirror");
    const { stopped } = await b.admin.listSchedules();
    expect(
      stopped
        .map(({ message }) => message)
        .sort()
        .join(),
    ).toMatch(/local-0 was not mirrored.*jobs is a read-only/);
    expect(await b.values("jobs")).toEqual(copied);
    await failover(b.context, ALL, 10_000);
    // A switch that is called off removes the marks.
    await demote(b.context, ALL);
    await failover(b.context, ALL, 10_000);
    await b.sleep(1_000);
    await b.admin.createTopics([{ name: "local", partitions: 1 }]);
    await b.sleep(2_000);
    const values = await b.values("jobs");
    expect(new Set(values).size).toBe(100);
    expect(values.length).toBeLessThan(115);
    expect(await b.values("local")).toEqual(["waits"]);
  },
);

onTwoSites("a target that is deleted and copied again keeps its records and ids", async (a, b) => {
  await a.producer.send(ONCE);
  await a.producer.send({ topic: "jobs", value: "late", delayMs: 15_000 });
  for (const [from, to] of [
    [a, b],
    [b, a],
  ]) {
    if (to === a) await a.admin.deleteTopics(["jobs"]);
    await to.copy();
    await demote(from.context, ALL);
    await to.promote();
  }
  await a.sleep(15_000);
  expect(await a.producer.send(ONCE)).toMatchObject({ duplicate: true });
  expect(await a.values("jobs")).toEqual(["once", "late"]);
});

onTwoSites(
  "the standby's own schedules and schemas are replaced only if they are empty",
  async (a, b) => {
    await a.producer.send({ topic: "jobs", value: "late", delayMs: HOUR_MS });
    await Promise.all([
      a.register("int"),
      b.register("long"),
      b.broker.topics(["__scheduled"], true),
    ]);
    expect((await planMirror(b.context, ALL, [])).faults).toEqual([
      expect.stringContaining("_schemas: this cluster has used its own"),
    ]);
    expect(await b.context.target.ask("describe-mirrors", {})).toMatchObject({ mirrors: [] });
    await b.copy(8_000);
    expect((await b.admin.listSchedules()).schedules).toHaveLength(1);
    expect(await b.register("float")).toMatchObject({ id: 2 });
  },
);

onTwoSites(
  "another registry's topic is served, and is taken over only on request",
  async (a, b) => {
    await a.admin.createTopics([{ name: "_schemas", partitions: 1 }]);
    const [key, value] = versionRecord({
      subject: "s",
      version: 1,
      id: 41,
      type: "AVRO",
      schema: '"int"',
      references: [],
      deleted: false,
    });
    await a.producer.send({ topic: "_schemas", key, value });
    await b.copy();
    expect(await b.schemas.byId(41)).toMatchObject({ subject: "s" });
    await b.promote();
    await expect(b.register("long")).rejects.toThrow("/registry/adopt");
    await b.producer.send({ topic: "_schemas", key, value });
    await b.schemas.change({ kind: "adopt" });
    expect(await b.register("long")).toMatchObject({ id: 42 });
  },
);

onTwoSites(
  "verify compares aborted records, names what it leaves out, and finds a torn transaction",
  async (a, b) => {
    const producer = new Producer({ ...a.options, transactionalId: "t" });
    const record = { topic: "jobs", value: "v" };
    const aborted = producer.transaction(async (tx) => {
      await tx.send(record);
      throw new Error("abort");
    });
    await expect(aborted).rejects.toThrow("abort");
    await producer.transaction((tx) => tx.send(record));
    await producer.transaction(async (tx) => {
      await tx.send(record);
      await b.copy();
    });
    await a.sleep(100);
    const notCompared = [
      "offsets 4 to 4 (behind an open transaction)",
      "offsets 5 to 5 (not copied yet)",
    ];
    expect(await b.verify()).toMatchObject([
      { result: "equal", partitions: [{ equalRecords: 2, notCompared }] },
    ]);
    await failover(b.context, ALL, 10_000);
    const difference = { offset: 4, reason: expect.stringContaining("aborted in the mirror") };
    expect(await b.verify()).toMatchObject([{ result: "different", partitions: [{ difference }] }]);
    await a.admin.deleteTopics(["jobs"]);
    expect(await b.verify()).toMatchObject([{ result: "failed" }]);
  },
);

onTwoSites(
  "verify accepts a source that was compacted, but not a key that only it has deleted",
  async (a, b) => {
    const configs = {
      "cleanup.policy": "compact",
      "segment.ms": "1000",
      "min.cleanable.dirty.ratio": "0",
      "delete.retention.ms": "10000",
    };
    await a.admin.createTopics([{ name: "keys", partitions: 1, configs }]);
    const send = (key: string, value: string | null) =>
      a.producer.send({ topic: "keys", key, value });
    const verdictAfterCleaning = async () => {
      for (let round = 0; round < 4; round++) await a.sleep(16_000).then(() => send("other", "x"));
      return (await b.verify()).find(({ topic }) => topic === "keys")?.partitions[0];
    };
    await Promise.all([send("replaced", "1"), send("deleted", "1")]);
    await b.copy();
    await send("replaced", "2");
    expect(await verdictAfterCleaning()).toMatchObject({
      toOffset: 2,
      equalRecords: 1,
      difference: null,
    });
    await send("deleted", null);
    expect(await verdictAfterCleaning()).toMatchObject({ difference: { offset: 1 } });
  },
);

onTwoSites(
  "the ids of schemas that a failover lost stay unused, also after the way back",
  async (a, b) => {
    await a.register("int");
    await a.producer.send({ topic: "jobs", value: "late", delayMs: 30_000 });
    await b.copy();
    await a.register("long");
    await a.register("long", ":.new:lost");
    await a.producer.send({ topic: "jobs", value: "lost", delayMs: 30_000 });
    await failover(b.context, ALL, 10_000);
    await demote(a.context, ALL);
    expect((await planMirror(a.context, ALL, [])).faults).toEqual([
      expect.stringMatching(/never got offsets.*ottla schedule list/),
      expect.stringMatching(/never got offsets.*ottla consume/),
    ]);
    await a.admin.deleteTopics(ALL.names, { internal: true });
    await a.copy();
    await demote(b.context, ALL);
    await a.promote();
    expect(await a.register("float")).toMatchObject({ id: 10_002 });
    expect(await a.register("float", ":.new:other")).toMatchObject({ id: 10_002 });
    await b.copy();
    await failover(b.context, ALL, 10_000);
    expect(await b.register("double")).toMatchObject({ id: 20_003 });
    // A switch that is called off starts new leaderships, and skips no more ids.
    await demote(b.context, { ...ALL, matches: () => false });
    await failover(b.context, ALL, 10_000);
    expect(await b.register("bytes")).toMatchObject({ id: 20_004 });
    await b.sleep(30_000);
    expect(await b.values("jobs")).toEqual(["late"]);
  },
);

for (const ownCount of [0, 1]) {
  onTwoSites(
    `a failover skips ids in an unmirrored registry with ${ownCount} schemas`,
    async (_, b) => {
      if (ownCount > 0) await b.register("int");
      await b.copy();
      await failover(b.context, ALL, 10_000);
      expect(await b.register("long")).toMatchObject({ id: 10_001 + ownCount });
    },
  );
}

onTwoSites(
  "schemas and schedules are demoted with the last topic, and a failover can be repeated",
  async (a, b) => {
    await a.register("int");
    await a.producer.send(ONCE);
    await b.copy();
    const only = (topic: string) => ({ names: [], matches: (name: string) => name === topic });
    expect((await demote(a.context, only("jobs"))).remaining).toHaveLength(2);
    expect((await demote(a.context, only("local"))).topics).toHaveLength(3);
    await expect(a.register("long")).rejects.toThrow("read-only");
    const first = await failover(b.context, only("jobs"), 10_000);
    expect(first.switchedCount).toBe(3);
    expect(await failover(b.context, only("jobs"), 10_000)).toEqual({
      ...first,
      switchedCount: 0,
      switched: [],
    });
  },
);

onTwoSites("verify does not take growth for an open transaction", async (a, b) => {
  const { listOffsets } = b.context.source;
  b.context.source.listOffsets = async (partitions, which) => {
    await a.producer.send({ topic: "jobs", value: "v" });
    return await listOffsets(partitions, which);
  };
  const { topics } = await b.context.source.describe(["jobs"]);
  expect(await sourceSide(b.context, topics[0], false).bounds([0])).toEqual([
    { start: 0, stable: 2, end: 2 },
  ]);
});

onTwoSites(
  "a failover loses no delivery into a topic that the copier has yet to find",
  async (a, b) => {
    await a.producer.send({ topic: "jobs", value: "late", delayMs: HOUR_MS });
    const copying = b.copy(4_900);
    await a.sleep(1_000);
    await a.admin.createTopics([{ name: "new", partitions: 1 }]);
    await a.producer.send({
      topic: "new",
      value: "v",
      delayMs: 500,
      deduplication: ONCE.deduplication,
    });
    await copying;
    await failover(b.context, ALL, 10_000);
    await b.admin.createTopics([{ name: "new", partitions: 1 }]);
    await b.producer.send({ ...ONCE, topic: "new", value: "v" });
    await b.sleep(3_000);
    expect(await b.values("new")).toEqual(["v"]);
  },
);
