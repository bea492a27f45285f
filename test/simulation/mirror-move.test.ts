/** A move in steps: retention, single applications, and the rehearsal. */

import { expect, test } from "vitest";
import { targetBrokers } from "../../src/cli/mirror/target-facts.ts";
import { Consumer, Producer } from "../../src/client/index.ts";
import { compareText } from "../../src/core/base/text.ts";
import { brokerComparison } from "../../src/mirror/brokers/comparison.ts";
import { mirror, onTwoSites, type Pair, type Site } from "../support/mirror-pair.ts";

const DAY_MS = 86_400_000;
const GROUPS_ONLY = { isGroupsOnly: true };

const create = ({ admin }: Site, name: string, configs: Record<string, string | number> = {}) =>
  admin.createTopics([{ name, partitions: 1, configs }]);
const write = ({ producer }: Site, topic: string, record = {}) =>
  producer.sendBatch(topic, Array(10).fill({ value: "v", ...record }));
const commit = ({ admin }: Site, groupId: string, topic: string, offset: number) =>
  admin.alterGroupOffsets(groupId, [{ topic, partition: 0, offset }]);
const positionOf = async ({ admin }: Site, groupId: string) =>
  (await admin.listGroupOffsets(groupId))[0]?.offset;
const offsetOf = async ({ admin }: Site, topic: string, offset: "beginning" | "end") =>
  (await admin.listOffsets([{ topic, partition: 0, offset }]).catch(() => []))[0]?.offset;
const set = ({ admin }: Site, name: string, key: string, value: number) =>
  admin.alterConfigs([{ type: "topic", name, changes: [{ key, operation: "set", value }] }], {
    confirm: true,
  });

async function fill(site: Site, ...names: string[]): Promise<void> {
  for (const name of names) await create(site, name).then(() => write(site, name));
}

async function copyOnce({ a, b, until }: Pair, groupId: string): Promise<void> {
  const { kill } = mirror(a, b).run();
  await until(() => positionOf(b, groupId));
  kill();
}

function moving({ a, b }: Pair, groupId: string, topics?: RegExp, confirm = false) {
  const choices = {
    confirm,
    names: [],
    moving: { names: [groupId], matches: (id: string) => id === groupId },
  };
  return mirror(a, b, topics, choices);
}

/** Like Kafka with a segment that has not rolled, this source keeps records beyond its limits. */
function withLimits(
  { a, b }: Pair,
  limits: Record<string, Record<string, number>>,
  topics?: RegExp,
  confirm = false,
) {
  const link = mirror(a, b, topics, { confirm });
  const { describeSettings } = link.context.source;
  link.context.source.describeSettings = async (names) =>
    (await describeSettings(names)).map((one, at) => {
      const own = Object.entries(limits[names[at]!] ?? {}).map(
        ([key, value]) => [key, { value: `${value}`, isOwn: true }] as const,
      );
      return "error" in one ? one : { settings: new Map([...one.settings, ...own]) };
    });
  return link;
}

