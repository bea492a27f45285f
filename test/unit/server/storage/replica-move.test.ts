import { expect, test } from "vitest";
import type { Ports } from "../../../../src/ports/ports.ts";
import type { PartitionLog } from "../../../../src/server/storage/log-api.ts";
import { LevelLogs } from "../../../../src/server/storage/manager/level-logs.ts";
import type { MoveHooks } from "../../../../src/server/storage/manager/replica-move.ts";
import { createMemoryPorts } from "../../../../tools/support/memory-ports.ts";
import { appendRecords, readAll, TOPIC_CONFIG } from "../../../support/storage.ts";

const REPLICA = { topic: "events", topicId: "AAAAAAAAAAAAAAAAAAAAAA", partition: 0 };
const CONFIG = { ...TOPIC_CONFIG, segmentBytes: 2_048 };
const HOOKS: MoveHooks = { onCopied: async () => undefined, whileUnused: (work) => work() };

async function open(ports: Ports): Promise<LevelLogs> {
  const logs = await LevelLogs.open(ports, { brokerId: 1, logDirs: ["/one", "/two"] });
  await logs.raiseFormat(3);
  await logs.recover();
  return logs;
}

/** A log with several segments, a raised start, and its newest batches in the journal. */
async function filled(ports: Ports) {
  const logs = await open(ports);
  const log = await logs.open(REPLICA, CONFIG);
  for (let round = 0; round < 6; round++) {
    appendRecords(log, 10);
    await log.flush();
  }
  await log.raiseLogStart(3);
  return { logs, log, content: await contentOf(log) };
}

async function contentOf(log: PartitionLog): Promise<unknown> {
  return [log.logStartOffset, (await readAll(log)).map(({ bytes }) => [...bytes].join())];
}

test("a crash or a power loss at any moment of a move leaves one complete replica", async () => {
  const homes = new Set<string | undefined>();
  for (let step = 0, isMoved = false; !isMoved; step++) {
    const memory = createMemoryPorts({ auto: false, seed: step + 1 });
    const { world } = memory;
    const { logs, content } = await world.settle(filled(memory.ports));
    void logs.move(REPLICA, "/two", HOOKS).then(() => {
      isMoved = true;
    });
    let eventsCount = 0;
    await world.runUntil(() => isMoved || eventsCount++ >= step, 60_000);
    const again = await world.settle(open(memory.restart(step % 2 ? "crash" : "power loss")));
    expect(again.lostReplicas, `step ${step}`).toEqual([]);
    expect(await world.settle(again.open(REPLICA, CONFIG).then(contentOf))).toEqual(content);
    const { disk } = memory.node;
    expect([...disk.list("/one/logs"), ...disk.list("/two/logs")]).toHaveLength(1);
    homes.add(again.pathOf(REPLICA));
  }
  expect([...homes]).toEqual(["/one", "/two"]);
});

test("a write error at any moment of a move leaves the replica complete and writable", async () => {
  for (let nth = 1, hasFailed = true; hasFailed; nth++) {
    const memory = createMemoryPorts({ auto: false, seed: nth });
    const { world } = memory;
    const { logs } = await world.settle(filled(memory.ports));
    const disarm = memory.node.disk.arm("write-error", { nth });
    const moving = logs.move(REPLICA, "/two", HOOKS);
    hasFailed = await world.settle(moving.then(() => false).catch(() => true));
    disarm();
    const log = await world.settle(logs.open(REPLICA, CONFIG));
    appendRecords(log, 1);
    await world.settle(log.flush());
    const again = await world.settle(open(memory.restart("power loss")));
    const batches = await world.settle(again.open(REPLICA, CONFIG).then((one) => readAll(one)));
    expect(batches, `write ${nth}`).toHaveLength(58);
  }
});

test("appends and a truncation during the copy reach the new directory, and it can move back", async () => {
  const memory = createMemoryPorts({ auto: false });
  await memory.world.settle(
    (async () => {
      const { logs, log } = await filled(memory.ports);
      await log.flush();
      let content: unknown;
      await logs.move(REPLICA, "/two", {
        ...HOOKS,
        async whileUnused(work) {
          await log.truncateTo(15);
          appendRecords(log, 30, { leaderEpoch: 7 });
          await log.flush();
          content = await contentOf(log);
          await work();
        },
      });
      expect(await contentOf(await logs.open(REPLICA, CONFIG))).toEqual(content);
      await logs.move(REPLICA, "/one", HOOKS);
      expect(await contentOf(await logs.open(REPLICA, CONFIG))).toEqual(content);
      expect(logs.pathOf(REPLICA)).toBe("/one");
    })(),
  );
});
