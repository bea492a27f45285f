import { describe, expect, it } from "vitest";
import { concatBytes, writeInt32 } from "../../../src/core/base/bytes.ts";
import { RETIRED_PRODUCER_IDS } from "../../../src/core/model/ids.ts";
import {
  hasValidCrc,
  lastOffset,
  splitBatches,
  writeBatchHeader,
} from "../../../src/core/record/batch.ts";
import { convertBatches, unsupportedBatch } from "../../../src/mirror/core/batches.ts";
import { PartitionCopy } from "../../../src/mirror/core/partition-copy.ts";
import { crc32c } from "../../../src/simulation/world/sim-codecs.ts";
import { makeBatch } from "../../support/storage.ts";
import { batchesOf, markerBatch } from "../../support/transaction-batches.ts";

const section = (...batches) => concatBytes(batches.map(({ bytes }) => bytes.slice()));
const at = (baseOffset, plan = {}) => makeBatch({ baseOffset, ...plan });
const convert = (records, offset = 0, epoch = -1) =>
  convertBatches(records, { offset, epoch }, crc32c);
/** First offset, last offset, records and epoch of each batch. */
const shape = (bytes) =>
  splitBatches(bytes).map(({ header }) => [
    header.baseOffset,
    lastOffset(header),
    header.recordsCount,
    header.leaderEpoch,
  ]);
function changed(batch, fields) {
  writeBatchHeader(batch.bytes, { ...batch.header, ...fields }, crc32c);
  return batch;
}

describe("converting batches", () => {
  it("fills a gap in the next batch's epoch, and drops the partial last batch", () => {
    const records = section(at(0), at(5, { leaderEpoch: 3 }), at(6, { leaderEpoch: 3 }));
    const { bytes, end, removedAt } = convert(records.subarray(0, -1));
    expect(shape(bytes)).toEqual([
      [0, 0, 1, 0],
      [1, 4, 0, 3],
      [5, 5, 1, 3],
    ]);
    expect([end, removedAt]).toEqual([{ offset: 6, epoch: 3 }, 1]);
  });

  it("retires producers in records and markers, and never reseals a damaged batch", () => {
    const batches = splitBatches(convert(section(...batchesOf("7 c7 -"))).bytes);
    const retired = RETIRED_PRODUCER_IDS + 7;
    expect(batches.map(({ header }) => header.producerId)).toEqual([retired, retired, -1]);
    expect(batches.every((batch) => hasValidCrc(batch, crc32c))).toBe(true);
    const damaged = section(...batchesOf("7"));
    damaged[damaged.length - 2] ^= 1;
    expect(() => convert(damaged)).toThrow("offset 0 fails its checksum");
  });

  it("gives a batch without an epoch the previous one", () => {
    expect(shape(convert(section(at(4, { leaderEpoch: -1 })), 4, 2).bytes)).toEqual([[4, 4, 1, 2]]);
  });

  it("empties a control record that is no marker", () => {
    const control = markerBatch({ baseOffset: 0, producerId: 1, committed: true });
    control.bytes[69] = 9;
    const { bytes, removedAt } = convert(section(changed(control, {})));
    expect([shape(bytes), removedAt]).toEqual([[[0, 0, 0, 0]], undefined]);
  });

  it("takes the rest of an extended batch, but not of a whole one", () => {
    expect(shape(convert(section(changed(at(0), { lastOffsetDelta: 4 })), 2, 0).bytes)).toEqual([
      [2, 4, 0, 0],
    ]);
    expect(convert(section(at(0, { recordsCount: 5 })), 2, 0).isMisaligned).toBe(true);
  });

  it("ends before an old format or a huge batch, and names the offset after it", () => {
    const [old, huge] = [at(1), at(1, { recordsCount: 3 })];
    old.bytes[16] = 1;
    writeInt32(huge.bytes, 8, 20_000_000);
    const where = { topic: "t", partition: 2 };
    expect(convert(section(at(0), old)).end.offset).toBe(1);
    expect(unsupportedBatch(old.bytes, where)).toMatch(/offset 1 .* format 1.* --start-at t:2:2 /);
    expect(unsupportedBatch(huge.bytes, where)).toMatch(/20000012 bytes.* --start-at t:2:4 /);
  });
});

/** A copy whose mirror ends at `endOffset`, and a target that takes every append. */
function copyAt(endOffset, given = {}) {
  const rules = {
    ...{ name: "t", sourceId: "s", topicId: "m", skipsDeleted: false, followsStart: true },
    ...{
      deleteRetentionMs: Infinity,
      safeSinceMs: 0,
      mayEndInGap: false,
      positionsAtMs: () => Infinity,
    },
    ...given,
  };
  const copy = new PartitionCopy(rules, 0, 0, crc32c);
  copy.leaderEpoch = 0;
  const log = { endOffset, startOffset: 0, lastEpoch: endOffset === 0 ? -1 : 0 };
  const flush = () => {
    while (copy.canAppend(Infinity)) {
      const { baseOffset, batches, startOffset } = copy.startAppend(1e6);
      const isAppended = baseOffset === log.endOffset;
      if (isAppended && batches.length > 0) log.endOffset = shape(batches).at(-1)[1] + 1;
      if (isAppended) log.startOffset = startOffset;
      copy.onAppended({ isAppended, lastStableOffset: 0, ...log });
    }
  };
  const fetch = (atMs, highWatermark, batches = [], { logStartOffset = 0, ...more } = {}) => {
    const records = section(...batches);
    const response = {
      sentMs: atMs,
      receivedMs: atMs,
      bytesCount: records.length,
      isThrottled: false,
      piecesCount: 0,
      ...more,
    };
    copy.onFetched(
      copy.position(1),
      { records, highWatermark, logStartOffset, lastStableOffset: 0 },
      response,
    );
    flush();
    expect(response.piecesCount).toBe(0);
  };
  const misplace = (sourceStart, divergesAt) => {
    copy.onMisplaced(copy.position(1), { sourceStart, divergesAt }, 0);
    flush();
  };
  flush();
  return { copy, log, rules, fetch, misplace };
}

