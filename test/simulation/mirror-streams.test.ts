/** A streams application that moves between two simulated clusters, with its state directory. */
import { expect, test, vi } from "vitest";
import { imageToRecords, recordsToImage } from "../../src/core/metadata/delta.ts";
import { decodeRecords, encodeRecords } from "../../src/core/metadata/record-codec.ts";
import { simEnvironment } from "../../src/simulation/transport/sim-environment.ts";
import { createIncarnation } from "../../src/simulation/world/sim-ports.ts";
import { codecs, globalTable, recoverOffsets, Streams, Topology } from "../../src/streams/index.ts";
import { processOn } from "../../tools/sim/backups/restored-cluster.ts";
import { numbers, SUM } from "../../tools/sim/scenarios/streams/stage.ts";
import { failFetches, mirror, onTwoSites, type Site } from "../support/mirror-pair.ts";

/** Each record has its own key after the `keyBy`, so a sum says how often it was counted. */
async function application(a: Site, b: Site, ...others: string[]) {
  await a.admin.createTopics(["in", ...others].map((name) => ({ name, partitions: 2 })));
  const { node } = processOn(a.cluster, "app");
  b.cluster.network.attach(node);
  let sentCount = 0;
  let app: Streams;
  let failure: unknown;
  return {
    start({ cluster, options }: Site, stateDir = "/state"): Streams {
      if (node.incarnation) node.crash();
      failure = undefined;
      const topology = new Topology();
      topology
        .stream(numbers("in"))
        .keyBy("ids", (_, { key }) => `id ${key}`, {
          key: codecs.string,
          value: codecs.json<number>(),
        })
        .aggregate("sums", SUM);
      for (const name of others) topology.stream(numbers(name)).aggregate(name, SUM);
      const environment = simEnvironment(createIncarnation(node, cluster.network).ports);
      app = new Streams(topology, {
        ...options,
        environment,
        applicationId: "app",
        stateDir,
      });
      app.run().catch((error) => {
        failure = error;
      });
      return app;
    },
    send: ({ producer }: Site, partition = sentCount % 2) =>
      producer.send({ topic: "in", partition, key: `${sentCount++}`, value: "1" }),
    hasFailed: () => failure !== undefined,
    async counts(): Promise<number[]> {
      if (failure) throw failure;
      const sums = app.query<string, number>("sums" as never);
      return await Promise.all(
        Array.from({ length: sentCount }, async (_, at) => (await sums.get(`id ${at}`)) ?? 0),
      );
    },
  };
}

test("an instance that returns to a rewound primary does not trust its old state", () =>
  onTwoSites(async ({ a, b, until }) => {
    const { counts, send, start } = await application(a, b);
    const isCounted = (expected: string) => async () => (await counts()).join("") === expected;
    const first = start(a);
    await send(a);
    await until(isCounted("1"));
    const copier = mirror(a, b, undefined, { isConsistent: true }).run();
    await until(() => [...b.cluster.newestImage().topics.values()][0]?.mirror?.cut?.atMs);
    copier.kill();
    await send(a);
    await until(isCounted("11"));
    await first.close();
    await mirror(a, b).failover();

    const second = start(b, "/other");
    for (let left = 8; left > 0; left--) await send(b);
    await until(isCounted("1011111111"));
    await second.close();
    await mirror(b, a).demote();
    await mirror(b, a).rewind();
    await mirror(a, b).demote();
    await mirror(b, a).promote();
    // A switch that is called off removes the topics' marks.
    await mirror(b, a).demote();
    await mirror(b, a).failover();
    const image = a.cluster.newestImage();
    expect(
      recordsToImage(decodeRecords(encodeRecords([...imageToRecords(image)])), 0, 0).topics,
    ).toEqual(image.topics);
    start(a);
    expect((await counts()).join("")).toBe("1011111111");
  }));

test("a rewind stops a running application, and a global table drops the removed rows", () =>
  onTwoSites(async ({ a, b, until }) => {
    vi.spyOn(process, "emitWarning").mockReturnValue();
    const { counts, hasFailed, send, start } = await application(a, b);
    await a.admin.createTopics([{ name: "rows", configs: { "cleanup.policy": "compact" } }]);
    const { ports } = processOn(a.cluster, "table");
    const rows = globalTable(numbers("rows"), { ...a.options, environment: simEnvironment(ports) });
    start(a);
    await send(a);
    await until(async () => (await counts())[0] === 1);
    const copier = mirror(a, b, undefined, { isConsistent: true }).run();
    await until(() => [...b.cluster.newestImage().topics.values()][0]?.mirror?.cut?.atMs);
    copier.kill();
    await a.producer.send({ topic: "rows", key: "removed", value: "1" });
    await until(() => rows.get("removed"));
    await mirror(a, b).failover();
    await b.producer.send({ topic: "rows", key: "new", value: "2" });

    const back = mirror(b, a);
    await back.demote();
    await back.rewind();
    back.run();
    await until(() => rows.get("new"));
    expect(await rows.get("removed")).toBeUndefined();
    await until(hasFailed);
    await expect(counts()).rejects.toThrow(
      "was rewound after a failover while the application ran",
    );
  }));