test("a mirror keeps what its source keeps, and a promotion says who will lose it", () =>
  onTwoSites(async (pair) => {
    const { a, b, sleep, until } = pair;
    const short = { "retention.ms": 1_000 };
    const limits = {
      old: short,
      own: short,
      pinned: short,
      capped: short,
      stopped: short,
      unread: short,
      large: { "retention.bytes": 1_200_000 },
    };
    await fill(a, "old", "own", "pinned", "capped", "stopped", "unread");
    await new Producer({ ...a.options, transactionalId: "t" }).transaction((tx) =>
      tx.send({ topic: "old", value: "v" }),
    );
    await create(a, "large", { "segment.bytes": 1 << 20 });
    for (let left = 4; left > 0; left--) await write(a, "large", { value: new Uint8Array(60_000) });
    for (const topic of ["old", "own", "large"]) await commit(a, "slow", topic, 2);
    await commit(a, "done", "old", 11);
    for (const id of ["jobs", "held"])
      await a.admin.alterShareGroupOffsets(id, [{ topic: "old", partition: 0, startOffset: 5 }]);
    await a.admin.alterGroupConfigs("jobs", { "share.retention.hold.ms": 0 }, { confirm: true });
    await a.admin.alterGroupConfigs("held", { "share.retention.hold.ms": DAY_MS });
    withLimits(pair, limits).run();
    await until(() => positionOf(b, "slow"));
    await a.admin.deleteTopics(["stopped"]);
    await set(b, "own", "retention.ms", 2_000);
    await set(b, "pinned", "retention.ms", 1_000);
    // One limit does not turn on the other.
    await set(b, "capped", "retention.bytes", 1e11);
    await set(b, "large", "retention.ms", -1);
    // A new mirror holds its records for two minutes in any case.
    await sleep(120_000);
    for (const topic of ["own", "pinned"])
      await until(async () => (await offsetOf(b, topic, "beginning")) === 10);
    for (const topic of ["old", "capped", "stopped", "unread", "large"])
      expect(await offsetOf(b, topic, "beginning")).toBe(0);

    const moving = { names: ["slow"], matches: (id: string) => id === "slow" };
    await expect(
      mirror(a, b, undefined, { moving }).promote({ isGroupsOnly: true }),
    ).rejects.toThrow("offset 2 of own-0, whose mirror starts at 10");

    const promoted = /^(old|own|unread|large)$/;
    await expect(withLimits(pair, limits, promoted).promote()).rejects.toThrow(
      /group slow.*add --confirm/,
    );
    const link = withLimits(pair, limits, promoted, true);
    const { warnings } = await link.rehearse();
    expect(warnings.toSorted(compareText)).toEqual(
      [
        /oldest records of unread, where no group/,
        /large: .*retention.bytes=1200000 .* about 19 offsets that group slow .*retention.bytes=-1/,
        /old: .* 10 offsets that group slow .*`ottla topic alter old --config retention.ms=-1`/,
        /old: .* 7 offsets that queue jobs/,
        /own: .* without 8 offsets that group slow/,
      ].map((text) => expect.stringMatching(text)),
    );
    await set(b, "old", "retention.ms", -1);
    expect((await link.promote()).warnings).toEqual(
      warnings.filter((text) => !text.startsWith("topic old")),
    );
    for (const topic of ["unread", "large"]) await until(() => offsetOf(b, topic, "beginning"));
    expect(await offsetOf(b, "old", "beginning")).toBe(0);
  }));

test("a promotion does not warn of the old letters and jobs that the default retention keeps", () =>
  onTwoSites(async (pair) => {
    const { a, b, sleep, until } = pair;
    const timestamp = (await a.admin.clusterTime())! - 40 * DAY_MS;
    const start = [{ topic: "jobs", partition: 0, startOffset: 0 }];
    for (const topic of ["failed", "jobs"]) await create(a, topic);
    await a.admin.alterShareGroupOffsets("there", start);
    await commit(a, "reader", "failed", 0);
    await sleep(6_000);
    await write(a, "failed", { timestamp, headers: { "ottla.dlq.topic": "orders" } });
    await write(a, "jobs", { timestamp });
    const { kill } = mirror(a, b).run();
    await until(async () => (await positionOf(b, "reader")) === 0);
    kill();
    await b.admin.alterShareGroupOffsets("here", start);
    expect((await mirror(a, b).promote()).warnings).toEqual([]);
    await sleep(10_000);
    for (const topic of ["failed", "jobs"]) {
      expect([await offsetOf(b, topic, "beginning"), await offsetOf(b, topic, "end")]).toEqual([
        0, 10,
      ]);
    }
  }));

test("a group that moves alone is warned of its input's own retention", () =>
  onTwoSites(async (pair) => {
    const { a, b } = pair;
    for (const topic of ["own", "followed"]) {
      await create(a, topic);
      await write(a, topic);
      await commit(a, "slow", topic, 2);
    }
    await copyOnce(pair, "slow");
    await set(b, "own", "retention.ms", 1);
    await expect(moving(pair, "slow").promote(GROUPS_ONLY)).rejects.toThrow("add --confirm");
    const { warnings } = await moving(pair, "slow", undefined, true).rehearse(GROUPS_ONLY);
    expect(warnings.filter((text) => text.includes("retention"))).toEqual([
      expect.stringMatching(/own: .* 8 offsets that group slow/),
    ]);
  }));

