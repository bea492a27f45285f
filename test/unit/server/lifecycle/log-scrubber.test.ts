// Damage in segments that no client reads.
import { expect, test } from "vitest";
import { repairObstacle } from "../../../../src/server/lifecycle/scrub/repair-policy.ts";
import { readStoredBatches } from "../../../../src/server/storage/segments/entries.ts";
import { batchKey, isBatchKey } from "../../../../src/server/storage/segments/keys.ts";
import { loseBatchesFrom } from "../../../../tools/sim/observers/logs/stored-runs.ts";
import type { Settings } from "../../../support/memory-brokers.ts";
import { PARTITION, TwoDrives } from "../../../support/two-drives.ts";

const IDS = [1, 2, 3];
const RATE = "log.scrub.io.max.bytes.per.second";

/** The first 20 records are in a sealed segment. */
async function withSealed(ids: readonly number[], settings: Settings = {}): Promise<TwoDrives> {
  const cluster = await TwoDrives.withRecords(ids, {
    "log.roll.ms": "1000",
    "log.retention.ms": "-1",
    "log.retention.check.interval.ms": "2000",
    "log.scrub.interval.ms": "1000",
    ...settings,
  });
  await cluster.world.runFor(4_000);
  return cluster;
}

function segmentOf(cluster: TwoDrives, id: number) {
  const { disk } = cluster.machine(id).node;
  const path = `/one/logs/${disk.list("/one/logs")[0]}/${"0".repeat(20)}`;
  return { disk, path, store: disk.store(path, false) };
}

/** Changes one byte of the batch at `offset`. */
function flip(cluster: TwoDrives, id: number, offset: number, at = -2): void {
  const { store } = segmentOf(cluster, id);
  const [entry] = store.snapshot({ gte: batchKey(offset) });
  if (entry === undefined) throw new Error(`no entry holds offset ${offset}`);
  const changed = { key: entry.key, value: entry.value.slice() };
  const { bytes } = readStoredBatches(changed).find(({ header }) => header.baseOffset === offset)!;
  bytes.set(bytes.with(at, 77));
  store.perform([{ type: "put", ...changed }], true);
}

function batchesOf(cluster: TwoDrives, id: number) {
  const entries = [...segmentOf(cluster, id).store.entries()];
  return entries.filter(({ key }) => isBatchKey(key)).flatMap(readStoredBatches);
}

const saidCount = (cluster: TwoDrives, id: number, words: string): number =>
  cluster.machine(id).logs.filter(({ message }) => message.includes(words)).length;

const DAMAGE: Record<string, (cluster: TwoDrives, id: number) => void> = {
  "a changed record": (cluster, id) => flip(cluster, id, 7),
  "a changed leader epoch": (cluster, id) => flip(cluster, id, 7, 15),
  "a missing last batch": (cluster, id) => loseBatchesFrom(segmentOf(cluster, id).store, 19),
};

test.each(Object.keys(DAMAGE))("a follower with %s is copied again", async (kind) => {
  const cluster = await withSealed(IDS);
  const id = IDS.find((each) => each !== cluster.state()?.leader) as number;
  const before = batchesOf(cluster, id);
  DAMAGE[kind]?.(cluster, id);
  await cluster.until(() => saidCount(cluster, id, "replica quarantined") === 1);
  await cluster.produce(1);
  await cluster.inSync();
  await cluster.world.runFor(4_000);
  expect(batchesOf(cluster, id)).toEqual(expect.arrayContaining(before));
  expect(saidCount(cluster, id, "scrubber found")).toBe(1);
});

test.each(Object.keys(DAMAGE))(
  "%s in the active segment is found after a clean restart",
  async (kind) => {
    const cluster = await TwoDrives.withRecords(IDS, { "log.scrub.interval.ms": "1000" });
    await cluster.world.settle(cluster.broker(2).shutdown());
    cluster.crash(2);
    const before = batchesOf(cluster, 2);
    DAMAGE[kind]?.(cluster, 2);
    await cluster.run([2]);
    await cluster.until(() => saidCount(cluster, 2, "replica quarantined") === 1);
    await cluster.inSync();
    await cluster.world.settle(cluster.broker(2).shutdown());
    expect(batchesOf(cluster, 2)).toEqual(before);
    expect(saidCount(cluster, 2, "scrubber found")).toBe(1);
  },
);

