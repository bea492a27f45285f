/** What a standby says about the things that it lacks, and what a switch does to settings. */
import { expect, onTestFinished, test, vi } from "vitest";
import { storedGroups } from "../../src/cli/mirror/groups.ts";
import type { MirrorOptions } from "../../src/cli/mirror/options.ts";
import { progressPrinter } from "../../src/cli/mirror/run.ts";
import { storeStartPositions } from "../../src/cli/mirror/start-positions.ts";
import { ClusterClient } from "../../src/client/cluster/cluster-client.ts";
import { Consumer } from "../../src/client/index.ts";
import { OttlaError } from "../../src/core/model/errors.ts";
import { ownPositions } from "../../src/mirror/groups/group-checks.ts";
import { mirror, onTwoSites, type Site } from "../support/mirror-pair.ts";

const create = ({ admin }: Site, ...names: string[]) =>
  admin.createTopics(names.map((name) => ({ name, partitions: 2 })));
const uncopied = async ({ admin }: Site) =>
  (await admin.describeUncopied())
    .map(({ kind, name }) => name || kind)
    .sort()
    .join();
const hasCaughtUp = async ({ admin }: Site) =>
  (await admin.describeMirrors()).some(
    ({ caughtUpAgeMs, state }) => state === "mirroring" && caughtUpAgeMs !== null,
  );

const commit = ({ admin }: Site, groupId: string, offset: number, partition = 0) =>
  admin.alterGroupOffsets(groupId, [{ topic: "orders", partition, offset }]);
const offsetsOf = async ({ admin }: Site, groupId: string) =>
  (await admin.listGroupOffsets(groupId)).map(({ offset }) => offset).join();

async function fillOrders(site: Site): Promise<void> {
  await create(site, "orders");
  for (const partition of [0, 1])
    await site.producer.sendBatch("orders", Array(10).fill({ partition, value: "v" }));
}

async function settingsOf({ admin }: Site): Promise<Record<string, string | null>> {
  const [{ entries }] = await admin.describeConfigs([{ type: "topic", name: "orders" }]);
  const own = entries.filter(({ source }) => source === "DYNAMIC_TOPIC_CONFIG");
  return Object.fromEntries(own.map(({ key, value }) => [key, value]));
}

test("the broker and the copier warn of a copied limit that no longer bounds the mirror", () =>
  onTwoSites(async ({ a, b, until }) => {
    await a.admin.createTopics([{ name: "orders", configs: { "retention.bytes": "5000" } }]);
    mirror(a, b).run();
    await until(() => hasCaughtUp(b));
    const changes = [{ key: "retention.ms", operation: "set", value: "-1" }] as const;
    const warningsOf = async ({ admin }: typeof a) =>
      (await admin.alterConfigs([{ type: "topic", name: "orders", changes }]))[0]?.warnings;
    const warning = "applies retention.bytes=5000 only if you set that";
    expect(await warningsOf(b)).toEqual([expect.stringContaining(warning)]);
    expect(JSON.stringify(await mirror(a, b).plan())).toContain(warning);
    expect(await warningsOf(a)).toEqual([]);
  }));

test("what is not copied outlives its copier, and goes when it is fixed or left out", () =>
  onTwoSites(async ({ a, b, sleep, until }) => {
    await create(a, "x1", "x2", "y1", "y2", "y3");
    await create(b, "x2", "y2", "y3");
    const failing = () => {
      const commands = mirror(a, b, /^x/);
      commands.groups.follow = () => Promise.reject(new OttlaError("MIRROR_REFUSED", "denied"));
      return commands.run();
    };
    let copier = failing();
    mirror(a, b, /^y/).run();
    await until(async () => (await uncopied(b)) === "group,x2,y2,y3");
    copier.kill();
    await sleep(25_000);
    copier = failing();
    await sleep(25_000);
    expect((await b.admin.describeUncopied()).filter(({ ageMs }) => ageMs > 60_000)).toHaveLength(
      4,
    );
    copier.kill();
    mirror(a, b, /^x1/).run();
    await b.admin.deleteTopics(["y2"]);
    await until(async () => (await uncopied(b)) === "y3");
    expect((await mirror(a, b).failover()).uncopied).toMatchObject([{ name: "y3" }]);
  }));