test("a first copy skips what the source deletes while no copier runs", () =>
  onTwoSites(async ({ a, b, until }) => {
    await fill(a, "x");
    const first = mirror(a, b);
    const { fetch } = first.context.source;
    first.context.source.fetch = async (...asked) => {
      const fetched = await fetch(...asked);
      return {
        ...fetched,
        partitions: fetched.partitions.map((one) => ({ ...one, highWatermark: 20 })),
      };
    };
    const { kill } = first.run();
    await until(() => offsetOf(b, "x", "end"));
    kill();
    await write(a, "x").then(() => write(a, "x"));
    await a.admin.deleteRecords([{ topic: "x", partition: 0, beforeOffset: 20 }]);
    const { warnings } = mirror(a, b).run();
    await until(() => /skipped 10 offsets .* first copy/.test(warnings.join()));
    await until(async () => (await offsetOf(b, "x", "beginning")) === 20);
    expect(await offsetOf(b, "x", "end")).toBe(30);
  }));

test("a promotion brings stopped groups along in the other mirrors, and names the rest", () =>
  onTwoSites(async (pair) => {
    const { a, b, sleep } = pair;
    await fill(a, "in", "out", "app-s-changelog");
    const ids = ["billing", "ahead", "app", "busy"];
    for (const id of ids) await commit(a, id, "in", 1);
    await copyOnce(pair, "busy");
    await write(a, "in");
    for (const id of ids) await commit(a, id, "in", id === "ahead" ? 15 : 9);
    void sleep(1_000).then(() => commit(a, "busy", "in", 10));
    const { warnings } = await mirror(a, b, /^out$/).promote({ quietMs: 3_000 });
    expect(warnings).toEqual([expect.stringContaining("stay mirrors: ahead, app, busy.")]);
    expect(await Promise.all(ids.map((id) => positionOf(b, id)))).toEqual([9, 1, 1, 1]);

    expect((await moving(pair, "ahead", /^out$/).promote()).counts.get("group")).toBe(1);
    expect([await positionOf(b, "ahead"), await offsetOf(b, "in", "end")]).toEqual([15, 20]);
    await expect(moving(pair, "app").promote(GROUPS_ONLY)).rejects.toThrow("write its state");
    expect(await positionOf(b, "app")).toBe(1);
    await moving(pair, "app", /^app-/).promote();
    expect(await positionOf(b, "app")).toBe(9);
  }));

test("a group moves by name only if it has stopped and can continue here", () =>
  onTwoSites(async (pair) => {
    const { a, b, sleep } = pair;
    await fill(a, "in");
    for (const id of ["g", "tested"]) await commit(a, id, "in", 1);
    await copyOnce(pair, "g");
    await fill(a, "unmirrored");
    await commit(a, "other", "unmirrored", 1);
    await commit(b, "tested", "in", 4);
    await a.admin.alterShareGroupOffsets("q", [{ topic: "in", partition: 0, startOffset: 0 }]);
    const refusals = {
      typo: "no position",
      other: "no working mirror",
      q: "is a queue",
      tested: "would skip",
    };
    for (const [id, text] of Object.entries(refusals)) {
      expect((await moving(pair, id).rehearse(GROUPS_ONLY)).faults.join()).toContain(text);
      await expect(moving(pair, id).promote(GROUPS_ONLY)).rejects.toThrow(text);
    }
    for (const isGroupsOnly of [false, true]) {
      void sleep(1_000).then(() => commit(a, "g", "in", isGroupsOnly ? 3 : 2));
      const link = isGroupsOnly ? moving(pair, "g") : mirror(a, b, /^in$/);
      await expect(link.promote({ isGroupsOnly, quietMs: 3_000 })).rejects.toThrow(
        "g still commits",
      );
    }
    await commit(a, "g", "in", 7);
    expect(await moving(pair, "g").promote(GROUPS_ONLY)).toMatchObject({
      switchedCount: 0,
      remaining: ["in"],
    });
    expect(await positionOf(b, "g")).toBe(7);
  }));

