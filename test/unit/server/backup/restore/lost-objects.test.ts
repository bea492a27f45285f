import { describe, expect, test } from "vitest";
import { crc32c } from "../../../../../src/adapters/codecs/codec-packages.ts";
import { text, utf8 } from "../../../../../src/core/base/bytes.ts";
import { Prng } from "../../../../../src/core/base/prng.ts";
import {
  encodeOffsetKey,
  encodeOffsetValue,
} from "../../../../../src/core/group/offsets-topic/records.ts";
import { stateRecord } from "../../../../../src/core/group/share/records.ts";
import { EMPTY_IMAGE } from "../../../../../src/core/metadata/image.ts";
import {
  type Batch,
  isControl,
  lastOffset,
  placeBatch,
  readBatchHeader,
  splitBatches,
  withTransactional,
  writeBatchHeader,
} from "../../../../../src/core/record/batch.ts";
import { buildMarker, readMarker } from "../../../../../src/core/record/markers.ts";
import { BatchBuilder, type RecordHeader } from "../../../../../src/core/record/records.ts";
import { highestIdRecord } from "../../../../../src/core/registry/records.ts";
import { ProducerStates } from "../../../../../src/core/replica/producer-states.ts";
import { objectName } from "../../../../../src/core/tier/keys.ts";
import { LogObjectBuilder } from "../../../../../src/core/tier/log-object.ts";
import { type ObjectEntry, spanOfPage } from "../../../../../src/core/tier/manifest.ts";
import { checkTopics } from "../../../../../src/server/backup/restore/all-partitions.ts";
import { readPieces } from "../../../../../src/server/backup/restore/backup-reader.ts";
import { knownGaps } from "../../../../../src/server/backup/restore/check-partition.ts";
import { LogMender } from "../../../../../src/server/backup/restore/core/log-mender.ts";
import { planCluster, pointOf } from "../../../../../src/server/backup/restore/core/plan.ts";
import { configIn } from "../../../../../src/server/backup/restore/core/topic-settings.ts";
import { checkLayout } from "../../../../../src/server/backup/restore/layout.ts";
import { copyPartition } from "../../../../../src/server/backup/restore/partition-copy.ts";
import { queueHolds } from "../../../../../src/server/backup/restore/queue-holds.ts";
import { readAhead } from "../../../../../src/server/backup/restore/read-ahead.ts";
import { Semaphore } from "../../../../../src/server/concurrency/semaphore.ts";
import { trimObject } from "../../../../../src/server/tiering/upload/erased-records.ts";
import { memoryBucket } from "./memory-bucket.ts";
import { contentsOf } from "./points.ts";

const AT = { topicId: "topic", partition: 0 };
const OBJECT_BATCHES_COUNT = 4;

function record(
  value: Uint8Array,
  producerId = -1,
  key: Uint8Array | null = null,
  headers: RecordHeader[] = [],
): Batch {
  const builder = new BatchBuilder(0);
  builder.append({ timestamp: 1, key, value, headers });
  const bytes = builder.seal({
    codec: "none",
    producerId,
    producerEpoch: 0,
    baseSequence: -1,
    crc32c,
  });
  writeBatchHeader(bytes, withTransactional(readBatchHeader(bytes), producerId >= 0), crc32c);
  return { bytes, header: readBatchHeader(bytes) };
}

function logOf(count: number, batchOf: () => Batch): Batch[] {
  return Array.from({ length: count }, (_, baseOffset) =>
    placeBatch(batchOf(), { baseOffset, leaderEpoch: 1 }),
  );
}

function transactionsOf(log: readonly Batch[]) {
  const producers = new ProducerStates();
  return { ended: log.flatMap((batch) => producers.apply(batch) ?? []), producers };
}

