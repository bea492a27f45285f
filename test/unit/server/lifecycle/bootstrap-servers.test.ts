import { describe, expect, test } from "vitest";
import { parseBrokerConfig } from "../../../../src/core/config/parse-broker-config.ts";
import { BOOTSTRAP_SERVERS as KEY } from "../../../../src/core/config/quorum-bootstrap.ts";
import { resolveOwnBootstrapServer } from "../../../../src/main/own-bootstrap-server.ts";
import { MemoryBrokers, type Settings } from "../../../support/memory-brokers.ts";

const THREE = { [KEY]: "node-1:9392,node-2:9392,node-3:9392", "cluster.id": "shared" };
const WILDCARD = { listeners: "INTERNAL://:9392,PLAINTEXT://:9092" };

describe("a new cluster", () => {
  test.each(["123", "132", "213", "231", "312", "321"])(
    "forms once when the nodes start in the order %s",
    async (order) => {
      const cluster = new MemoryBrokers(THREE);
      const [first, second, last] = [...order].map(Number) as [number, number, number];
      for (const id of [first, second]) {
        await cluster.start(id);
        await cluster.world.runFor(5_000);
        expect(cluster.broker(id).quorumStatus().role).toBe("unformed");
        expect(cluster.logOf(id)).toContain(`node-${last}:9392 (no answer)`);
      }
      await cluster.start(last);
      await cluster.until(() =>
        [1, 2, 3].every((id) => cluster.broker(id).liveBrokers().length === 3),
      );
      for (const id of [1, 2, 3]) expect(cluster.voterIdsOf(id)).toEqual([1, 2, 3]);
    },
  );

  test("nodes that listen on every interface register under their listed hosts", async () => {
    const cluster = new MemoryBrokers({ ...THREE, ...WILDCARD });
    await cluster.run([1, 2, 3]);
    const { brokers } = cluster.broker(1).image();
    for (const id of [1, 2, 3]) {
      expect(brokers.get(id)?.endpoints).toContainEqual({
        name: "PLAINTEXT",
        host: `node-${id}`,
        port: 9092,
      });
    }
  });

  test("does not form of nodes with the same id, and the log says why", async () => {
    const cluster = new MemoryBrokers(THREE);
    for (const id of [1, 2, 3]) await cluster.start(id, { "node.id": id === 3 ? "3" : "1" });
    await cluster.world.runFor(5_000);
    for (const id of [1, 2, 3]) expect(cluster.voterIdsOf(id)).toEqual([]);
    expect(cluster.logOf(1)).toContain("another node with node.id 1");
    expect(cluster.logOf(3)).toContain("give each its own node.id");
  });

  test("a node that lists only itself starts alone, and another that lists it observes", async () => {
    const cluster = new MemoryBrokers({ [KEY]: "node-1:9392" });
    await cluster.run([1]);
    await cluster.run([2]);
    expect(cluster.voterIdsOf(2)).toEqual([1]);
  });

  test("a node without the controller role does not found a cluster", async () => {
    const cluster = new MemoryBrokers({ [KEY]: "node-1:9392", "process.roles": "broker" });
    await cluster.start(1);
    await cluster.world.runFor(5_000);
    expect(cluster.voterIdsOf(1)).toEqual([]);
  });

  test("reaching itself at a single address does not make a node found a cluster", async () => {
    const cluster = new MemoryBrokers({ [KEY]: "node-1:9392", ...WILDCARD });
    await cluster.start(1);
    await cluster.world.runFor(5_000);
    expect(cluster.voterIdsOf(1)).toEqual([]);
    expect(cluster.logOf(1)).toContain("may be shared with other nodes");
  });
});