test("a rehearsal tells faults from running applications, and changes nothing", () =>
  onTwoSites(async (pair) => {
    const { a, b, sleep, until } = pair;
    await fill(a, "x", "lost");
    for (const id of ["g", "tested"]) await commit(a, id, "x", 5);
    await copyOnce(pair, "g");
    const consumer = new Consumer({ ...a.options, groupId: "g" });
    await consumer.subscribe({ topics: ["x"] });
    void consumer.run({ eachMessage() {}, onError: ({ error }) => expect.fail(`${error}`) });
    await until(async () => (await positionOf(a, "g")) === 10);
    void sleep(500).then(() => write(a, "x"));
    const first = await mirror(a, b).rehearse({ quietMs: 1_000 });
    expect(first.faults).toEqual([]);
    expect(first.running.toSorted(compareText).join()).toMatch(
      /g still has members.*x: partition 0 grew/,
    );

    await commit(b, "tested", "x", 2);
    await commit(b, "q", "x", 2);
    await a.admin.alterShareGroupOffsets("q", [{ topic: "x", partition: 0, startOffset: 0 }]);
    await fill(a, "new");
    await write(a, "lost");
    await a.admin.deleteRecords([{ topic: "lost", partition: 0, beforeOffset: 20 }]);
    const { topics } = b.cluster.newestImage();
    expect((await mirror(a, b).rehearse()).faults.toSorted(compareText)).toEqual(
      [
        "q cannot be copied",
        "tested has committed",
        "deleted offsets 10 to 19",
        "new: it has no mirror",
      ].map((text) => expect.stringContaining(text)),
    );
    expect((await mirror(a, b).rehearse({ force: true })).faults).toHaveLength(2);
    expect(b.cluster.newestImage().topics).toBe(topics);
    expect([await positionOf(b, "g"), await offsetOf(b, "x", "end")]).toEqual([5, 10]);
  }));

test("a group that the target refuses counts as not copied until that is fixed", () =>
  onTwoSites(async ({ a, b, sleep, until }) => {
    await Promise.all([fill(a, "x"), fill(b, "own")]);
    await commit(b, "q", "own", 1);
    await a.admin.alterShareGroupOffsets("q", [{ topic: "x", partition: 0, startOffset: 0 }]);
    const isNamed = () =>
      b.cluster.newestImage().uncopied?.some(({ reason }) => reason.includes("group q is not"));
    mirror(a, b).run();
    await until(isNamed);
    await sleep(20_000);
    expect(isNamed()).toBe(true);
    await b.admin.deleteGroups(["q"]);
    await until(() => !isNamed());
  }));

test("a dry run compares the brokers' settings, or names the missing right", () =>
  onTwoSites(async ({ a, b }) => {
    const { client, context } = mirror(a, b);
    const compare = async () =>
      (await brokerComparison(context.source, targetBrokers(client)).check([])).warnings;
    expect(await compare()).toEqual([]);
    const answer = (errorCode: number, values: Record<string, string | null> = {}): void => {
      const configs = Object.entries(values).map(([name, value]) => ({
        name,
        value,
        isSensitive: name === "super.users",
      }));
      context.source.ask = async () => ({ results: [{ errorCode, configs }] }) as never;
    };
    answer(0, {
      "log.retention.ms": null,
      "log.retention.hours": "720",
      "transaction.max.timeout.ms": "3600000",
      "offset.metadata.max.bytes": "1",
      "super.users": null,
    });
    expect(await compare()).toEqual([
      expect.stringContaining("log.retention.ms is 2592000000 on the source and 604800000 here"),
      expect.stringContaining("transaction.max.timeout.ms is 3600000"),
      expect.stringContaining("super.users is hidden"),
    ]);
    answer(31);
    expect(await compare()).toEqual([expect.stringContaining("DescribeConfigs on the cluster")]);
  }));
