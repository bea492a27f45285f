import { beforeEach, expect, test } from "vitest";
import { parseBrokerConfig } from "../../../../src/core/config/parse-broker-config.ts";
import { Broker } from "../../../../src/server/broker/broker.ts";
import { chooseRaftDirectory } from "../../../../src/server/storage/raft/directory.ts";
import type { RaftMark } from "../../../../src/server/storage/raft/mark.ts";
import { createMemoryPorts, type MemoryPorts } from "../../../../tools/support/memory-ports.ts";

let memory: MemoryPorts;
beforeEach(() => {
  memory = createMemoryPorts({ auto: false });
});

function start(logDirs: string): Promise<Broker> {
  const config = parseBrokerConfig(
    new Map([
      ["node.id", "1"],
      ["log.dirs", logDirs],
      ["listeners", "INTERNAL://node-1:9392,PLAINTEXT://node-1:9092"],
      ["controller.quorum.voters", "1@node-1:9392"],
      ["default.replication.factor", "1"],
      ["auto.create.topics.enable", "true"],
    ]),
  );
  return memory.world.settle(Broker.start(memory.ports, config));
}

/** A life of the broker in which it served, and what topics it knew. */
async function live(logDirs: string, topic?: string): Promise<readonly string[]> {
  const { world } = memory;
  const broker = await start(logDirs);
  expect(await world.runUntil(() => broker.health().ready, 60_000)).toBe(true);
  if (topic !== undefined) await world.settle(broker.topics([topic], true));
  await world.runFor(1_000);
  const names = [...broker.image().topicIds.keys()];
  await world.settle(broker.shutdown());
  memory.restart();
  return names;
}

test("the metadata log is found wherever its directory stands in log.dirs", async () => {
  await live("/a", "events");
  expect(await live("/b,/a")).toEqual(["events"]);
  expect(await live("/a,/b")).toEqual(["events"]);
});

test("a sole voter whose metadata log is gone refuses to start, and finds it again", async () => {
  await live("/a,/b", "events");
  await expect(start("/b")).rejects.toMatchObject({
    code: "DIRECTORY_DAMAGED",
    message: expect.stringContaining("none of them holds the metadata log"),
  });
  memory.restart();
  // What the refused life left in /b is empty.
  expect(await live("/b,/a")).toEqual(["events"]);
});

test("two metadata logs that were both in use are refused by name", () => {
  const fresh: RaftMark = {
    brokerId: 1,
    directoryId: "d",
    renewed: false,
    term: 0,
    votedFor: undefined,
    lastIndex: 0,
    lastTerm: undefined,
  };
  const used = { ...fresh, term: 3, lastIndex: 70, lastTerm: 3 };
  const choose = (...marks: readonly (RaftMark | undefined)[]): string =>
    chooseRaftDirectory(marks.map((mark, index) => ({ path: `/${index}`, mark })));
  expect(choose(undefined, undefined)).toBe("/0");
  expect(choose(undefined, fresh)).toBe("/1");
  expect(choose(fresh, undefined, used)).toBe("/2");
  expect(() => choose(used, fresh, { ...used, lastIndex: 90 })).toThrow(
    /\/0 \(term 3, up to entry 70\) and \/2 \(term 3, up to entry 90\)/,
  );
});
