/** A standby that follows cuts, its failover, and the primary's return. */
import { expect, test } from "vitest";
import { Consumer, Producer, QueueConsumer } from "../../src/client/index.ts";
import { topicByName } from "../../src/core/metadata/image.ts";
import { splitBatches } from "../../src/core/record/batch.ts";
import { failFetches, mirror, onTwoSites, type Pair, type Site } from "../support/mirror-pair.ts";

const CUTS = { isConsistent: true };
const EAGER = {
  "cleanup.policy": "compact",
  "segment.ms": "200",
  "min.cleanable.dirty.ratio": "0",
};
const CLEANER = { "log.cleaner.backoff.ms": "100" };

const markOf = ({ cluster }: Site, topic: string) =>
  topicByName(cluster.newestImage(), topic)?.mirror;
const cutOf = (site: Site, topic: string) => markOf(site, topic)?.cut?.endOffsets[0];
const create = ({ admin }: Site, ...names: string[]) =>
  admin.createTopics(names.map((name) => ({ name, partitions: 1 })));
const send = ({ producer }: Site, topic: string, value: string, key = value) =>
  producer.send({ topic, key, value });

const endOf = async ({ admin }: Site, topic: string) =>
  (await admin.listOffsets([{ topic, partition: 0, offset: "end" }]).catch(() => []))[0]?.offset;

async function read(site: Site, topic: string, until: Pair["until"]) {
  const consumer = new Consumer({ ...site.options, isolationLevel: "read_committed" });
  const place = { topic, partition: 0 };
  const end = await endOf(site, topic);
  await consumer.assign(await consumer.beginningOffsets([place]));
  const atEnd = until(() => consumer.position(place) >= end).finally(() => consumer.close());
  const values: string[] = [];
  for await (const { value } of consumer) values.push(Buffer.from(value).toString());
  await atEnd;
  return values;
}

test("a torn transaction is saved and removed, and the old primary continues from the cut", () =>
  onTwoSites(async ({ a, b, sleep, until }) => {
    await create(a, "debits", "credits");
    await send(a, "debits", "before");
    await a.admin.alterGroupOffsets("readers", [{ topic: "debits", partition: 0, offset: 1 }]);
    const link = mirror(a, b, undefined, CUTS);
    const copier = link.run();
    const payer = new Producer({ ...a.options, transactionalId: "payer" });
    await payer.transaction(async (transaction) => {
      await transaction.send({ topic: "debits", value: "open at the cut" });
      await until(() => cutOf(b, "debits") === 2);
      await failFetches(link, "credits");
      await transaction.send({ topic: "credits", value: "never copied" });
    });
    await payer
      .transaction((one) =>
        one.send({ topic: "debits", value: "aborted" }).then(() => Promise.reject()),
      )
      .catch(() => {});
    await send(a, "debits", "after");
    await create(a, "young");
    await send(a, "young", "new");
    for (const group of ["readers", "late"])
      await a.admin.alterGroupOffsets(group, [{ topic: "debits", partition: 0, offset: 6 }]);
    // By now, a plain mirror has stopped waiting for the stuck topic, and has stored these positions.
    await sleep(75_000);
    expect(await b.admin.describeUncopied()).toContainEqual(
      expect.objectContaining({ kind: "cut", reason: expect.stringContaining("credits") }),
    );

    const operator = mirror(a, b);
    expect((await operator.failover()).warnings).toEqual([
      expect.stringContaining("young is empty"),
    ]);
    copier.kill();
    expect(operator.saved).toEqual([
      "debits-0 committed open at the cut",
      "debits-0 committed after",
      "young-0 committed new",
    ]);
    expect(await b.admin.listGroupOffsets("readers")).toMatchObject([{ offset: 1 }]);
    expect(await b.admin.listGroupOffsets("late")).toEqual([]);
    expect(await read(b, "young", until)).toEqual([]);
    await send(b, "debits", "on b");
    expect(await read(b, "debits", until)).toEqual(["before", "on b"]);

    const back = mirror(b, a, undefined, CUTS);
    await expect(back.rewind()).rejects.toThrow("run `ottla mirror demote` first");
    await back.demote();
    expect((await back.rewind()).map(({ result }) => result)).toEqual(Array(3).fill("rewound"));
    expect(back.saved).toEqual(["credits-0 committed never copied", ...operator.saved]);
    expect(markOf(a, "debits").caughtUpMs).toBe(markOf(b, "debits").caughtUpMs);
    expect(await back.rewind()).toEqual([]);
    back.run();
    await until(() => cutOf(a, "debits") === 4);
    expect(await read(a, "debits", until)).toEqual(["before", "on b"]);
    expect(await read(a, "credits", until)).toEqual([]);
  }));

