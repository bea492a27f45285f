/** The positions of groups and queues between two simulated clusters. */
import { expect, test } from "vitest";
import { Consumer, QueueAdmin, QueueConsumer } from "../../src/client/index.ts";
import { failoverStart } from "../../src/core/queue/failover-start.ts";
import type { CopiedTopic } from "../../src/mirror/context.ts";
import { missingPositions } from "../../src/mirror/groups/group-checks.ts";
import { mirror, onTwoSites, type Site } from "../support/mirror-pair.ts";

async function fill({ admin, producer }: Site, ...names: string[]): Promise<void> {
  await admin.createTopics(names.map((name) => ({ name, partitions: 1 })));
  for (const name of names) await producer.sendBatch(name, Array(10).fill({ value: "v" }));
}

const commit = ({ admin }: Site, groupId: string, offset: number, topic = "x") =>
  admin.alterGroupOffsets(groupId, [{ topic, partition: 0, offset, metadata: `at ${offset}` }]);

const offsetOf = async ({ admin }: Site, groupId: string, topic = "x") =>
  (await admin.listGroupOffsets(groupId)).find((one) => one.topic === topic)?.offset;

async function copied({ context }: ReturnType<typeof mirror>): Promise<CopiedTopic[]> {
  const { mirrors } = await context.target.ask("describe-mirrors", {});
  return mirrors.map(({ name, source, topicId }) => ({
    name,
    topicId,
    sourceId: source!.topicId,
    endOffsets: [10],
    caughtUpAtMs: Infinity,
  }));
}

function restart({ cluster }: Site): void {
  cluster.kill(cluster.broker(1), "crash");
  cluster.start(cluster.broker(1));
}

test("positions follow rewinds, spare commits on the target, and return on the way back", () =>
  onTwoSites(async ({ a, b, until }) => {
    await fill(a, "x");
    await Promise.all([commit(a, "g", 7), commit(a, "early", 7), commit(a, "beyond", 99)]);
    const copier = mirror(a, b).run();
    await until(async () => (await offsetOf(b, "g")) === 7);
    await commit(b, "early", 1);
    restart(b);
    await Promise.all([commit(a, "g", 3), commit(a, "early", 8)]);
    await until(async () => (await offsetOf(b, "g")) === 3);
    await until(() => copier.warnings.join().includes("group early has committed offsets of x"));
    await mirror(b, a).demote();
    await commit(a, "g", 4);
    await expect(mirror(a, b).promote()).rejects.toThrow("would repeat offsets 1 to 7 of x-0");
    await commit(b, "g", 6);
    const moved = mirror(a, b, /^x$/, { hasMoved: (id) => id === "early" });
    await expect(moved.promote()).rejects.toThrow(
      /skip offsets 4 to 5.*delete-offsets g --topic x/,
    );
    await b.admin.deleteGroups(["g"]);
    const { warnings } = await moved.promote();
    expect(warnings.join()).toMatch(/group early has committed.*group beyond has an offset beyond/);
    expect(await b.admin.listGroupOffsets("g")).toMatchObject([{ offset: 4, metadata: "at 4" }]);
    expect([await offsetOf(b, "early"), await offsetOf(b, "beyond")]).toEqual([1, 10]);

    await commit(a, "g", 5);
    const late = mirror(a, b);
    await late.groups.finish(await copied(late));
    expect(await offsetOf(b, "g")).toBe(4);

    copier.kill();
    await commit(b, "g", 9);
    mirror(b, a).run();
    await until(async () => (await offsetOf(a, "g")) === 9);
  }));

test("clocks do not decide whether a commit was made on the mirror", () =>
  onTwoSites(async ({ a, b, until }) => {
    const setBack = (site: Site): void => {
      site.cluster.broker(1).node.clock.setOffsetAtNextStart(-600_000);
      restart(site);
    };
    await fill(a, "x");
    await commit(a, "g", 3);
    const copier = mirror(a, b).run();
    await until(async () => (await offsetOf(b, "g")) === 3);
    setBack(b);
    await commit(b, "g", 9);
    await commit(a, "g", 4);
    await until(() => copier.warnings.join().includes("group g has committed offsets of x"));
    copier.kill();
    setBack(a);
    await mirror(b, a).demote();
    await mirror(a, b, /^x$/, { hasMoved: () => true }).promote();
    mirror(b, a).run();
    await until(async () => (await offsetOf(a, "g")) === 9);
  }));