test.each([
  ["the same defaults", {}, {}, {}],
  [
    "other defaults and a local setting",
    { "log.retention.ms": "86400000" },
    { "retention.bytes": "1000000000" },
    { "retention.ms": "604800000" },
  ],
])(
  "a switch there and back with %s changes no setting and leaves the monitor alone",
  (_, defaults, local, kept) =>
    onTwoSites(async ({ a, b, sleep, until }) => {
      const configs = { "segment.ms": "604800000" };
      await a.admin.createTopics([{ name: "orders", partitions: 1, configs }]);
      const set = (type: "broker" | "topic", name: string, values: Record<string, string>) =>
        b.admin.alterConfigs([
          {
            type,
            name,
            changes: Object.entries(values).map(([key, value]) => ({
              key,
              value,
              operation: "set" as const,
            })),
          },
        ]);
      await set("broker", "", defaults);
      for (const site of [a, b]) await create(site, "ottla-monitor");
      for (const [round, [from, to]] of [
        [a, b],
        [b, a],
        [a, b],
      ].entries()) {
        const copier = mirror(from, to).run();
        await until(() => hasCaughtUp(to));
        if (round === 0) await set("topic", "orders", local);
        expect((await mirror(to, from).demote()).topics).toEqual(["orders"]);
        await mirror(from, to).promote();
        copier.kill();
        await sleep(100);
        expect(await settingsOf(to)).toEqual(
          to === a ? configs : { ...configs, ...local, ...kept },
        );
        expect(await uncopied(to)).toBe("");
      }
    }),
);

test("a failover stores the positions that a group lacks in a topic that it reads", () =>
  onTwoSites(async ({ a, b, until }) => {
    await create(a, "orders");
    for (const partition of [0, 1])
      await a.producer.send({ topic: "orders", partition, value: "1" });
    await a.admin.alterGroupOffsets("g", [{ topic: "orders", partition: 0, offset: 1 }]);
    mirror(a, b).run();
    await until(async () => (await b.admin.listGroups()).length > 0);
    const { mirrors } = await mirror(a, b).failover();
    expect(await storeStartPositions(new ClusterClient(b.options), mirrors)).toEqual([
      expect.stringContaining("no position in orders-1"),
    ]);
    expect(await b.admin.listGroupOffsets("g")).toMatchObject([{ offset: 1 }, { offset: 0 }]);
  }));

test("a promoted topic that still grows on the source is not copied", () =>
  onTwoSites(async ({ a, b, until }) => {
    await a.admin.createTopics(["moved", "stays"].map((name) => ({ name, partitions: 1 })));
    mirror(a, b).run();
    await until(async () => (await b.admin.describeMirrors()).length === 2);
    await mirror(a, b, /^moved$/).promote();
    await a.producer.send({ topic: "moved", value: "forgotten" });
    const listed = async () => (await b.admin.describeUncopied()).map(({ name }) => name);
    await until(async () => (await listed()).length > 0);
    expect(await listed()).toEqual(["moved"]);
    await a.admin.deleteTopics(["moved"]);
    await until(async () => (await listed()).length === 0);
  }));

test("the dry run of a group's move checks the topics that it reads", () =>
  onTwoSites(async ({ a, b, until }) => {
    await a.admin.createTopics([{ name: "x", partitions: 1 }]);
    const { kill } = mirror(a, b).run();
    await until(async () =>
      (await b.admin.describeMirrors()).some((one) => one.caughtUpAgeMs !== null),
    );
    kill();
    for (const value of "ab") await a.producer.send({ topic: "x", value });
    await a.admin.alterGroupOffsets("g", [{ topic: "x", partition: 0, offset: 2 }]);
    await a.admin.deleteRecords([{ topic: "x", partition: 0, beforeOffset: 1 }]);
    const moving = { names: ["g"], matches: () => true };
    const { faults } = await mirror(a, b, undefined, { moving }).rehearse({ isGroupsOnly: true });
    expect(faults.join()).toContain("the source deleted offsets 0 to 0");
  }));