test("results stay exact through a promotion and the way back", () =>
  onTwoSites(async ({ a, b, sleep, until }) => {
    const { counts, send, start } = await application(a, b);
    for (const [from, to] of [
      [a, b],
      [b, a],
    ] as const) {
      const app = start(from);
      const copier = mirror(from, to).run();
      for (let left = 10; left > 0; left--) await send(from).then(() => sleep(1_200));
      await app.close();
      await send(from);
      await mirror(to, from).demote();
      await mirror(from, to).promote();
      copier.kill();
    }
    start(a);
    await until(async () => !(await counts()).includes(0));
    expect(await counts()).toEqual(Array(22).fill(1));
  }));

test.each(["app-sums-changelog", "app-ids-repartition", "app-streams.ledger"])(
  "a failover loses no input if the mirror lacks the end of %s",
  (torn) =>
    onTwoSites(async ({ a, b, sleep, until }) => {
      const warn = vi.spyOn(process, "emitWarning").mockReturnValue().mockClear();
      const { counts, send, start } = await application(a, b);
      start(a);
      await send(a, 0);
      await until(async () => !(await counts()).includes(0));
      const link = mirror(a, b);
      const copier = link.run();
      for (let left = 8; left > 0; left--) await send(a, 0).then(() => sleep(1_000));
      void failFetches(link, torn);
      // Partition 1 has its first commit in this time, and the application purges its repartition topic.
      for (let left = 10; left > 0; left--) await send(a).then(() => sleep(4_000));
      copier.kill();
      await mirror(a, b).failover();
      start(b);
      await send(b);
      await until(async () => !(await counts()).includes(0));
      expect((await counts())[0]).toBe(1);
      expect(warn.mock.calls.join()).toContain("may count twice");
    }),
);

test.each(["failover", "promote"] as const)(
  "an input without offsets after %s does not count twice, and its recovery skips no other input",
  (command) =>
    onTwoSites(async ({ a, b, sleep, until }) => {
      const warn = vi.spyOn(process, "emitWarning").mockReturnValue().mockClear();
      const { counts, send, start } = await application(a, b, "rare");
      const isCounted = async () => !(await counts()).includes(0);
      const hasOffset = async ({ admin }: Site, topic: string) =>
        (await admin.listGroupOffsets("app")).some((one) => one.topic === topic);
      const first = start(a);
      await send(a, 0);
      await until(isCounted);
      const link = mirror(a, b);
      const copier = link.run();
      await until(() => hasOffset(b, "in"));
      link.groups.follow = async () => ({ count: 0, warnings: [] });
      void failFetches(link, "app-ids-repartition");
      await sleep(1_000);
      const rare = { topic: "rare", partition: 0 };
      await a.producer.send({ ...rare, key: "k", value: "1" });
      await send(a, 0);
      await until(async () => (await isCounted()) && (await hasOffset(a, "rare")));
      await first.close();
      await sleep(1_000);
      copier.kill();
      if (command === "promote") await a.admin.deleteGroupOffsets("app", [rare]);
      await mirror(a, b)[command]();
      start(b);
      await sleep(5_000);
      await expect(counts()).rejects.toThrow("no committed offset for rare-0");
      const recovered = await recoverOffsets({ ...b.options, applicationId: "app" });
      expect(recovered).toEqual([{ ...rare, offset: 1 }]);
      expect(warn.mock.calls.join()).toContain("offsets of rare were committed in another cluster");
      const sums = start(b).query<string, number>("rare" as never);
      await until(isCounted);
      await sleep(2_000);
      expect(await sums.get("k")).toBe(1);
    }),
);