test("a group moves topic by topic, and its members on the source stop a promotion", () =>
  onTwoSites(
    async ({ a, b, until }) => {
      await fill(a, "x", "y");
      const consume = async (site: Site, topic: string): Promise<Consumer> => {
        const consumer = new Consumer({
          ...site.options,
          groupId: "g",
          autoOffsetReset: "earliest",
        });
        await consumer.subscribe({ topics: [topic] });
        void consumer.run({
          eachMessage: () => undefined,
          onError: ({ error }) => expect.fail(`${error}`),
        });
        await until(async () => (await offsetOf(site, "g", topic)) === 10);
        return consumer;
      };
      const others = Array.from({ length: 700 }, (_, at) => `other-${at}`);
      mirror(a, b).run();
      const old = await consume(a, "y");
      await expect(mirror(a, b).promote()).rejects.toThrow("group g still has members that read y");
      await mirror(a, b, /^x$/).promote();
      await consume(b, "x");
      await old.close();
      await Promise.all(["g", ...others].map((groupId) => commit(a, groupId, 6, "y")));
      await mirror(a, b, /^y$/).promote();
      expect([await offsetOf(b, "g"), await offsetOf(b, "g", "y")]).toEqual([10, 6]);
      expect(await b.admin.listGroups()).toHaveLength(701);
    },
    {},
    3,
  ));

test("positions wait for other topics, not for ever, and an old reading does not undo a newer one", () =>
  onTwoSites(async ({ a, b, sleep }) => {
    await fill(a, "x", "app-s-changelog");
    const copier = mirror(a, b).run();
    await sleep(1_000);
    copier.kill();
    await Promise.all([commit(a, "g", 7), commit(a, "app", 7)]);
    const slow = mirror(a, b);
    // Like Kafka 2.8, this source answers for one group at a time.
    const { ask } = slow.context.source;
    slow.context.source.ask = (async (
      broker: number,
      api: "OffsetFetch",
      body: Parameters<typeof ask<"OffsetFetch">>[2],
    ) => {
      if (api !== "OffsetFetch") return await ask(broker, api, body);
      const old = body(7);
      return (
        await ask(broker, api, () => ({ ...old, groups: [{ groupId: old.groupId, topics: null }] }))
      ).groups[0];
    }) as typeof ask;
    const topics = await copied(slow);
    const stuck = () =>
      topics.map((one) => (one.name === "x" ? one : { ...one, caughtUpAtMs: -Infinity }));
    await slow.groups.follow(stuck);
    expect(await offsetOf(b, "g")).toBeUndefined();
    await sleep(61_000);
    const { warnings } = await slow.groups.follow(stuck);
    expect(warnings.join()).toMatch(
      /group app are not copied.*ahead of the copy of app-s-changelog/,
    );
    expect([await offsetOf(b, "g"), await offsetOf(b, "app")]).toEqual([7, undefined]);

    await slow.groups.follow(() => topics.map((one) => ({ ...one, caughtUpAtMs: 0 })));
    await commit(a, "g", 8);
    await mirror(a, b).groups.finish(topics);
    await slow.groups.follow(() => topics);
    expect(await offsetOf(b, "g")).toBe(8);
  }));

test("positions outlive a dead copier, and expire a whole retention time after a failover", () =>
  onTwoSites(
    async ({ a, b, sleep, until }) => {
      await fill(a, "x");
      await commit(a, "g", 7);
      const copier = mirror(a, b).run();
      await until(() => offsetOf(b, "g"));
      copier.kill();
      await sleep(130_000);
      await mirror(a, b).failover();
      await sleep(55_000);
      expect(await offsetOf(b, "g")).toBe(7);
      await until(async () => (await offsetOf(b, "g")) === undefined);
    },
    { "offsets.retention.minutes": "1", "offsets.retention.check.interval.ms": "1000" },
  ));