/** The first object is in a page. Those from `tailOffset` on are the tail, whose footers know no later abort. */
async function stored(log: readonly Batch[], tailOffset = log.length) {
  const { bucket, objects, reads } = memoryBucket();
  const nameOf = (kind: "log" | "manifest" | "page", offset: number) =>
    objectName(kind, offset, { leaderEpoch: 1, revision: offset }, new Uint8Array(1));
  const entries: ObjectEntry[] = [];
  for (let from = 0; from < log.length; from += OBJECT_BATCHES_COUNT) {
    const to = from + OBJECT_BATCHES_COUNT;
    const builder = new LogObjectBuilder(crc32c);
    for (const batch of log.slice(from, to)) builder.add(batch);
    const aborted = transactionsOf(from < tailOffset ? log : log.slice(0, to)).ended.filter(
      ({ committed, firstOffset, markerOffset }) =>
        !committed && firstOffset < to && markerOffset >= from,
    );
    const producers = transactionsOf(log.slice(0, to)).producers.entries();
    const { entry, parts } = builder.finish(nameOf("log", from), { aborted, producers });
    await bucket.store.put(bucket.keyOf(AT, entry.name), parts);
    entries.push(entry);
  }
  const keys = [...objects.keys()];
  const tail = entries.splice(tailOffset / OBJECT_BATCHES_COUNT);
  const [page, manifest, paged] = [
    nameOf("page", 0),
    nameOf("manifest", tailOffset),
    entries.splice(0, 1),
  ];
  await bucket.writePage(AT, page, { objects: paged });
  await bucket.writeManifest(AT, manifest, {
    pages: [spanOfPage(page, paged)],
    objects: entries,
    epochs: [],
  });
  const backup = { ...AT, startOffset: 0, endOffset: log.length, manifest, tail, sizeBytes: 0 };
  const restore = async (isRegistry = false) => {
    const { pieces } = await checkLayout(bucket, backup, true);
    const mender = new LogMender({ from: 0, to: log.length, crc32c, isRegistry });
    const batches: Batch[] = [];
    for await (const chunk of readPieces(bucket, backup, pieces))
      batches.push(...mender.add(chunk));
    batches.push(...mender.finish());
    expect([...batches.map(({ header }) => header.baseOffset), log.length]).toEqual([
      0,
      ...batches.map(({ header }) => lastOffset(header) + 1),
    ]);
    return { batches, mender, known: await knownGaps(bucket, backup, pieces) };
  };
  return {
    backup,
    bucket,
    keys,
    objects,
    reads,
    restore,
    page: bucket.keyOf(AT, page),
    manifest: bucket.keyOf(AT, manifest),
  };
}

describe.each([10, 300_000])("objects with records of %i bytes", (valueBytes) => {
  const log = logOf(12, () => record(new Uint8Array(valueBytes)));
  const batchBytes = log[0].bytes.length;
  type Damage = (store: Awaited<ReturnType<typeof stored>>) => unknown;
  const lose =
    (index: number): Damage =>
    ({ keys, objects }) =>
      objects.delete(keys[index]);
  const cut =
    (end: number): Damage =>
    ({ keys, objects }) =>
      objects.set(keys[1], objects.get(keys[1]).slice(0, end));
  const flip =
    (at: number): Damage =>
    ({ keys, objects }) => {
      objects.get(keys[1])[at] ^= 64;
    };
  const manifest: Damage = (store) => store.objects.delete(store.manifest);

  test.each<[string, Damage[], string, string]>([
    ["the first is lost", [lose(0)], "0-4", "0-4"],
    ["the last is lost", [lose(2)], "8-12", "8-12"],
    ["one is truncated", [cut(2 * batchBytes + 5)], "6-8", "6-8"],
    ["one is empty", [cut(0)], "4-8", "4-8"],
    ["a footer is truncated", [cut(-9)], "", ""],
    ["a record is corrupt", [flip(batchBytes + 70)], "5-6", ""],
    ["a leader epoch is corrupt", [flip(batchBytes + 12)], "", ""],
    ["a page is lost", [({ objects, page }) => objects.delete(page)], "", ""],
    ["the manifest is lost", [manifest], "", ""],
    ["the manifest and an object are lost", [manifest, lose(1)], "4-8", "4-8"],
    ["the manifest is lost, and one is truncated", [manifest, cut(batchBytes)], "5-8", "5-8"],
  ])("%s", async (_, damages, gaps, knownBefore) => {
    const store = await stored(log);
    for (const damage of damages) damage(store);
    const { batches, known, mender } = await store.restore();
    const texts = [mender.gaps, known].map((all) =>
      all.map(({ from, to }) => `${from}-${to}`).join(),
    );
    expect(texts).toEqual([gaps, knownBefore]);
    expect(batches.filter(({ bytes }) => readBatchHeader(bytes).leaderEpoch > 1)).toEqual([]);
  });
});