describe("an existing cluster", () => {
  test.each([{}, WILDCARD])("restarts while a listed node is down (%j)", async (listeners) => {
    const cluster = new MemoryBrokers({ ...THREE, ...listeners });
    await cluster.run([1, 2, 3]);
    await cluster.autoCreate(1, "events");
    cluster.crash(1, 2, 3);
    await cluster.run([2, 3]);
    expect(cluster.topicsOf(3)).toEqual(["events"]);
    await cluster.run([1]);
    expect(cluster.voterIdsOf(1)).toEqual([1, 2, 3]);
  });

  test("keeps a voter that has not answered for more than five minutes", async () => {
    const cluster = new MemoryBrokers(THREE);
    await cluster.run([1, 2, 3]);
    cluster.crash(1, 2, 3);
    await cluster.run([2, 3]);
    await cluster.world.runFor(6 * 60_000);
    expect(cluster.voterIdsOf(2)).toEqual([1, 2, 3]);
  });

  test("takes back a voter with an empty disk", async () => {
    const cluster = new MemoryBrokers(THREE);
    await cluster.run([1, 2, 3]);
    await cluster.autoCreate(1, "events");
    cluster.crash(1);
    await cluster.run([1], { "log.dirs": "/empty" });
    expect(cluster.topicsOf(1)).toEqual(["events"]);
    expect(cluster.broker(1).quorumStatus().role).not.toBe("observer");
  });

  test.each(["broker", "broker,controller"])(
    "an unlisted node with process.roles=%s observes, also while a voter is down",
    async (roles) => {
      const cluster = new MemoryBrokers(THREE);
      await cluster.start(4, { "process.roles": roles });
      await cluster.run([1, 2, 3]);
      await cluster.ready(4);
      cluster.crash(1);
      await cluster.run([5], { "process.roles": roles });
      for (const id of [4, 5]) {
        expect(cluster.broker(id).quorumStatus().role).toBe("observer");
        expect(cluster.voterIdsOf(id)).toEqual([1, 2, 3]);
      }
    },
  );

  test("an unlisted node that cannot know its own host stops", async () => {
    const cluster = new MemoryBrokers(THREE);
    await cluster.run([1, 2, 3]);
    // The broker may end before its start has settled.
    cluster.start(4, WILDCARD).catch(() => undefined);
    await cluster.until(() => cluster.machine(4).fatals.length > 0);
    expect(cluster.machine(4).fatals).toEqual(["the broker does not know its own address"]);
  });

  test("a node that was a cluster of its own is refused, and can grow as the message says", async () => {
    const cluster = new MemoryBrokers();
    await cluster.run([1]);
    await cluster.autoCreate(1, "events");
    cluster.crash(1);
    await expect(cluster.start(1, { [KEY]: THREE[KEY] })).rejects.toMatchObject({
      code: "INVALID_CONFIG",
      message: expect.stringContaining("controller.quorum.voters=1@"),
    });
    cluster.crash(1);
    const voters = "1@node-1:9392,2@node-2:9392,3@node-3:9392";
    await cluster.run([1, 2, 3], { "controller.quorum.voters": voters });
    await cluster.world.runFor(1_000);
    cluster.crash(1, 2, 3);
    await cluster.run([1, 2, 3], { [KEY]: THREE[KEY] });
    expect(cluster.topicsOf(3)).toEqual(["events"]);
  });

  test("a node that was a cluster of its own opens if it lists only itself", async () => {
    const cluster = new MemoryBrokers();
    await cluster.run([1]);
    await cluster.autoCreate(1, "events");
    cluster.crash(1);
    await cluster.run([1], { [KEY]: "node-1:9392" });
    expect(cluster.topicsOf(1)).toEqual(["events"]);
  });
});

describe("the setting", () => {
  const parse = (settings: Settings) =>
    parseBrokerConfig(new Map(Object.entries({ "log.dirs": "/data", ...WILDCARD, ...settings })));

  test("ignores listener names and repeated addresses, and yields to controller.quorum.voters", () => {
    expect(parse({ [KEY]: "CONTROLLER://A:1, a:1" }).bootstrapServers).toEqual([
      { host: "a", port: 1 },
    ]);
    const both = { ...THREE, "node.id": "1", "controller.quorum.voters": "1@a:1" };
    expect(parse(both).bootstrapServers).toEqual([]);
  });

  test.each([
    ["a", KEY],
    ["1@a:9093", KEY],
    ["a:9093,b:9093", "node.id"],
  ])("%s is refused for %s", (value, field) => {
    expect(() => parse({ [KEY]: value })).toThrow(expect.objectContaining({ field }));
  });

  test.each([
    [["10.0.0.1"], true],
    [["10.0.0.1", "10.0.0.2"], false],
    [["10.96.0.7"], false],
    [[], false],
  ])("a single name that resolves to %j is this node: %s", async (resolved, isOwn) => {
    const addresses = { resolve: () => Promise.resolve(resolved), local: () => ["10.0.0.1"] };
    const config = await resolveOwnBootstrapServer(parse({ [KEY]: "kafka:9392" }), addresses);
    expect(config.bootstrapServers).toHaveLength(isOwn ? 0 : 1);
  });
});