test("a standby holds a queue's old jobs, delivers none, and then runs only the unfinished ones", () =>
  onTwoSites(async ({ a, b, sleep, until }) => {
    await fill(a, "x");
    const settings = {
      "share.auto.offset.reset": "earliest",
      "share.retention.hold.ms": 86_400_000,
    };
    await a.admin.alterGroupConfigs("q", settings);
    await a.admin.alterGroupConfigs("unused", settings);
    const work = (site: Site, fails: number[]) => {
      const runs: [offset: number, deliveryCount: number][] = [];
      const queue = new QueueConsumer({ ...site.options, groupId: "q", topics: ["x"] });
      void queue.run({
        retry: { backoff: () => 20_000 },
        eachMessage({ deliveryCount, offset }) {
          runs.push([offset, deliveryCount]);
          if (fails.includes(offset)) throw new Error("later");
        },
      });
      return { queue, runs };
    };
    const first = work(a, [2, 5]);
    await until(() => first.runs.length === 10);
    await sleep(2_000);
    const retain = ({ admin }: Site, value: number) =>
      admin.alterConfigs(
        [{ type: "topic", name: "x", changes: [{ key: "retention.ms", operation: "set", value }] }],
        { confirm: true },
      );
    await retain(a, 1);
    await mirror(b, a).demote();
    mirror(a, b).run();
    const second = work(b, []);
    await sleep(140_000);
    restart(b);
    await sleep(5_000);
    expect([first.runs.length, second.runs]).toEqual([10, []]);
    expect((await b.admin.diagnoseShareGroup("q")).problems).toMatchObject([
      { reason: "topic-read-only", stuck: false },
    ]);
    expect((await new QueueAdmin(b.options).describe("q")).partitions).toMatchObject([
      { waiting: 2 },
    ]);
    for (const id of ["q", "unused"])
      expect(await b.admin.describeGroupConfigs(id)).toEqual(
        await a.admin.describeGroupConfigs(id),
      );
    await expect(mirror(a, b).promote()).rejects.toThrow("group q still has members");
    await first.queue.close();
    expect((await mirror(a, b).promote()).warnings).toEqual([]);
    await retain(b, -1);
    await b.producer.send({ topic: "x", value: "new" });
    await until(() => second.runs.some(([offset]) => offset === 10));
    expect(second.runs).toEqual([
      [2, 2],
      [5, 2],
      [10, 1],
    ]);

    await second.queue.close();
    await b.producer.send({ topic: "x", value: "for the way back" });
    const third = work(a, []);
    mirror(b, a).run();
    await sleep(2_000);
    await mirror(b, a).promote();
    await until(() => third.runs.length > 0);
    expect(third.runs).toEqual([[11, 1]]);
  }));

test("a promotion names the groups that it cannot copy, or not exactly", () =>
  onTwoSites(async ({ a, b, sleep }) => {
    await fill(a, "x");
    await fill(b, "own");
    await commit(a, "secret", 7);
    await commit(b, "taken", 1, "own");
    for (const id of ["q", "taken"])
      await a.admin.alterShareGroupOffsets(id, [{ topic: "x", partition: 0, startOffset: 2 }]);
    const copier = mirror(a, b).run();
    await sleep(1_000);
    copier.kill();
    const link = mirror(a, b);
    const { ask } = link.context.source;
    const answers = {
      OffsetFetch: { groups: [{ groupId: "secret", topics: [], errorCode: 30 }] },
      DescribeCluster: { clusterAuthorizedOperations: 0 },
      DescribeShareGroupOffsets: {
        groups: ["q", "taken"].map((groupId) => ({
          groupId,
          errorCode: 0,
          topics: [
            {
              topicName: "x",
              partitions: [
                { partitionIndex: 0, startOffset: 2, lag: 5, errorCode: 0, ranges: null },
              ],
            },
          ],
        })),
      },
      DescribeConfigs: {
        results: [
          {
            resourceName: "q",
            errorCode: 0,
            configs: ["unknown", "share.delivery.count.limit"].map((name) => ({
              name,
              value: "7",
              configSource: 8,
            })),
          },
        ],
      },
    };
    link.context.source.ask = async (broker, api, body) =>
      answers[api as never] ?? (await ask(broker, api, body));
    await expect(link.promote()).rejects.toThrow(/Describe on secret.*\n.*taken is not copied/);
    const text = (await link.promote({ force: true })).warnings.join("\n");
    expect(text).toContain("lacks Describe on secret");
    expect(text).toContain("groups may be missing");
    expect(text).toContain("group taken is not copied");
    expect(text).toMatch(/group q has a setting that the target refuses.*unknown/);
    expect(text).toMatch(/share group q .* up to 3 finished jobs/);
    expect(await b.admin.describeGroupConfigs("q")).toContainEqual(
      expect.objectContaining({ key: "share.delivery.count.limit", value: "7" }),
    );
  }));

test("a promotion names a mistyped group, state that is left behind, and deleted offsets", () =>
  onTwoSites(async ({ a, b, until }) => {
    await fill(a, "x", "app-v2-sums-changelog");
    await Promise.all(["app", "app-v2"].map((id) => commit(a, id, 7)));
    const link = mirror(a, b, /^x$/, { names: ["app", "typo"] });
    expect((await link.plan()).warnings).toEqual([
      expect.stringContaining("--groups names typo"),
      expect.stringContaining("app-v2 would continue without its state"),
    ]);
    mirror(a, b, /^x$/).run();
    await until(() => offsetOf(b, "app-v2"));
    await expect(link.promote()).rejects.toThrow(/typo.*\n.*without its state/);
    await a.admin.deleteGroups(["app-v2"]);
    await a.admin.deleteTopics(["app-v2-sums-changelog"]);
    expect((await mirror(a, b, /^x$/).promote()).warnings).toEqual([
      expect.stringContaining("app-v2 continues from offsets of x-0 that the source does not have"),
    ]);
  }));