test("no aborted record becomes visible, and every committed one is visible or listed", async () => {
  const visibleIn = (log: readonly Batch[]): number[] =>
    transactionsOf(log)
      .ended.filter(({ committed }) => committed)
      .flatMap(({ firstOffset, markerOffset, producerId }) =>
        log
          .filter(({ header }) => header.producerId === producerId && !isControl(header))
          .map(({ header }) => header.baseOffset)
          .filter((offset) => offset >= firstOffset && offset < markerOffset),
      );
  for (let seed = 1; seed <= 200; seed++) {
    const prng = new Prng(seed);
    let offset = 0;
    const log = logOf(40, () => {
      const isEnd = offset++ >= 34;
      const producerId = isEnd ? offset % 6 : prng.below(1 + (seed % 6));
      const marker = {
        producerId,
        producerEpoch: 0,
        committed: prng.below(2) === 0,
        coordinatorEpoch: 0,
      };
      return isEnd || prng.below(3) === 0
        ? buildMarker(marker, 1, crc32c)
        : record(utf8("v"), producerId);
    });
    const { keys, manifest, objects, restore } = await stored(
      log,
      OBJECT_BATCHES_COUNT * (1 + prng.below(10)),
    );
    for (const key of [...keys, manifest]) {
      const bytes = objects.get(key);
      const [how, at] = [prng.below(8), prng.below(Math.min(400, bytes.length))];
      if (how === 0) objects.delete(key);
      if (how === 1) objects.set(key, bytes.slice(0, at));
      if (how === 2) bytes[at] ^= 1;
    }
    const { batches, mender } = await restore();
    const [before, after] = [visibleIn(log), visibleIn(batches)];
    const isListed = (at: number) =>
      [...mender.gaps, ...mender.hidden].some(({ from, to }) => from <= at && at < to);
    expect(
      after.filter((at) => !before.includes(at)),
      `seed ${seed}`,
    ).toEqual([]);
    expect(
      before.filter((at) => !after.includes(at) && !isListed(at)),
      `seed ${seed}`,
    ).toEqual([]);
  }
});

test("the registry skips the ids that lost records may have had", async () => {
  const [key, value] = highestIdRecord(".", 7);
  const { keys, objects, restore } = await stored(
    logOf(8, () => record(utf8(value), -1, utf8(key))),
  );
  objects.delete(keys[1]);
  expect(text((await restore(true)).batches[4].bytes)).toContain('"id":11');
});

test("a small object costs one request", async () => {
  const { keys, reads, restore } = await stored(logOf(12, () => record(utf8("v"))));
  await restore();
  expect(reads.filter((key) => key.endsWith(".log"))).toEqual(keys);
});

test.each([
  [100, 10],
  [1, 256],
])("of reads of %i bytes, %i run ahead", async (sizeBytes, count) => {
  let startedCount = 0;
  const reads = Array.from({ length: 999 }, () => ({
    sizeBytes,
    start: async () => startedCount++,
  }));
  await readAhead(reads, 1_000).next();
  expect(startedCount).toBe(count);
});

