/** Switches between two simulated clusters whose topics change meanwhile. */
import { expect, test } from "vitest";
import { Producer } from "../../src/client/index.ts";
import { failFetches, mirror, onTwoSites, type Site } from "../support/mirror-pair.ts";

async function fill({ admin, producer }: Site, name: string): Promise<void> {
  await admin.createTopics([{ name, partitions: 1 }], { ifNotExists: true });
  await producer.sendBatch(
    name,
    Array.from({ length: 10 }, (_, at) => ({ key: `${at}`, value: "v" })),
  );
}

const has =
  ({ admin }: Site, topic: string, end: number) =>
  async () =>
    (await admin.describeMirrors()).some(
      (one) => one.topic === topic && one.state === "mirroring",
    ) && (await admin.listOffsets([{ topic, partition: 0, offset: "end" }]))[0]?.offset === end;

test("a promotion refuses a topic that appears during its drain", () =>
  onTwoSites(async ({ a, b, sleep, until }) => {
    await fill(a, "x");
    mirror(a, b).run();
    await until(has(b, "x", 10));
    void sleep(1_000).then(() => fill(a, "late"));
    await expect(mirror(a, b).promote({ quietMs: 3_000 })).rejects.toThrow("late: it is new");
  }));

test("a promotion names what stays behind, and does not take the way back for lost records", () =>
  onTwoSites(async ({ a, b, until }) => {
    for (const name of ["x", "own", "_schemas"]) await fill(a, name);
    mirror(a, b, /^x$/).run();
    await until(has(b, "x", 10));
    await mirror(b, a).demote();
    const promote = () => mirror(a, b, /^x$/).promote();
    expect((await promote()).warnings.join()).toContain("_schemas was not mirrored");
    await fill(b, "x");
    mirror(b, a).run();
    await until(has(a, "x", 20));
    expect(await promote()).toMatchObject({ switchedCount: 0, leftBehind: [] });
    expect(await mirror(b, a).promote()).toMatchObject({
      mirrors: [{ name: "x" }],
      switchedCount: 1,
      remaining: ["_schemas", "own"],
    });
  }));

test("a position is not ahead of its outputs in a topic that the copier has yet to find", () =>
  onTwoSites(async ({ a, b, until }) => {
    await fill(a, "x");
    mirror(a, b).run();
    await until(has(b, "x", 10));
    await fill(a, "out");
    await a.admin.alterGroupOffsets("g", [{ topic: "x", partition: 0, offset: 10 }]);
    await until(async () => (await b.admin.listGroupOffsets("g")).length > 0);
    expect(await has(b, "out", 10)()).toBe(true);
  }));

test.each(["waits for minutes", "fails over the output first"])(
  "a position does not pass its lost outputs if the source dies and the operator %s",
  (order) =>
    onTwoSites(async ({ a, b, sleep, until }) => {
      for (const name of ["x", "out"]) await fill(a, name);
      const link = mirror(a, b);
      void failFetches(link, "out");
      await a.admin.alterGroupOffsets("g", [{ topic: "x", partition: 0, offset: 10 }]);
      link.run();
      await until(has(b, "x", 10));
      await sleep(12_000);
      for (const { node } of a.cluster.brokers) node.crash();
      if (order !== "waits for minutes") await mirror(a, b, /^out$/).failover();
      await sleep(120_000);
      await mirror(a, b).failover();
      expect(await b.admin.listGroupOffsets("g")).toEqual([]);
    }),
);

test("positions wait for a changelog that was deleted and later created again", () =>
  onTwoSites(async ({ a, b, until }) => {
    const changelog = "app-s-changelog";
    const commit = (offset: number) =>
      a.admin.alterGroupOffsets("app", [{ topic: "x", partition: 0, offset }]);
    const copied = async () => (await b.admin.listGroupOffsets("app"))[0]?.offset;
    for (const name of ["x", changelog]) await fill(a, name);
    const { warnings } = mirror(a, b).run();
    await until(has(b, changelog, 10));
    await a.admin.deleteTopics([changelog]);
    await commit(3);
    await until(async () => (await copied()) === 3);
    await a.admin.createTopics([{ name: changelog, partitions: 1 }]);
    await commit(10);
    await until(
      async () => /group app are not copied/.test(warnings.join()) || (await copied()) !== 3,
    );
    expect(await copied()).toBe(3);
  }));