test("a log that a full disk kept from a pass does not wait for the next one", async () => {
  const cluster = await withSealed([1], { "log.scrub.interval.ms": "86400000" });
  const { disk } = cluster.machine(1).node;
  flip(cluster, 1, 7);
  disk.full = true;
  await cluster.world.runFor(35_000);
  expect(saidCount(cluster, 1, "scrubber found")).toBe(0);
  disk.full = false;
  await cluster.until(() => saidCount(cluster, 1, "scrubber found") === 1);
});

test("a damaged leader hands over before it is copied again", async () => {
  const cluster = await withSealed(IDS);
  const id = cluster.state()?.leader as number;
  flip(cluster, id, 7);
  await cluster.until(() => saidCount(cluster, id, "replica quarantined") === 1);
  expect([id, -1]).not.toContain(cluster.state(id)?.leader);
  await cluster.produce(1);
  await cluster.inSync();
});

test("a single replica is reported and stays online until the records are deleted", async () => {
  const cluster = await withSealed([1]);
  const { meter } = cluster.machine(1);
  const damagedCount = (): unknown => meter.collect().get("ottla_storage_damaged_replicas{}");
  flip(cluster, 1, 7);
  await cluster.world.runFor(30_000);
  expect(saidCount(cluster, 1, "scrubber found")).toBe(1);
  expect(damagedCount()).toBe(1);
  await cluster.produce(1);
  const deletion = cluster.broker(1).deleteRecords([{ ...PARTITION, beforeOffset: 8 }], 5_000);
  await cluster.world.settle(deletion);
  await cluster.world.runFor(21_000);
  expect(damagedCount()).toBe(0);
  expect(saidCount(cluster, 1, "offline")).toBe(0);
});

test("replicas that find damage at the same moment repair one after the other", async () => {
  const cluster = await withSealed(IDS);
  const followers = IDS.filter((id) => id !== cluster.state()?.leader);
  for (const id of followers) flip(cluster, id, 5 + id);
  let rebuildingMost = 0;
  await cluster.until(() => {
    const rebuilt = followers.filter((id) => saidCount(cluster, id, "replica quarantined") === 1);
    const rebuilding = rebuilt.filter((id) => !cluster.state(id)?.isr.includes(id));
    rebuildingMost = Math.max(rebuildingMost, rebuilding.length);
    return rebuilt.length === 2;
  });
  expect(rebuildingMost).toBe(1);
  await cluster.inSync();
});

test("a read error that passes is not damage", async () => {
  const cluster = await withSealed([1]);
  const { disk, path } = segmentOf(cluster, 1);
  disk.arm("read-error", { path });
  await cluster.world.runFor(10_000);
  expect([disk.faultsCount, saidCount(cluster, 1, "scrubber found")]).toEqual([1, 0]);
});

test("the rate limits the scrubber, and 0 turns it off", async () => {
  for (const [rate, foundCounts] of [
    ["0", [0, 0]],
    ["50000", [0, 1]],
  ] as const) {
    const cluster = await withSealed([1], { [RATE]: rate });
    flip(cluster, 1, 7);
    for (const foundCount of foundCounts) {
      await cluster.world.runFor(15_000);
      expect(saidCount(cluster, 1, "scrubber found")).toBe(foundCount);
    }
  }
});

test.each([
  { isr: [1, 2, 3], leader: 1, minIsr: 2, waits: false },
  { isr: [2, 3], leader: 2, minIsr: 2, waits: false },
  { isr: [1, 2], leader: 2, minIsr: 2, waits: true },
  { isr: [1, 2], leader: 2, minIsr: 1, waits: false },
  { isr: [1], leader: 1, minIsr: 1, waits: true },
  { isr: [2, 3], leader: -1, minIsr: 1, waits: true },
])("ISR $isr, leader $leader, min $minIsr: the repair of 1 waits: $waits", (row) => {
  expect(repairObstacle({ ...row, replicas: IDS }, 1, row.minIsr) !== undefined).toBe(row.waits);
});