test("a dry run names a group of Kafka's streams protocol", () =>
  onTwoSites(async ({ a, b }) => {
    await fill(a, "x");
    await commit(a, "app", 7);
    const { context, plan } = mirror(a, b);
    const { ask } = context.source;
    const groups = [{ groupId: "app", groupState: "Empty", groupType: "Streams" }];
    context.source.ask = async (broker, api, body) =>
      api === "ListGroups" ? ({ errorCode: 0, groups } as never) : await ask(broker, api, body);
    expect((await plan()).warnings.join()).toContain("group.protocol=classic");
  }));

test.each([
  ["failover", ["new 0", "x 10"]],
  ["promote", []],
] as const)("after %s, a queue with latest and no position runs %j", (command, expected) =>
  onTwoSites(async ({ a, b, sleep }) => {
    await fill(a, "x");
    mirror(a, b).run();
    await sleep(130_000);
    await a.admin.createTopics([{ name: "new", partitions: 1, configs: { "retention.ms": "-1" } }]);
    await a.producer.send({ topic: "new", value: "v", timestamp: 1 });
    await a.producer.send({ topic: "x", value: "v" });
    await sleep(7_000);
    const { mirrors } = await mirror(a, b)[command]();
    const runs: string[] = [];
    void new QueueConsumer({
      ...b.options,
      groupId: "q",
      topics: ["x", "new"],
      autoOffsetReset: "latest",
    }).run({
      eachMessage: ({ offset, topic }) => void runs.push(`${topic} ${offset}`),
    });
    await sleep(10_000);
    expect(new Set(runs)).toEqual(new Set<string>(expected));
    expect(
      failoverStart({ ...mirrors[0]!, ownEpoch: 0, failoverMs: 0 }, 3_600_001),
    ).toBeUndefined();
  }),
);

test("a failover names the copied records in which consumers have no position", () =>
  onTwoSites(async ({ a, b, until }) => {
    await a.admin.createTopics([{ name: "x", partitions: 3 }]);
    await fill(a, "y");
    for (const partition of [0, 1]) await a.producer.send({ topic: "x", partition, value: "v" });
    await commit(a, "g", 1);
    await a.admin.alterShareGroupOffsets("q", [{ topic: "x", partition: 0, startOffset: 0 }]);
    mirror(a, b).run();
    await until(() => offsetOf(b, "g"));
    const { mirrors } = await mirror(a, b).failover();
    const offsets = (id: string) => b.admin.listGroupOffsets(id);
    expect(await missingPositions({ list: async () => ["g", "q"], offsets }, mirrors)).toEqual([
      expect.stringContaining("group g has no position in x-1;"),
      expect.stringContaining("newly mirrored y;"),
    ]);
    const promoted = mirrors.map((one) => ({ ...one, hasFailedOver: false }));
    expect(await missingPositions({ list: async () => ["g"], offsets }, promoted)).toEqual([]);
    const list = () => Promise.reject(new Error("down"));
    expect((await missingPositions({ list, offsets }, mirrors)).join()).toContain(
      "not all checked",
    );
  }));

test("a failover names the positions that the source has deleted, and not those that stand still", () =>
  onTwoSites(async ({ a, b, sleep, until }) => {
    await fill(a, "x");
    for (const id of ["idle", "deleted"]) await commit(a, id, 8);
    mirror(a, b).run();
    await until(() => offsetOf(b, "deleted"));
    await a.admin.deleteGroups(["deleted"]);
    await sleep(165_000);
    const { mirrors } = await mirror(a, b).failover();
    const list = async () => ["idle", "deleted"];
    const offsets = (id: string) => b.admin.listGroupOffsets(id);
    expect(await missingPositions({ list, offsets }, mirrors)).toEqual([
      expect.stringMatching(/group deleted continues .* x-0 at 8/),
    ]);
  }));

test("a worker that starts just after a promotion is not told that its topic is mirrored", () =>
  onTwoSites(async ({ a, b, sleep }) => {
    await fill(a, "x");
    await a.admin.alterShareGroupOffsets("q", [{ topic: "x", partition: 0, startOffset: 0 }]);
    mirror(a, b).run();
    await sleep(8_000);
    expect((await b.admin.diagnoseShareGroup("q")).problems).toMatchObject([
      { reason: "topic-read-only" },
    ]);
    await mirror(a, b).promote();
    const queue = new QueueConsumer({ ...b.options, groupId: "q", topics: ["x"] });
    await new Promise<void>((resolve) => void queue.run({ eachMessage: () => resolve() }));
    expect(queue.status().warnings).toEqual([]);
  }));