test("an emptied topic does not continue a source that has other records below its end", () =>
  onTwoSites(async ({ a, b, sleep, until }) => {
    const empty = ({ admin }: Site, topic: string, beforeOffset: number) =>
      admin.deleteRecords([{ topic, partition: 0, beforeOffset }]);
    const names = ["diverged", "empty-here", "empty-there", "empty-twice"];
    for (const name of names) await fill(a, name);
    const copier = mirror(a, b).run();
    for (const name of names) await until(has(b, name, 10));
    copier.kill();
    await mirror(a, b).failover();
    await fill(a, "diverged");
    await empty(a, "diverged", 20);
    for (const name of ["empty-here", "empty-twice"]) await empty(a, name, 10);
    for (const name of ["empty-there", "empty-twice"]) await empty(b, name, 10);
    await sleep(5_000);
    for (const name of [...names, ...names]) await fill(b, name);
    await mirror(b, a).demote();
    mirror(b, a).run();
    for (const name of names.slice(1)) await until(has(a, name, 30));
    expect((await mirror(b, a).plan()).faults).toEqual([
      expect.stringContaining("diverged: the source never got offsets 10 to 19"),
    ]);
  }));

test("a ledger goes on after a long pause, even one that began in a transaction", () =>
  onTwoSites(async ({ a, b, sleep, until }) => {
    const names = ["app-streams.ledger", "other"];
    const configs = {
      "cleanup.policy": "compact",
      "segment.ms": "1000",
      "min.cleanable.dirty.ratio": "0",
      "delete.retention.ms": "1000",
    };
    await a.admin.createTopics(names.map((name) => ({ name, partitions: 1, configs })));
    const commit = (value: string, meanwhile?: () => Promise<void>) =>
      new Producer({ ...a.options, transactionalId: "t" }).transaction(async (tx) => {
        for (const topic of names) await tx.send({ topic, key: "k", value });
        await meanwhile?.();
      });
    await commit("first", async () => {
      const copier = mirror(a, b).run();
      for (const name of names) await until(has(b, name, 1));
      copier.kill();
    });
    for (let round = 0; round < 6; round++) await sleep(16_000).then(() => commit(`${round}`));
    const { warnings } = mirror(a, b).run();
    await until(() => warnings.join().includes("topic other: the source compacted"));
    expect(warnings.join()).not.toContain("ledger");
    expect((await mirror(a, b, /ledger/).promote()).mirrors).toMatchObject([{ endOffsets: [14] }]);
  }));

test("a copier does not repeat its plan's warnings after a promotion", () =>
  onTwoSites(async ({ a, b, sleep, until }) => {
    await fill(a, "x");
    const { warnings } = mirror(a, b).run(["from the plan"]);
    await until(has(b, "x", 10));
    await mirror(a, b).promote({ quietMs: 3_000 });
    await until(() => warnings.length > 0);
    // Rounds without topics have no effect to wait for. This is virtual time for several of them.
    await sleep(10_000);
    expect(warnings).toEqual([
      "topic x: promoted, so nothing more is copied. If you delete it here, it is mirrored anew, unless you leave it out with --exclude",
    ]);
  }));

test.each([0, 10])(
  "a transaction ends if the source deletes its marker and %i more records",
  (more) =>
    onTwoSites(async ({ a, b, until }) => {
      const topic = "app-repartition";
      await fill(a, topic);
      const copier = mirror(a, b).run();
      await new Producer({ ...a.options, transactionalId: "t" }).transaction(async (tx) => {
        await tx.send({ topic, value: "v" });
        await until(has(b, topic, 11));
        copier.kill();
      });
      await until(
        async () =>
          (await a.admin.listOffsets([{ topic, partition: 0, offset: "end" }]))[0]?.offset === 12,
      );
      await fill(a, topic);
      await a.admin.deleteRecords([{ topic, partition: 0, beforeOffset: 12 + more }]);
      mirror(a, b).run();
      await until(has(b, topic, 22));
      expect(await mirror(a, b).failover()).toMatchObject({
        aborted: [],
        mirrors: [{ endOffsets: [22] }],
      });
    }),
);

test("a backfill has the same age on the mirror, and after its promotion", () =>
  onTwoSites(async ({ a, b, sleep, until }) => {
    const place = { topic: "history", partition: 0 };
    const offsetAt = async (offset: "beginning" | "end") =>
      (await b.admin.listOffsets([{ ...place, offset }]).catch(() => []))[0]?.offset;
    const configs = { "retention.ms": 200_000 };
    await a.admin.createTopics([{ name: place.topic, partitions: 1, configs }]);
    await a.producer.send({ ...place, value: "old", timestamp: 1_000 });
    await sleep(50_000);
    const copier = mirror(a, b).run();
    await until(async () => (await offsetAt("end")) === 1);
    copier.kill();
    expect((await mirror(a, b).promote({ quietMs: 0 })).warnings).toEqual([]);
    await sleep(135_000);
    expect(await offsetAt("beginning")).toBe(0);
    await sleep(30_000);
    expect(await offsetAt("beginning")).toBe(1);
  }));
