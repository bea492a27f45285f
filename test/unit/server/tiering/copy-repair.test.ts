/** Repairs that the simulator's scenarios do not reach: pages, and compressed batches. */

import { expect, onTestFinished, test } from "vitest";
import { text, utf8 } from "../../../../src/core/base/bytes.ts";
import {
  type Batch,
  hasValidCrc,
  placeBatch,
  readBatchHeader,
  recordsSection,
} from "../../../../src/core/record/batch.ts";
import { batchOf } from "../../../../src/core/record/batch-compaction.ts";
import { BatchBuilder, decodeRecords } from "../../../../src/core/record/records.ts";
import { LogObjectBuilder } from "../../../../src/core/tier/log-object.ts";
import { type Manifest, type Span, spanOfPage } from "../../../../src/core/tier/manifest.ts";
import { openBatch } from "../../../../src/ports/codecs.ts";
import { Semaphore } from "../../../../src/server/concurrency/semaphore.ts";
import { Serial } from "../../../../src/server/storage/serial.ts";
import { Bucket } from "../../../../src/server/tiering/bucket.ts";
import {
  CopyRepair,
  type RepairOptions,
} from "../../../../src/server/tiering/upload/copy-repair.ts";
import {
  hasErasedRecords,
  trimBatch,
} from "../../../../src/server/tiering/upload/erased-records.ts";
import { LogCopy } from "../../../../src/server/tiering/upload/log-copy.ts";
import { UploadPace } from "../../../../src/server/tiering/upload/upload-pace.ts";
import { crc32c } from "../../../../src/simulation/world/sim-codecs.ts";
import { createMemoryPorts } from "../../../../tools/support/memory-ports.ts";
import { MemoryLog } from "../replication/memory-logs.ts";

const AT = { topic: "orders", topicId: "topic", partition: 0 };
const GZIP = 1;

function portsWithStore() {
  const memory = createMemoryPorts({ storeUrl: "s3://sim/repair?region=sim" });
  onTestFinished(() => memory.dispose());
  return memory.ports;
}

function pairAt(baseOffset: number): Batch {
  const builder = new BatchBuilder(256);
  for (const offset of [baseOffset, baseOffset + 1])
    builder.appendFields(1, null, utf8(`v${offset}`), []);
  const bytes = builder.seal({
    codec: "none",
    producerId: -1,
    producerEpoch: -1,
    baseSequence: -1,
    crc32c,
  });
  return placeBatch({ header: readBatchHeader(bytes), bytes }, { baseOffset, leaderEpoch: 0 });
}

test("a trimmed batch keeps its codec and its offsets", async () => {
  const ports = portsWithStore();
  const plain = pairAt(4);
  const compressed = await ports.codecs.compress("gzip", recordsSection(plain));
  const batch = batchOf(
    { ...plain, header: { ...plain.header, attributes: GZIP } },
    compressed,
    crc32c,
  );
  const trimmed = await trimBatch(ports, batch, 5);
  expect(hasValidCrc(trimmed, crc32c)).toBe(true);
  expect(trimmed.header).toMatchObject({ baseOffset: 4, lastOffsetDelta: 1, attributes: GZIP });
  const records = decodeRecords(trimmed.header, await openBatch(trimmed, ports.codecs));
  expect(records.map(({ offset, value }) => [offset, text(value!)])).toEqual([[5, "v5"]]);
});

test.each([
  { starts: [0, 3], isErased: true },
  { starts: [1, 2], isErased: false },
  { starts: [0, 2], isErased: false },
])(
  "another leader's object with offsets 1 to 3 is compared with pairs that start at $starts",
  async ({ isErased, starts }) => {
    const ports = portsWithStore();
    const pairs = (from) =>
      Promise.all(from.map((start, at) => trimBatch(ports, pairAt(2 * at), start)));
    const bucket = new Bucket(ports.objects, "cluster", crc32c);
    const builder = new LogObjectBuilder(crc32c);
    for (const batch of await pairs([1, 2])) builder.add(batch);
    const { entry, parts } = builder.finish("0.log", { aborted: [], producers: [] });
    await bucket.store.put(bucket.keyOf(AT, entry.name), parts);
    const log = new MemoryLog(AT);
    log.append(await pairs(starts));
    const shared = { ports, bucket: () => bucket, largeObjects: new Semaphore(1) };
    const objects = [{ ...entry, uploadEpoch: 0 }];
    expect(await hasErasedRecords(shared, { name: AT, leaderEpoch: 1 }, log, objects, 0)).toBe(
      isErased,
    );
  },
);