test("the standby compacts nothing past its cut, and a primary that did needs a new copy", () =>
  onTwoSites(async ({ a, b, sleep, until }) => {
    await create(a, "stuck");
    await a.admin.createTopics([{ name: "table", partitions: 1, configs: EAGER }]);
    await send(a, "table", "old", "key");
    const link = mirror(a, b, undefined, CUTS);
    link.run();
    await until(() => cutOf(b, "table") === 1);
    // A new mirror holds its records for two minutes in any case.
    await sleep(120_000);
    await failFetches(link, "stuck");
    await send(a, "stuck", "1");
    for (const value of "xyz") await send(a, "table", value, "key").then(() => sleep(1_000));
    expect(await read(a, "table", until)).not.toContain("old");
    await mirror(a, b).failover();
    expect(await read(b, "table", until)).toEqual(["old"]);
    await mirror(b, a).demote();
    expect(await mirror(b, a).rewind()).toMatchObject([
      { name: "stuck", result: "rewound", savedCount: 1 },
      { name: "table", result: "needs-copy" },
    ]);
    expect(markOf(a, "table")).not.toHaveProperty("cut");
  }, CLEANER));

test("scheduled records and jobs continue from the cut", () =>
  onTwoSites(async ({ a, b, sleep, until }) => {
    await create(a, "due", "jobs", "stuck");
    await a.producer.send({ topic: "due", value: "once", delayMs: 15_000 });
    for (const value of "012") await send(a, "jobs", value);
    const queueOn = ({ options }: Site) =>
      new QueueConsumer({
        ...options,
        groupId: "workers",
        topics: ["jobs"],
        autoOffsetReset: "earliest",
      });
    const first = queueOn(a);
    for await (const job of first.messages()) {
      if (job.offset !== 1) continue;
      await job.ack();
      break;
    }
    const link = mirror(a, b, undefined, { ...CUTS, shared: ["__scheduled"] });
    link.run();
    await until(() => cutOf(b, "jobs") === 3);
    const { ask } = link.context.target;
    link.context.target.ask = (name, request) =>
      name === "change-cuts" ? new Promise(() => {}) : ask(name, request);
    await until(async () => (await read(b, "due", until)).length === 1);
    await until(async () => (await b.admin.describeMirrors()).every(({ lag }) => lag === 0));
    const operator = mirror(a, b);
    // Reading __scheduled takes the copier's client id, which simulated gRPC calls do not carry.
    const { source } = mirror(b, a).context;
    await source.describe();
    operator.removed.read = async ({ name: topic, topicId }, partition, offset) => {
      const limits = { maxBytes: 100_000, maxWaitMs: 0, leaderEpoch: -1, lastFetchedEpoch: -1 };
      const fetched = await source.fetch(
        1,
        [{ topic, topicId, partition, offset, ...limits }],
        limits,
      );
      return splitBatches(fetched.partitions[0].records);
    };
    await operator.failover();
    expect(operator.saved).toContain("due-0 committed once");
    const offsets: number[] = [];
    void (async () => {
      for await (const job of queueOn(b).messages()) offsets.push(job.offset);
    })();
    await until(async () => offsets.length >= 2 && (await read(b, "due", until)).length > 0);
    // A second delivery would come in this time.
    await sleep(8_000);
    expect(await read(b, "due", until)).toEqual(["once"]);
    expect(offsets).toEqual([0, 2]);
  }));

test("a failover that cannot save changes nothing, and one from an old cut must be asked for", () =>
  onTwoSites(async ({ a, b, sleep, until }) => {
    await create(a, "orders");
    const link = mirror(a, b, undefined, CUTS);
    link.run();
    await until(() => cutOf(b, "orders") === 0);
    const { ask } = link.context.target;
    link.context.target.ask = (name, request) =>
      name === "change-cuts" ? new Promise(() => {}) : ask(name, request);
    await send(a, "orders", "1");
    await until(async () => (await endOf(b, "orders")) === 1);
    const operator = mirror(a, b);
    operator.removed.sync = () => Promise.reject(new Error("a full disk"));
    await expect(operator.failover()).rejects.toThrow(/no topic was made writable: .*a full disk/);
    await send(a, "orders", "2");
    await sleep(130_000);
    await expect(operator.failover()).rejects.toThrow("2 minutes older than its records");
    expect((await operator.failover("latest")).warnings.join()).toContain(
      "orders did not continue from a cut",
    );
    expect(await read(b, "orders", until)).toEqual(["1", "2"]);
  }));

