import { expect, test } from "vitest";
import { pointId } from "../../../../../src/core/tier/keys.ts";
import {
  choosePoint,
  type PointChoice,
} from "../../../../../src/server/backup/restore/choose-point.ts";
import { lacksOf } from "../../../../../src/server/backup/restore/core/inventory.ts";
import { memoryBucket } from "./memory-bucket.ts";
import { contentsOf, type TopicInPoint } from "./points.ts";

const idOf = (index: number): string => pointId(index * 1_000, new Uint8Array(1));
const KEPT = { name: "kept" };
const name = "orders";

async function history(
  count: number,
  topicsAt: (index: number) => TopicInPoint[],
  clusterAt = (_: number) => "source",
) {
  const { bucket, objects, reads } = memoryBucket();
  for (let index = 0; index < count; index++) {
    const own = memoryBucket(clusterAt(index), objects).bucket;
    const contents = contentsOf(topicsAt(index));
    const counts = {
      createdMs: 0,
      metadataVersion: 9,
      topicsCount: contents.partitions.length,
      partitionsCount: 0,
      sizeBytes: 0,
    };
    await own.writePoint(
      { id: idOf(index), clusterId: own.clusterId, incomplete: null, ...counts },
      contents,
    );
    for (const at of contents.partitions) objects.set(own.keyOf(at, "object"), new Uint8Array());
  }
  const choose = (choice: PointChoice = {}) =>
    choosePoint(bucket.store, bucket.crc32c, "target", choice);
  const damage = (index: number, kind: "contents" | "point") =>
    objects.set(bucket.pointKey(idOf(index), kind), new Uint8Array(9));
  return { bucket, choose, damage, objects, reads };
}

test.each<[string, (index: number) => TopicInPoint[]]>([
  ["topic", () => []],
  ["replaced", () => [{ name, id: "new", end: 5_000 }]],
  ["excluded", () => [{ name, end: null }]],
  ["truncated", (index) => [{ name, epoch: 1, end: index - 5 }]],
  ["purged", () => [{ name, start: 411, end: 411 }]],
])("finds the last point before %s with few reads of 1,000 points", async (kind, later) => {
  const { choose, reads } = await history(1_000, (index) => [
    KEPT,
    ...(index <= 411 ? [{ name, end: index }] : later(index)),
  ]);
  const { lacks, notes } = await choose();
  expect(lacks).toEqual([{ kind, name, point: idOf(411) }]);
  expect(notes).toEqual([expect.stringContaining(idOf(411))]);
  expect(reads.length).toBeLessThan(70);
});

test("a mirror that was rewound, and has grown past its old end, lacks the old records", () => {
  const point = (end: number, rewind?: object) => {
    const topic = { id: name, leaderEpoch: 0, rewind, logs: [{ start: 0, stableEnd: end, end }] };
    return { id: `to ${end}`, topics: new Map([[name, topic]]), users: new Set(), acls: new Set() };
  };
  const rewind = { epoch: 1, endOffsets: [5] };
  const points = [point(30, rewind), point(20, rewind), point(10)];
  expect(lacksOf(points, false)).toEqual([{ kind: "truncated", name, point: "to 10" }]);
});

test("growth and retention cause no warning", async () => {
  const { choose, reads } = await history(1_000, (start) => [{ name, start, end: start + 9 }]);
  expect((await choose()).notes).toEqual([]);
  expect(reads.length).toBeLessThan(20);
});

test("finds a topic that only one point has", async () => {
  const { choose } = await history(300, (index) => (index === 111 ? [KEPT, { name }] : [KEPT]));
  expect((await choose()).lacks).toEqual([{ kind: "topic", name, point: idOf(111) }]);
  expect((await choose({ topic: name })).notes[0]).toContain(`${idOf(111)} is the last point`);
});

test("a topic that came back after a pause has its predecessor named", async () => {
  const { choose } = await history(3, (index) =>
    index === 1 ? [KEPT] : [KEPT, { name, id: `id${index}` }],
  );
  expect((await choose({ topic: name })).lacks).toEqual([
    { kind: "replaced", name, point: idOf(0) },
  ]);
});

test("a wiped cluster's point must be asked for", async () => {
  const { choose } = await history(50, (index) => [{ name, id: index < 7 ? "old" : "new" }]);
  await expect(choose()).rejects.toThrow(`--point ${idOf(6)} for the earlier data`);
  expect((await choose({ point: idOf(49) })).lacks).toMatchObject([{ point: idOf(6) }]);
});

test("a wiped cluster whose topic was restored has its newest point chosen", async () => {
  const { choose } = await history(2, (index) => [
    { name, id: `id${index}`, epoch: index * 100_000 },
  ]);
  expect((await choose()).summary.id).toBe(idOf(1));
});

test("a cluster that came back with a new id has the old one's point named", async () => {
  const { choose } = await history(
    2,
    (index) => (index === 0 ? [KEPT, { name }] : [{ name, id: "new" }]),
    (index) => ["source", "target"][index],
  );
  const old = `point ${idOf(0)} of cluster source has`;
  expect((await choose({ topic: name })).notes[0]).toContain(old);
  expect((await choose({ clusterId: "target" })).notes[0]).toContain(old);
  await expect(choose({ topic: KEPT.name })).rejects.toThrow(old);
});

test.each([
  ["contents", 1],
  ["point", 2],
] as const)("a damaged .%s needs --allow-missing only in the newest point", async (kind, index) => {
  const { choose, damage } = await history(3, () => [KEPT]);
  damage(0, kind);
  expect((await choose()).summary.id).toBe(idOf(2));
  damage(2, kind);
  await expect(choose()).rejects.toThrow("--allow-missing");
  const { notes, summary } = await choose({ allowMissing: true });
  expect([summary.id, notes[0]]).toEqual([idOf(index), expect.stringContaining(idOf(2))]);
});

test("a newer point without a summary is named, and can be restored", async () => {
  const { bucket, choose, objects } = await history(2, () => [KEPT]);
  objects.delete(bucket.pointKey(idOf(1), "point"));
  expect((await choose()).notes).toEqual([expect.stringContaining(idOf(1))]);
  expect((await choose({ point: idOf(1), allowMissing: true })).summary.topicsCount).toBe(1);
});

test.each([
  [
    "an earlier point, and has the old end again",
    [5, 10],
    [{ kind: "restored", name, point: idOf(1) }],
  ],
  ["an earlier point", [5, 6], [{ kind: "restored", name, point: idOf(1) }]],
  ["an earlier point, and has grown", [5, 15], [{ kind: "restored", name, point: idOf(1) }]],
])("a topic that was restored from %s does not count as replaced", async (_, ends, lacks) => {
  const { choose } = await history(4, (index) => [
    KEPT,
    { name, end: [5, 10, ...ends][index], ...(index > 1 && { id: "new", epoch: 100_000 }) },
  ]);
  expect((await choose()).lacks).toEqual(lacks);
});

test("an incomplete point restores the topics that it is known to hold whole", async () => {
  const { bucket, choose } = await history(1, () => [KEPT, { name }]);
  await bucket.writeSummary({ ...(await bucket.readSummary(idOf(0))), incomplete: "offline" });
  await expect(choose({ topic: KEPT.name })).rejects.toThrow("--allow-incomplete");
  await bucket.writeContents(idOf(0), {
    ...contentsOf([KEPT, { name }]),
    incompleteTopics: [name],
  });
  expect((await choose({ topic: KEPT.name })).notes).toEqual([]);
  await expect(choose({ topic: name })).rejects.toThrow("--allow-incomplete");
  await expect(choose()).rejects.toThrow("--allow-incomplete");
});