test("a later commit does not show aborted records whose marker the source has lost", () => {
  const commit = { producerId: 7, producerEpoch: 0, committed: true, coordinatorEpoch: 0 };
  const sent = [
    record(utf8("aborted"), 7),
    record(utf8("later"), 7),
    buildMarker(commit, 1, crc32c),
  ];
  const [first, ...later] = logOf(3, () => sent.shift());
  const mender = new LogMender({ from: 0, to: 3, crc32c });
  const footer = {
    blocks: [],
    producers: [],
    aborted: [{ producerId: 7, firstOffset: 0, markerOffset: 1 }],
  };
  mender.add({ batches: [first], footer, isDecided: true });
  expect(readMarker(mender.add({ batches: later }).at(-1))?.committed).toBe(false);
  expect(mender.hidden).toEqual([{ from: 0, to: 2 }]);
});

test("an abort marker that was written again in a gap hides no later transaction", () => {
  const commit = { producerId: 7, producerEpoch: 0, committed: true, coordinatorEpoch: 0 };
  const sent = [...[7, -1, 7].map((id) => record(utf8("v"), id)), buildMarker(commit, 1, crc32c)];
  const [first, _lost, ...later] = logOf(4, () => sent.shift());
  const mender = new LogMender({ from: 0, to: 4, crc32c });
  const footer = { blocks: [], producers: [], aborted: [] };
  const aborted = [{ producerId: 7, firstOffset: 0, markerOffset: 16 }];
  mender.add({ batches: [first], footer: { ...footer, aborted }, isDecided: true });
  const batches = mender.add({ batches: later, footer, isDecided: true });
  expect(batches.map((batch) => readMarker(batch)?.committed)).toEqual([false, undefined, true]);
  expect(mender.hidden).toEqual([]);
});

describe("a commit marker that was lost at the tiered end", () => {
  const data = (producerId = -1) => record(utf8("v"), producerId);
  const end = (committed: boolean) =>
    buildMarker({ producerId: 7, producerEpoch: 0, committed, coordinatorEpoch: 0 }, 1, crc32c);

  async function restored(tail: Batch[], leaderEpoch: number) {
    const head = [data(), data(), data(), data(7)];
    const { backup, bucket } = await stored(
      [...head, data(), data(), data(), data()].map((batch, baseOffset) =>
        placeBatch(batch, { baseOffset, leaderEpoch: 1 }),
      ),
    );
    const { pieces } = await checkLayout(bucket, backup, false);
    const mender = new LogMender({ from: 0, to: 8 + tail.length, crc32c, leaderEpoch });
    for await (const chunk of readPieces(bucket, backup, pieces)) mender.add(chunk);
    mender.add({
      batches: tail.map((batch, at) => placeBatch(batch, { baseOffset: 8 + at, leaderEpoch })),
    });
    const added = mender
      .finish()
      .map((batch) => [batch.header.baseOffset, readMarker(batch).committed]);
    return { added, listed: mender.hidden.map((range) => range.from) };
  }

  test("is appended", async () => {
    expect(await restored([data()], 2)).toEqual({ added: [[9, true]], listed: [] });
  });

  const ports = { codecs: { crc32c } };
  const withOpenEnd = () => {
    let offset = 0;
    return stored(logOf(8, () => data(offset++ === 3 ? 7 : -1)));
  };

  /** Copies a tiered topic that had an unclean election into a log that ends at `from`. */
  async function copiedMarkers(
    { backup, bucket }: Awaited<ReturnType<typeof stored>>,
    from: number,
  ) {
    const point = pointOf(contentsOf([{ name: "t" }]));
    const configs = new Map([["topic:t", new Map([["remote.storage.enable", "true"]])]]);
    const [topic] = planCluster({
      ...point,
      image: { ...point.image, configs, uncleanElectionsCount: 1 },
    });
    const sent: Batch[] = [];
    const append = async ({ batches }: { batches: Uint8Array }) => {
      sent.push(...splitBatches(batches));
      return { isAppended: true, endOffset: from + sent.length };
    };
    const { mayLackMarkers } = topic;
    await copyPartition(
      { ports, bucket, target: { append }, checkRunning: () => undefined } as never,
      {
        topic,
        backup,
        leaderEpoch: 2,
        mayLackMarkers,
        earlierGaps: [],
        onProgress: () => undefined,
      } as never,
    );
    return sent
      .filter(({ header }) => isControl(header))
      .map((batch) => [batch.header.baseOffset, readMarker(batch).committed]);
  }

  test.each([0, 5, 8, 9])("is written once by a restore that resumes at %i", async (from) => {
    expect(await copiedMarkers(await withOpenEnd(), from)).toEqual(from > 8 ? [] : [[8, true]]);
  });

  test("is appended after the new leader has trimmed its object twice", async () => {
    const store = await withOpenEnd();
    const { backup, bucket } = store;
    const { objects, pages } = await bucket.readManifest(AT, backup.manifest);
    let [first] = (await bucket.readPage(AT, pages[0].name)).objects;
    const shared = { ports, bucket: () => bucket, largeObjects: new Semaphore(1) };
    const nameOf = (offset: number) =>
      objectName("log", offset, { leaderEpoch: 2, revision: 9 }, new Uint8Array(1));
    for (const start of [1, 2])
      [first] = await trimObject(shared as never, AT, first, { start, nameOf });
    await bucket.writeManifest(AT, backup.manifest, {
      pages: [],
      objects: [first, ...objects],
      epochs: [],
    });
    expect(await copiedMarkers({ ...store, backup: { ...backup, startOffset: 2 } }, 2)).toEqual([
      [8, true],
    ]);
  });

  test("is not invented for a transaction that may have committed after the cut", async () => {
    expect(await restored([], 1)).toEqual({ added: [], listed: [] });
  });

  test.each([
    ["commits", [data(7), end(true)], []],
    ["aborts", [data(7), end(false)], [3]],
    ["is open", [data(7)], [3]],
  ])("hides nothing silently if the producer's next transaction %s", async (_, tail, listed) => {
    expect(await restored(tail, 2)).toEqual({ added: [], listed });
  });
});

