import { expect, test } from "vitest";
import {
  type Batch,
  hasValidCrc,
  recordsSection,
  withRecordsSection,
} from "../../../../src/core/record/batch.ts";
import { decodeRecords } from "../../../../src/core/record/records.ts";
import { BatchSlicer } from "../../../../src/server/queues/share/batch-slicer.ts";
import { crc32c } from "../../../../src/simulation/world/sim-codecs.ts";
import { makeBatch } from "../../../support/storage.ts";
import { ShareFixture } from "./share-fixture.ts";

const batchAt = (baseOffset: number): Batch => makeBatch({ baseOffset, recordsCount: 5 });
const section = recordsSection(batchAt(10));

async function start() {
  const share = await ShareFixture.start();
  const { ports } = share.broker;
  const counts = { decompressions: 0 };
  const decompress = async () => {
    counts.decompressions++;
    return section;
  };
  const slicer = new BatchSlicer({ ...ports, codecs: { ...ports.codecs, crc32c, decompress } });
  const slice = (batches: Batch[], ...ranges: [number, number][]) => {
    const acquired = ranges.map(([firstOffset, lastOffset]) => ({ firstOffset, lastOffset }));
    return share.settle(slicer.slice({ topicId: "id", partition: 0 }, batches, acquired));
  };
  return { counts, slice };
}

function offsetsOf(batches: Batch[]): number[] {
  expect(batches.every((one) => hasValidCrc(one, crc32c))).toBe(true);
  return batches
    .flatMap((one) => decodeRecords(one.header, recordsSection(one)))
    .map(({ offset }) => offset);
}

test("only the acquired records are left, without those between them", async () => {
  const { slice } = await start();
  const slices = await slice([batchAt(10), batchAt(15)], [10, 10], [13, 15], [19, 19]);
  expect(offsetsOf(slices)).toEqual([10, 13, 14, 15, 19]);
});

test("a compressed batch is decompressed once, and is sent whole if that is smaller", async () => {
  const { counts, slice } = await start();
  const read = () =>
    withRecordsSection(batchAt(10), "gzip", new Uint8Array(section.length >> 1), crc32c);
  for (const offset of [10, 11, 14]) {
    expect(offsetsOf(await slice([read()], [offset, offset]))).toEqual([offset]);
  }
  expect(await slice([read()], [10, 13])).toEqual([read()]);
  expect(counts.decompressions).toBe(1);
});

test("a damaged batch stays whole, so that its reader sees the damage", async () => {
  const { slice } = await start();
  const batch = batchAt(10);
  batch.bytes[batch.bytes.length - 2]! ^= 1;
  expect((await slice([batch], [11, 11]))[0]).toBe(batch);
});