test("cuts go on without a topic that cannot be mirrored, and end with a plain copier", () =>
  onTwoSites(async ({ a, b, sleep, until }) => {
    await create(a, "orders", "taken");
    await create(b, "taken");
    const copier = mirror(a, b, undefined, CUTS).run();
    await sleep(20_000);
    await until(() => cutOf(b, "orders") === 0);
    copier.kill();
    const { warnings } = mirror(a, b).run();
    await until(() => warnings.join().includes("this copier follows none"));
    await expect(mirror(a, b).failover("cut")).rejects.toThrow("no selected mirror has a cut");
  }));

test.each([{}, EAGER])(
  "after a failover without a cut, a rewind saves the transactions that it reopens: %j",
  (configs) =>
    onTwoSites(async ({ a, b, sleep, until }) => {
      await a.admin.createTopics([{ name: "orders", partitions: 1, configs }]);
      const copier = mirror(a, b).run();
      const payer = new Producer({ ...a.options, transactionalId: "payer" });
      await payer.transaction((one) => one.send({ topic: "orders", key: "1", value: "whole" }));
      await payer.transaction(async (one) => {
        await one.send({ topic: "orders", key: "2", value: "reopened" });
        await until(() => markOf(b, "orders")?.caughtUpMs);
        await until(async () => (await endOf(b, "orders")) === 3);
        copier.kill();
      });
      for (const value of "xy") await send(a, "orders", value).then(() => sleep(1_000));
      await mirror(a, b).failover();
      const back = mirror(b, a);
      await back.demote();
      await back.rewind();
      expect(back.saved).toEqual(
        ["reopened", "x", "y"].map((value) => `orders-0 committed ${value}`),
      );
    }, CLEANER),
);

test("positions past the removed records move back on both clusters", () =>
  onTwoSites(async ({ a, b, until }) => {
    await create(a, "orders", "purged");
    await send(a, "orders", "kept");
    const copier = mirror(a, b, undefined, CUTS).run();
    await until(() => cutOf(b, "orders") === 1);
    copier.kill();
    await send(a, "orders", "lost");
    const place = { topic: "orders", partition: 0 };
    await b.admin.alterGroupOffsets("on-b", [{ ...place, offset: 2 }]);
    for (const id of ["late", "both"]) {
      await a.admin.alterGroupOffsets(id, [{ ...place, offset: 2 }]);
      await a.admin.alterShareGroupOffsets(`${id}-jobs`, [{ ...place, startOffset: 2 }]);
    }
    expect((await mirror(a, b).failover()).warnings.join()).toContain(
      "orders-0 at 1 (the cut has none)",
    );
    expect(await b.admin.listGroupOffsets("on-b")).toMatchObject([{ offset: 1 }]);
    for (const topic of ["orders", "orders", "purged"]) await send(b, topic, "new");
    await b.admin.deleteRecords([{ topic: "purged", partition: 0, beforeOffset: 1 }]);
    await b.admin.alterGroupOffsets("both", [{ ...place, offset: 3 }]);
    await b.admin.alterShareGroupOffsets("both-jobs", [{ ...place, startOffset: 3 }]);
    const back = mirror(b, a);
    await back.demote();
    const member = new Consumer({ ...a.options, groupId: "late" });
    await member.subscribe({ topics: ["purged"] });
    void member[Symbol.asyncIterator]().next();
    await until(async () => (await a.admin.listGroups()).some((one) => one.membersCount > 0));
    await expect(back.rewind()).rejects.toThrow(/no topic was rewound.*group late/s);
    await member.close();
    expect((await back.rewind()).map(({ result }) => result)).toEqual(["rewound", "needs-copy"]);
    mirror(b, a, /^orders$/).run();
    await until(async () => {
      const [group] = await a.admin.listGroupOffsets("both");
      const [queue] = await a.admin.listShareGroupOffsets("both-jobs");
      return group.offset > 1 && queue.startOffset > 1;
    });
    for (const [id, offset] of [
      ["late", 1],
      ["both", 3],
    ]) {
      const offsets = await a.admin.listGroupOffsets(id, { partitions: [place] });
      expect(offsets).toMatchObject([{ offset }]);
      expect(await a.admin.listShareGroupOffsets(`${id}-jobs`)).toMatchObject([
        { startOffset: offset },
      ]);
    }
  }));