test.each([
  ["no unfinished job within its hold", {}, [2]],
  ["nothing if no job is finished", { startOffset: 0 }, []],
  ["jobs beyond the hold", { holdMs: 10 }, [7]],
  ["jobs beyond the target's longest hold", { longestMs: 10 }, [7]],
  ["jobs beyond retention.bytes", { bytes: 0 }, [7]],
  ["no unfinished job under a retention that nobody set", { holdMs: -1, nowMs: 1e12 }, [2]],
])("the plan lists as expiring %s", async (_, given: Record<string, number>, lastOffsets) => {
  const { bytes = -1, holdMs = 9_000, longestMs = 9_000, startOffset = 3 } = given;
  const state = { stateEpoch: 1, leaderEpoch: 0, sequence: 0, state: { startOffset, ranges: [] } };
  const { key, value } = stateRecord({ groupId: "g", ...AT }, state);
  // One log serves as both the jobs and the queue's positions.
  const { backup, bucket } = await stored(logOf(8, () => record(value, -1, key)));
  const jobs = {
    name: "jobs",
    configs: holdMs < 0 ? {} : { "retention.ms": "100" },
    sourceId: AT.topicId,
    partitionsCount: 1,
    sourceEpochs: [1],
    backups: [backup],
  };
  const topics = [jobs, { ...jobs, name: "__consumer_offsets", sourceId: "offsets" }];
  const ports = { clock: { wallMs: () => given.nowMs ?? 5_000 }, codecs: {} };
  const context = { ports, bucket } as never;
  const setting = (key: string, value: number) => new Map(holdMs < 0 ? [] : [[key, `${value}`]]);
  const configs = new Map([["group:g", setting("share.retention.hold.ms", holdMs)]]);
  const brokers = [{ properties: setting("group.share.max.retention.hold.ms", longestMs) }];
  const effective = new Map([
    ["jobs", configIn([], { "retention.ms": "100", "retention.bytes": `${bytes}` })],
  ]);
  const { expiring } = await checkTopics(
    context,
    { effective, topics: [jobs] } as never,
    new Map(),
    () => queueHolds(context, { ...EMPTY_IMAGE, configs }, { brokers, topics } as never),
  );
  expect(expiring.map((finding) => finding.lastOffset)).toEqual(lastOffsets);
});

