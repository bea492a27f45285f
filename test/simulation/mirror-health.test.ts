/** What a standby says about the things that it lacks, and what a switch does to settings. */
import { expect, onTestFinished, test, vi } from "vitest";
import { storeStartPositions } from "../../src/cli/mirror/start-positions.ts";
import { warnOfOtherLimit } from "../../src/cli/topic/topic-mirror.ts";
import { ClusterClient } from "../../src/client/cluster/cluster-client.ts";
import { OttlaError } from "../../src/core/model/errors.ts";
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

async function settingsOf({ admin }: Site): Promise<Record<string, string | null>> {
  const [{ entries }] = await admin.describeConfigs([{ type: "topic", name: "orders" }]);
  const own = entries.filter(({ source }) => source === "DYNAMIC_TOPIC_CONFIG");
  return Object.fromEntries(own.map(({ key, value }) => [key, value]));
}

test("the command and the copier warn of a copied limit that no longer bounds the mirror", () =>
  onTwoSites(async ({ a, b, until }) => {
    const write = vi.spyOn(process.stderr, "write").mockReturnValue(true);
    onTestFinished(() => write.mockRestore());
    await a.admin.createTopics([{ name: "orders", configs: { "retention.bytes": "5000" } }]);
    mirror(a, b).run();
    await until(() => hasCaughtUp(b));
    const changes = [{ key: "retention.ms", operation: "set", value: "-1" }] as const;
    await b.admin.alterConfigs([{ type: "topic", name: "orders", changes }]);
    for (const { admin } of [a, b]) await warnOfOtherLimit(admin, "orders", changes);
    const warning = "applies retention.bytes=5000 only if you set that";
    expect(write.mock.calls.map(([text]) => text)).toEqual([expect.stringContaining(warning)]);
    expect(JSON.stringify(await mirror(a, b).plan())).toContain(warning);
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