test("a group with a commit on the standby is not copied while it goes on at the source", () =>
  onTwoSites(async ({ a, b, sleep, until }) => {
    await create(a, "orders");
    const place = { topic: "orders", partition: 0 };
    for (const value of "abc") await a.producer.send({ ...place, value });
    mirror(a, b).run();
    await until(() => hasCaughtUp(b));
    await b.admin.alterGroupOffsets("g", [{ ...place, offset: 3 }]);
    await a.admin.alterGroupOffsets("g", [{ ...place, offset: 1 }]);
    await sleep(20_000);
    expect(await uncopied(b)).toBe("");
    await a.admin.alterGroupOffsets("g", [{ ...place, offset: 2 }]);
    await until(async () =>
      (await b.admin.describeUncopied()).some(({ reason }) => reason.includes("group g has")),
    );
  }));

test.each([false, true])(
  "a group that is behind in one partition is named until its offsets are deleted; cuts: %s",
  (isConsistent) =>
    onTwoSites(async ({ a, b, sleep, until }) => {
      await fillOrders(a);
      for (const partition of [0, 1]) await commit(a, "g", 5, partition);
      const copier = mirror(a, b, undefined, { isConsistent }).run();
      await until(async () => (await offsetsOf(b, "g")) === "5,5");
      copier.kill();
      await commit(b, "g", 6);
      for (const partition of [0, 1]) await commit(a, "g", 10, partition);
      mirror(a, b, undefined, { isConsistent }).run();
      await until(async () => (await uncopied(b)) === "g");
      await sleep(70_000);
      expect(await offsetsOf(b, "g")).toBe("6,10");
      const reason = expect.stringMatching(
        /delete-offsets g --topic orders`.* orders-0 at 6 \(the source has 10\)$/,
      );
      expect(await b.admin.describeUncopied()).toMatchObject([{ kind: "group", reason }]);
      await b.admin.deleteGroups(["g"]);
      await until(async () => (await offsetsOf(b, "g")) === "10,10");
      await until(async () => (await uncopied(b)) === "");
    }),
);

test.each(["classic", "consumer"] as const)(
  "a %s group with a member on the standby is named once the source passes it",
  (groupProtocol) =>
    onTwoSites(async ({ a, b, until }) => {
      await fillOrders(a);
      await commit(a, "g", 10);
      mirror(a, b).run();
      await until(async () => (await offsetsOf(b, "g")) === "10");
      const options = { groupId: "g", groupProtocol, autoOffsetReset: "earliest" } as const;
      const consumer = new Consumer({ ...b.options, ...options });
      await consumer.subscribe({ topics: ["orders"] });
      void consumer.run({
        eachMessage: () => undefined,
        onError: ({ error }) => expect.fail(`${error}`),
      });
      await until(async () => (await offsetsOf(b, "g")) === "10,10");
      await a.producer.send({ topic: "orders", partition: 1, value: "v" });
      await until(async () => (await offsetsOf(b, "g")) === "10,11");
      consumer.pause([{ topic: "orders", partition: 1 }]);
      await a.producer.send({ topic: "orders", partition: 1, value: "v" });
      await commit(a, "g", 12, 1);
      await until(async () => (await uncopied(b)) === "g");
      await consumer.close();
    }),
);

test("a group that is ahead stays named through an outage and a restart, until it has moved", () =>
  onTwoSites(async ({ a, b, sleep, until }) => {
    await fillOrders(a);
    await commit(a, "g", 1);
    const link = mirror(a, b);
    let copier = link.run();
    await until(async () => (await offsetsOf(b, "g")) === "1");
    await commit(b, "g", 9);
    await commit(a, "g", 2);
    await until(() => copier.warnings.join().includes("group g has"));
    await commit(a, "g", 3);
    await until(async () => (await uncopied(b)) === "g");
    const { ask } = link.context.source;
    link.context.source.ask = (broker, api, body) =>
      api === "ListGroups"
        ? Promise.reject(new OttlaError("COORDINATOR_NOT_AVAILABLE", "down"))
        : ask(broker, api, body);
    await sleep(30_000);
    expect(await uncopied(b)).toBe("g");
    copier.kill();
    copier = mirror(a, b).run();
    await sleep(40_000);
    expect(await uncopied(b)).toBe("g");
    copier.kill();
    mirror(a, b, undefined, { hasMoved: (id) => id === "g" }).run();
    await until(async () => (await uncopied(b)) === "");
  }));

test("a queue's copy replaces a change on the standby, and a taken id is named", () =>
  onTwoSites(async ({ a, b, until }) => {
    const start = ({ admin }: Site, groupId: string, startOffset: number) =>
      admin.alterShareGroupOffsets(groupId, [{ topic: "orders", partition: 0, startOffset }]);
    const startOf = async (groupId: string) =>
      (await b.admin.listShareGroupOffsets(groupId))[0]?.startOffset;
    await fillOrders(a);
    mirror(a, b).run();
    await until(() => hasCaughtUp(b));
    await Promise.all([start(b, "q", 1), commit(b, "taken", 1)]);
    for (const id of ["q", "taken"]) await start(a, id, 7);
    await until(async () => (await uncopied(b)) === "taken");
    expect(await startOf("q")).toBe(7);
    expect((await b.admin.describeUncopied())[0].reason).toContain("delete that group");
    await b.admin.deleteGroups(["taken"]);
    await until(async () => (await uncopied(b)) === "");
    expect(await startOf("taken")).toBe(7);
  }));

test("a failover names the commits on the standby that no copier has seen", () =>
  onTwoSites(async ({ a, b, until }) => {
    await fillOrders(a);
    for (const id of ["copied", "tried"]) await commit(a, id, 5);
    const copier = mirror(a, b).run();
    await until(async () => (await offsetsOf(b, "tried")) === "5");
    copier.kill();
    await commit(b, "tried", 9);
    const operator = mirror(a, b);
    const { mirrors } = await operator.context.target.ask("describe-mirrors", {});
    await operator.failover();
    await commit(b, "copied", 6);
    expect(await ownPositions(storedGroups(operator.client), mirrors)).toEqual([
      expect.stringMatching(/^group tried .* orders-0 at 9\./),
    ]);
  }));

test.each([false, true])(
  "a copier follows only once a failover has positions; cuts: %s",
  (isConsistent) =>
    onTwoSites(async ({ a, b, until }) => {
      const write = vi.spyOn(process.stderr, "write").mockReturnValue(true);
      onTestFinished(() => write.mockRestore());
      const printed = () => write.mock.calls.map(([text]) => text).join("");
      await fillOrders(a);
      await commit(a, "g", 5);
      const link = mirror(a, b, undefined, { isConsistent });
      const copier = link.run(
        [],
        progressPrinter(link.context, { output: "table" } as MirrorOptions),
      );
      await until(() => printed().includes("following"));
      copier.kill();
      expect(printed()).toContain("waiting for groups");
      expect(await offsetsOf(b, "g")).toBe("5");
      const { mirrors } = await mirror(a, b).failover();
      expect(mirrors[0].cutMs !== undefined).toBe(isConsistent);
    }),
);

test("a value that replaces the standby's local one after a switch reaches the old primary", () =>
  onTwoSites(async ({ a, b, sleep, until }) => {
    const retain = ({ admin }: Site, value: string) =>
      admin.alterConfigs([
        {
          type: "topic",
          name: "orders",
          changes: [{ key: "retention.ms", operation: "set", value }],
        },
      ]);
    await create(a, "orders");
    const copier = mirror(a, b).run();
    await until(() => hasCaughtUp(b));
    await retain(b, "2000000");
    await mirror(b, a).demote();
    await mirror(a, b).promote();
    copier.kill();
    mirror(b, a).run();
    await until(() => hasCaughtUp(a));
    await retain(b, "9000000");
    await until(async () => (await settingsOf(a))["retention.ms"] === "9000000");
    await retain(a, "5000000");
    await retain(b, "8000000");
    await sleep(12_000);
    expect(await settingsOf(a)).toMatchObject({ "retention.ms": "5000000" });
  }));