describe("the copy of a partition", () => {
  it("is caught up to the time at which it saw an end that it has reached since", () => {
    const { copy, fetch } = copyAt(0);
    fetch(10, 2, [at(0)]);
    expect([copy.caughtUpAtMs, copy.lag]).toEqual([-Infinity, 1]);
    fetch(20, 5, [at(1)]);
    expect([copy.caughtUpAtMs, copy.lag]).toEqual([10, 3]);
  });

  it("starts where an emptied source starts", () => {
    const { log, fetch, misplace } = copyAt(0);
    misplace(70);
    fetch(1, 70, [], { logStartOffset: 70 });
    expect(log).toMatchObject({ startOffset: 70, endOffset: 70 });
  });

  it.each([
    ["records-deleted", 9, undefined],
    ["truncated", 0, 3],
    ["truncated", 0, undefined],
  ])("stops for %s when it sees that twice", (cause, start, divergesAt) => {
    const { copy, log, misplace } = copyAt(5);
    misplace(start, divergesAt);
    expect(copy.stop).toBeUndefined();
    misplace(start, divergesAt);
    expect([copy.stop?.cause, log.startOffset]).toEqual([cause, 0]);
  });

  it("stops if the source deleted the first records of a partition that was empty", () => {
    const { copy, misplace } = copyAt(0, { wasCaughtUp: true });
    misplace(9);
    misplace(9);
    expect(copy.stop?.reason).toContain("deleted offsets 0 to 8");
  });

  it("goes on if another copier has copied the deleted records", () => {
    const { copy, log, misplace } = copyAt(5);
    log.endOffset = 12;
    misplace(9);
    expect([copy.stop, copy.position(1).offset]).toEqual([undefined, 12]);
  });

  it("skips deleted records on request, and counts them", () => {
    const { copy, log, fetch, misplace } = copyAt(5, { skipsDeleted: true });
    misplace(9);
    fetch(1, 10, [at(9)]);
    expect([copy.start.skippedCount, log.startOffset, log.endOffset]).toEqual([4, 9, 10]);
  });

  it.each([
    [Infinity, 0],
    [1_000, 9],
  ])(
    "with its own retention and tombstones kept for %d ms, starts at %d after a gap",
    (deleteRetentionMs, start) => {
      const { log, fetch, misplace } = copyAt(5, {
        skipsDeleted: true,
        followsStart: false,
        deleteRetentionMs,
      });
      misplace(9);
      fetch(1, 10, [at(9)], { logStartOffset: 9 });
      expect([log.startOffset, log.endOffset]).toEqual([start, 10]);
    },
  );

  it.each([
    [true, 3],
    [false, 0],
  ])(
    "waits for stuck positions only so long if the source has retention (%s)",
    (hasRetention, start) => {
      const { log, fetch } = copyAt(5, { hasRetention, positionsAtMs: () => 0 });
      for (const atMs of [10, 300_010]) fetch(atMs, 5, [], { logStartOffset: 3 });
      expect(log.startOffset).toBe(start);
    },
  );

  it("probes after a failed append, and stays closed after a late answer", () => {
    const { copy, log } = copyAt(5);
    copy.startLocating();
    expect([copy.state, copy.canFetch(0)]).toEqual(["locating", false]);
    copy.onFailed("target", "no leader", 0);
    copy.endLocating();
    expect([copy.state, copy.startAppend(1).baseOffset]).toEqual(["probing", -1]);
    expect(() => copy.startAppend(1)).toThrow("one append");
    copy.close();
    copy.onAppended({ isAppended: false, lastStableOffset: 0, ...log });
    expect([copy.state, copy.canAppend(Infinity)]).toEqual(["closed", false]);
  });

  it("stops past delete.retention.ms only if records were removed", () => {
    const { copy, log, fetch } = copyAt(5, { deleteRetentionMs: 100 });
    fetch(90, 20, [at(7)]);
    fetch(500, 20, [at(8)]);
    fetch(500, 20, [at(10)]);
    fetch(500, 20, [at(10)]);
    expect([copy.stop?.cause, log.endOffset]).toEqual(["compacted", 9]);
  });

  it("crosses a gap at Kafka's end, but not a full or throttled response", () => {
    const { log, fetch } = copyAt(5, { mayEndInGap: true });
    const endAfter = (response) => {
      for (let round = 0; round < 3; round++) fetch(1, 8, [], response);
      return log.endOffset;
    };
    expect([{ isThrottled: true }, { bytesCount: 1 }, {}].map(endAfter)).toEqual([5, 5, 8]);
  });

  it("keeps deleted records until the groups' positions have passed the deletion", () => {
    const { log, rules, fetch } = copyAt(5, { positionsAtMs: () => 0 });
    fetch(10, 5, [], { logStartOffset: 3 });
    expect(log.startOffset).toBe(0);
    rules.positionsAtMs = () => 15;
    fetch(20, 5, [], { logStartOffset: 4 });
    expect(log.startOffset).toBe(3);
  });
});