test.each(["its ledger", "no ledger"])(
  "state is refused after a failover if the mirror has only its input's starts, and %s",
  (copied) =>
    onTwoSites(async ({ a, b, sleep, until }) => {
      const { counts, hasFailed, start } = await application(a, b, "rare");
      const first = start(a);
      const link = mirror(a, b);
      const copier = link.run();
      await until(async () => {
        const offsets = await b.admin.listGroupOffsets("app");
        return offsets.filter(({ topic }) => topic === "rare").length === 2;
      });
      link.groups.follow = async () => ({ count: 0, warnings: [] });
      if (copied === "no ledger") void failFetches(link, "app-streams.ledger");
      await sleep(2_000);
      await a.producer.send({ topic: "rare", partition: 0, key: "k", value: "1" });
      await sleep(2_000);
      await first.close();
      await sleep(1_000);
      copier.kill();
      await mirror(a, b).failover();
      start(b, "/other");
      await until(hasFailed);
      await expect(counts()).rejects.toThrow("has state but no committed offset for rare-0");
    }),
);

test.each([false, true])(
  "a failover after a purge in a pause of the copier loses no input (new positions: %s)",
  (hasPositions) =>
    onTwoSites(async ({ a, b, sleep, until }) => {
      vi.spyOn(process, "emitWarning").mockReturnValue();
      const { counts, send, start } = await application(a, b);
      const startOf = async ({ admin }: Site) =>
        (
          await admin.listOffsets([
            { topic: "app-ids-repartition", partition: 0, offset: "beginning" },
          ])
        )[0]!.offset;
      start(a);
      for (let left = 4; left > 0; left--) await send(a);
      await until(async () => !(await counts()).includes(0));
      const paused = mirror(a, b).run();
      await sleep(10_000);
      paused.kill();
      for (let left = 10; left > 0; left--) await send(a).then(() => sleep(4_000));
      const purged = await startOf(a);
      const link = mirror(a, b);
      if (!hasPositions) {
        link.groups.follow = async () => ({ count: 0, warnings: [] });
        void failFetches(link, "app-sums-changelog");
      }
      const copier = link.run();
      await sleep(15_000);
      copier.kill();
      await mirror(a, b).failover();
      start(b);
      const kept = await startOf(b);
      await send(b);
      await until(async () => !(await counts()).includes(0));
      expect(kept >= purged).toBe(hasPositions);
    }),
);

test("one offset that is deleted or rewound after a promotion is not taken for a failover's loss", () =>
  onTwoSites(async ({ a, b, until }) => {
    const { counts, hasFailed, send, start } = await application(a, b);
    const first = start(a);
    for (const partition of [0, 1]) await send(a, partition);
    await until(async () => !(await counts()).includes(0));
    await first.close();
    const copier = mirror(a, b).run();
    await until(async () => (await b.admin.listGroupOffsets("app")).length > 0);
    copier.kill();
    await mirror(a, b).promote();
    const { mirrors } = await mirror(a, b).failover();
    expect(new Set(mirrors.map(({ hasFailedOver }) => hasFailedOver))).toEqual(new Set([false]));
    await b.admin.deleteGroupOffsets("app", [{ topic: "in", partition: 1 }]);
    start(b);
    await until(hasFailed);
    await expect(counts()).rejects.toThrow("no committed offset for in-1");

    const kept = (await b.admin.listGroupOffsets("app")).find(({ topic }) => topic === "in");
    await b.admin.alterGroupOffsets("app", [
      { topic: "in", partition: 0, offset: 0, metadata: kept!.metadata },
    ]);
    start(b);
    await until(hasFailed);
    await expect(counts()).rejects.toThrow("in-0 was rewound from 1 to 0");
    vi.spyOn(process, "emitWarning").mockReturnValue();
    expect(await recoverOffsets({ ...b.options, applicationId: "app" })).toHaveLength(2);
  }));

test("a rewind that keeps the metadata is refused after a failover, and can be undone", () =>
  onTwoSites(async ({ a, b, until }) => {
    vi.spyOn(process, "emitWarning").mockReturnValue();
    const { counts, hasFailed, send, start } = await application(a, b);
    const isCounted = async () => !(await counts()).includes(0);
    const copied = async () =>
      (await b.admin.listGroupOffsets("app")).find(
        ({ offset, topic }) => topic === "in" && offset > 0,
      );
    const first = start(a);
    await send(a, 0);
    await until(isCounted);
    await first.close();
    const copier = mirror(a, b).run();
    await until(copied);
    copier.kill();
    await mirror(a, b).failover();
    const { metadata } = (await copied())!;
    await b.admin.alterGroupOffsets("app", [{ topic: "in", partition: 0, offset: 0, metadata }]);
    start(b);
    await until(hasFailed);
    await expect(counts()).rejects.toThrow("in-0 was rewound from 1 to 0");
    await recoverOffsets({ ...b.options, applicationId: "app" });
    start(b);
    await send(b, 0);
    await until(isCounted);
    expect(await counts()).toEqual([1, 1]);
  }));