test.each([
  ["only what a group has read", { days: 20 }, [2]],
  ["unread records after their hold", { days: 40 }, [7]],
  ["unread records under a retention that was set", { days: 20, isSet: true }, [7]],
  ["no dead letter", { days: 40, isLetter: true }, []],
  ["no dead letter of a single topic", { days: 40, isLetter: true, isSingle: true }, []],
  ["dead letters under a retention that was set", { days: 40, isLetter: true, isSet: true }, [7]],
])("the plan lists as expiring %s", async (_, given, lastOffsets) => {
  const { days, isLetter, isSet, isSingle } = {
    isLetter: false,
    isSet: false,
    isSingle: false,
    ...given,
  };
  const commit = {
    offset: 3,
    leaderEpoch: 0,
    metadata: "",
    commitTimestampMs: 1,
    expireTimestampMs: -1,
  };
  const headers = isLetter ? [{ key: "ottla.dlq.topic", value: utf8("other") }] : [];
  const key = encodeOffsetKey("g", "orders", 0);
  // One log serves as both the records and the group's positions.
  const { backup, bucket } = await stored(
    logOf(8, () => record(encodeOffsetValue(commit), -1, key, headers)),
  );
  const configs = isSet ? { "retention.ms": "604800000" } : {};
  const orders = {
    name: "orders",
    configs,
    sourceId: AT.topicId,
    partitionsCount: 1,
    sourceEpochs: [1],
    backups: [backup],
  };
  const offsets = { ...orders, name: "__consumer_offsets", sourceId: "offsets" };
  const configured = {
    brokers: [{ properties: new Map() }],
    topics: isSingle ? [orders] : [orders, offsets],
  };
  const ports = { clock: { wallMs: () => days * 86_400_000 }, codecs: {} };
  const context = { ports, bucket, target: { metadataVersion: async () => 14 } } as never;
  const effective = new Map([["orders", configIn([], configs)]]);
  const { expiring } = await checkTopics(
    context,
    { effective, topics: [orders] } as never,
    new Map(),
    () => queueHolds(context, EMPTY_IMAGE, configured as never),
  );
  expect(expiring.map((finding) => finding.lastOffset)).toEqual(lastOffsets);
});

test("a resumed copy refuses a new gap in what the target has already", async () => {
  const { backup, bucket, keys, objects } = await stored(logOf(12, () => record(utf8("v"), 7)));
  objects.delete(keys[0]);
  const target = { append: async () => ({ isAppended: true, endOffset: 6 }) };
  const ignore = () => undefined;
  const resume = (earlierGaps: unknown[]) =>
    copyPartition(
      {
        ports: { codecs: { crc32c } },
        bucket,
        target,
        allowsMissing: true,
        checkRunning: ignore,
      } as never,
      { topic: { name: "t" }, backup, earlierGaps, noteGaps: ignore, onProgress: ignore } as never,
    );
  await expect(resume([])).rejects.toThrow("--cancel");
  expect((await resume([{ from: 0, to: 4 }])).gaps).toMatchObject([{ from: 0, to: 4 }]);
});

test("a resumed copy lists the aborts that an earlier run wrote, although their objects are back", async () => {
  const { backup, bucket } = await stored(logOf(12, () => record(utf8("v"), 7)));
  const target = { append: async () => ({ isAppended: true, endOffset: 6 }) };
  const ignore = () => undefined;
  const earlierAborts = [
    { from: 0, to: 3 },
    { from: 7, to: 9 },
  ];
  const { hidden } = await copyPartition(
    { ports: { codecs: { crc32c } }, bucket, target, checkRunning: ignore } as never,
    { topic: { name: "t" }, backup, earlierGaps: [], earlierAborts, onProgress: ignore } as never,
  );
  expect(hidden).toEqual([{ from: 0, to: 3 }]);
});