test("a repair replaces only the pages that change, and reports one that the log cannot replace", async () => {
  const ports = portsWithStore();
  const bucket = new Bucket(ports.objects!, "cluster", crc32c);
  const log = new MemoryLog(AT);
  const pages: Span[] = [];
  for (const offset of [0, 2, 4, 6, 8]) {
    const builder = new LogObjectBuilder(crc32c);
    builder.add(pairAt(offset));
    log.append([pairAt(offset)]);
    const { entry, parts } = builder.finish(`${offset}.log`, { aborted: [], producers: [] });
    await bucket.store.put(bucket.keyOf(AT, entry.name), parts);
    await bucket.writePage(AT, `${offset}.page`, { objects: [entry] });
    pages.push(spanOfPage(`${offset}.page`, [entry]));
  }
  for (const name of ["2.page", "6.page", "8.log"])
    await bucket.store.delete(bucket.keyOf(AT, name));
  const pace = new UploadPace(ports, () => Number.MAX_SAFE_INTEGER, new AbortController().signal);
  const shared = {
    ports,
    bucket: () => bucket,
    objectBytes: 1_000,
    largeObjects: new Semaphore(1),
    largeReads: new Serial(),
    readPace: pace,
    sendPace: pace,
  };
  const repair = async (name: string, manifest: Manifest) => {
    await bucket.writeManifest(AT, name, manifest);
    const options = {
      leader: { name: AT, log },
      local: { logStartOffset: 4, read: log.read.bind(log) },
      remote: { manifest: name, endOffset: 10 },
      startOffset: 1,
      nameOf: (kind: string, offset: number) => `new-${offset}.${kind}`,
    };
    return await new CopyRepair(shared, options as unknown as RepairOptions).run();
  };
  const next = (await repair("first", { pages, objects: [], epochs: [] })).next as Manifest;
  expect(next.pages.map(({ name }) => name)).toEqual([
    "new-0.page",
    "2.page",
    "4.page",
    "new-6.page",
    "new-8.page",
  ]);
  expect(await repair("second", next)).toMatchObject({
    startOffset: 1,
    missing: [{ baseOffset: 2, endOffset: 4 }],
    next: undefined,
  });
});

test.each([true, false])(
  "a copy after a lost footer keeps a marker with committed=%s",
  async (committed) => {
    const ports = portsWithStore();
    const log = new MemoryLog(AT);
    log.append([pairAt(0), pairAt(2)]);
    const pace = { take: async (bytes: number) => bytes };
    const bucket = () => new Bucket(ports.objects!, "cluster", crc32c);
    const markers = [{ producerId: 7, producerEpoch: 0, committed, coordinatorEpoch: 0 }];
    const copy = new LogCopy(
      { ports, bucket, objectBytes: 1_000, readPace: pace, sendPace: pace } as never,
      { leader: { name: AT, log }, from: 2, markers, nameOf: () => "2.log" } as never,
    );
    await copy.run(4, () => true);
    expect(copy.markers).toEqual(markers);
  },
);

test("an object is sent while its last read still waits for the pace", async () => {
  const ports = portsWithStore();
  const log = new MemoryLog(AT);
  log.append([pairAt(0)]);
  let onSend = (): void => undefined;
  const sending = new Promise<void>((resolve) => {
    onSend = resolve;
  });
  const readPace = { take: (bytes: number) => sending.then(() => bytes) };
  const sendPace = {
    take(bytes: number) {
      onSend();
      return Promise.resolve(bytes);
    },
  };
  const bucket = () => new Bucket(ports.objects!, "cluster", crc32c);
  const copy = new LogCopy(
    { ports, bucket, objectBytes: 1_000, readPace, sendPace } as never,
    { leader: { name: AT, log }, from: 0, nameOf: () => "0.log" } as never,
  );
  expect(await copy.run(2, () => true)).toHaveLength(1);
});
