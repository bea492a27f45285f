/** Validation and recompression of produced batches, with the real codecs. */
import { randomFillSync } from "node:crypto";
import { describe, expect, test } from "vitest";
import { nativeCodecs } from "../../../../src/adapters/codecs/native-codecs.ts";
import { systemClock } from "../../../../src/adapters/system/system-clock.ts";
import { systemTimers } from "../../../../src/adapters/system/system-timers.ts";
import { concatBytes, equalBytes, readInt64, writeInt64 } from "../../../../src/core/base/bytes.ts";
import { COMPRESSIONS, type Compression } from "../../../../src/core/model/compression.ts";
import { LIMITS } from "../../../../src/core/model/limits.ts";
import {
  type Batch,
  compressionOf,
  hasDeleteHorizon,
  hasValidCrc,
  readBatchHeader,
} from "../../../../src/core/record/batch.ts";
import {
  BatchBuilder,
  decodeRecords,
  type NewRecord,
} from "../../../../src/core/record/records.ts";
import { type ProduceRules, validateBatchHeader } from "../../../../src/core/record/validate.ts";
import type { Codecs } from "../../../../src/ports/codecs.ts";
import { openBatch } from "../../../../src/ports/codecs.ts";
import { FairTurns } from "../../../../src/server/concurrency/fair-turns.ts";
import { MemoryBudget } from "../../../../src/server/concurrency/memory-budget.ts";
import {
  BatchValidator,
  type ValidationConfig,
} from "../../../../src/server/operations/produce/batch-validator.ts";

const { crc32c } = nativeCodecs;
const CODECS = COMPRESSIONS.filter((codec) => codec !== "none");
const KEY = new Uint8Array([1]);
const MEBIBYTE = 1024 * 1024;
type Records = readonly Partial<NewRecord>[];
type Options = Partial<ProduceRules & ValidationConfig> & { readonly validator?: BatchValidator };

async function batchOf(
  codec: Compression,
  records: Records,
  encode = (section: Uint8Array) => nativeCodecs.compress(codec, section),
): Promise<Uint8Array> {
  const builder = new BatchBuilder(1024);
  for (const record of records) {
    builder.append({ timestamp: 1_000, key: KEY, value: KEY, headers: [], ...record });
  }
  const compressed = await encode(builder.section().slice());
  const producer = { producerId: 7, producerEpoch: 1, baseSequence: 3 };
  return builder.seal({ codec, compressed, crc32c, ...producer });
}

function altered(bytes: Uint8Array, change: (view: DataView) => void): Uint8Array {
  const view = new DataView(bytes.buffer, bytes.byteOffset);
  change(view);
  view.setUint32(17, crc32c(bytes.subarray(21)));
  return bytes;
}

function validatorWith(codecs: Codecs): BatchValidator {
  return new BatchValidator({
    codecs,
    memory: new MemoryBudget(),
    turns: new FairTurns({ clock: systemClock, timers: systemTimers }),
  });
}

async function validate(bytes: Uint8Array, options: Options = {}): Promise<Batch> {
  const all = {
    crc32c,
    maxMessageBytes: LIMITS.batchBytes,
    compressionType: "producer",
    compressionLevels: {},
    validateCompressedBatches: true,
    ...options,
  } as const;
  const validator = options.validator ?? validatorWith(nativeCodecs);
  const batch = await validator.validate(validateBatchHeader(bytes, all), all, all);
  expect(readBatchHeader(batch.bytes)).toEqual(batch.header);
  expect(hasValidCrc(batch, crc32c)).toBe(true);
  return batch;
}

async function recordsOf(batch: Batch) {
  return decodeRecords(batch.header, await openBatch(batch, nativeCodecs));
}

const timed = (...timestamps: number[]): Records => timestamps.map((timestamp) => ({ timestamp }));
const many = (count: number, record: Partial<NewRecord> = {}): Records =>
  Array.from({ length: count }, () => record);
const withCount = (bytes: Uint8Array, count: number): Uint8Array =>
  altered(bytes, (view) => {
    view.setInt32(23, count - 1);
    view.setInt32(57, count);
  });

describe.each(COMPRESSIONS)("compression %s", (codec) => {
  test.each([true, false])(
    "limits each compressed record, with validation %s",
    async (validateCompressedBatches) => {
      const bytes = await batchOf(codec, many(3, { value: new Uint8Array(1_000) }));
      const outcome = (maxDecompressedBytes: number) =>
        validate(bytes.slice(), { maxDecompressedBytes, validateCompressedBatches }).then(
          () => "stored",
          ({ field }) => field,
        );
      expect(await outcome(1_100)).toBe("stored");
      expect(await outcome(1_000)).toBe(
        codec === "none" ? "stored" : "max.decompressed.message.bytes",
      );
    },
  );

  test.each([1, 3])("refuses two records that claim to be %i", async (count) => {
    const bytes = withCount(await batchOf(codec, many(2)), count);
    await expect(validate(bytes)).rejects.toMatchObject({ code: "INVALID_RECORD" });
  });

  test("refuses a section that is cut off, with an error that is not retried", async () => {
    const cut = async (section: Uint8Array) =>
      (await nativeCodecs.compress(codec, section)).subarray(0, -3);
    const bytes = await batchOf(codec, many(5), cut);
    await expect(validate(bytes)).rejects.toMatchObject({ code: "INVALID_RECORD" });
  });

  test("names every record that breaks a rule, and exempts timestamp -1", async () => {
    const records = [...timed(1_000, 1, -1, -6_795_364_578_871, 2_001, 2_000), { key: null }];
    const rules = { minTimestamp: 500, maxTimestamp: 2_000, keysRequired: true };
    await expect(validate(await batchOf(codec, records), rules)).rejects.toMatchObject({
      code: "INVALID_TIMESTAMP",
      field: "message.timestamp.before.max.ms",
      recordErrors: [1, 3, 4, 6].map((batchIndex) => ({ batchIndex })),
    });
  });

  test.each([-1n, 1_000n, 9_000n])("corrects a largest timestamp of %i", async (claimed) => {
    const bytes = await batchOf(codec, timed(1_000, 1_500, 1_200));
    altered(bytes, (view) => view.setBigInt64(35, claimed));
    expect((await validate(bytes, { maxTimestamp: 2_000 })).header.maxTimestamp).toBe(1_500);
  });

  test("corrects offset deltas", async () => {
    // Every record is a copy of the first, so every delta is 0.
    const repeated = (one: Uint8Array) =>
      nativeCodecs.compress(codec, concatBytes(Array.from({ length: 20_000 }, () => one)));
    const batch = await validate(withCount(await batchOf(codec, many(1), repeated), 20_000));
    expect(compressionOf(batch.header)).toBe(codec);
    expect((await recordsOf(batch)).every(({ offset }, index) => offset === index)).toBe(true);
  });

  test.each(COMPRESSIONS)("is stored as %s if compression.type says so", async (target) => {
    const headers = [{ key: "h", value: KEY }];
    const bytes = await batchOf(codec, [{ headers }, { timestamp: 5, value: null }]);
    const sent = { header: readBatchHeader(bytes), bytes: bytes.slice() };
    const batch = await validate(bytes, { compressionType: target });
    expect(compressionOf(batch.header)).toBe(target);
    expect(batch.header).toMatchObject({ producerId: 7, producerEpoch: 1, baseSequence: 3 });
    expect(await recordsOf(batch)).toEqual(await recordsOf(sent));
    if (target === codec) expect(equalBytes(batch.bytes, sent.bytes)).toBe(true);
  });
});

describe("sizes", () => {
  const value = new Uint8Array(MEBIBYTE);

  test.each(CODECS)(
    "%s is accepted up to what readers accept",
    async (codec) => {
      expect(
        await recordsOf(await validate(await batchOf(codec, many(63, { value })))),
      ).toHaveLength(63);
      const bomb = await batchOf(codec, many(64, { value }));
      await expect(validate(bomb)).rejects.toMatchObject({ code: "LIMIT_EXCEEDED" });
    },
    30_000,
  );

  test("memory is bounded however many batches wait", async () => {
    let [allowed, peak] = [0, 0];
    const validator = validatorWith({
      ...nativeCodecs,
      decompress(codec, bytes, maxBytes) {
        allowed += maxBytes;
        peak = Math.max(peak, allowed);
        return nativeCodecs.decompress(codec, bytes, maxBytes).finally(() => {
          allowed -= maxBytes;
        });
      },
    });
    const bytes = await batchOf("lz4", many(5, { value }));
    await Promise.all(many(30).map(() => validate(bytes, { validator })));
    // A codec holds its output twice.
    expect(2 * peak).toBeLessThanOrEqual(LIMITS.smallWorkBytes + LIMITS.largeWorkBytes);
  });

  test("max.message.bytes applies to the recompressed batch too", async () => {
    const bytes = await batchOf("gzip", [{ value }]);
    const options = { compressionType: "none", maxMessageBytes: 100_000 } as const;
    await expect(validate(bytes, options)).rejects.toMatchObject({ code: "MESSAGE_TOO_LARGE" });
  });

  test("a batch may have more than a million records", async () => {
    const batch = await validate(await batchOf("none", many(1_000_001, { key: null })));
    expect(batch.header.recordsCount).toBe(1_000_001);
  });

  test("the list of invalid records is capped", async () => {
    const bytes = await batchOf("gzip", many(LIMITS.recordErrorsPerBatchCount + 1, { key: null }));
    await expect(validate(bytes, { keysRequired: true })).rejects.toMatchObject({
      code: "INVALID_RECORD",
      message: expect.stringContaining("10001 of 10001"),
      recordErrors: expect.objectContaining({ length: LIMITS.recordErrorsPerBatchCount }),
    });
  });

  test.each([
    ["gzip", 1, 9],
    ["zstd", -131_072, 22],
  ] as const)("the level of %s changes the size", async (codec, low, high) => {
    const text = Array.from({ length: 20_000 }, (_, index) => (index * index) % 1_009).join();
    const bytes = await batchOf("none", [{ value: new TextEncoder().encode(text) }]);
    const size = async (level: number) =>
      (await validate(bytes, { compressionType: codec, compressionLevels: { [codec]: level } }))
        .bytes.length;
    expect(await size(high)).toBeLessThan(await size(low));
  });
});

describe("frames", () => {
  test("zstd with the 128 MiB window of level 22 is accepted and read", async () => {
    const frame = async (section: Uint8Array) =>
      new Uint8Array([
        0x28,
        0xb5,
        0x2f,
        0xfd,
        0,
        17 << 3,
        (section.length << 3) | 1,
        0,
        0,
        ...section,
      ]);
    const batch = await validate(await batchOf("zstd", many(1), frame), { keysRequired: true });
    expect(await recordsOf(batch)).toHaveLength(1);
  });

  test("LZ4 with many small blocks is measured by their content", async () => {
    const empty = await nativeCodecs.compress("lz4", new Uint8Array(0));
    const frame = async (section: Uint8Array) => {
      const blocks = [...section].map((byte) => new Uint8Array([2, 0, 0, 0, 0x10, byte]));
      return concatBytes([empty.subarray(0, 7), ...blocks, empty.subarray(7)]);
    };
    const value = randomFillSync(new Uint8Array(2_000));
    const [record] = await recordsOf(await validate(await batchOf("lz4", [{ value }], frame)));
    expect(record?.value).toEqual(value);
  });

  test("LZ4 with linked blocks is refused", async () => {
    const bytes = await batchOf("lz4", many(1));
    altered(bytes, (view) => view.setUint8(65, view.getUint8(65) & ~0x20));
    await expect(validate(bytes)).rejects.toThrow("linked blocks");
  });
});

describe("trusted producers", () => {
  const trusted = { validateCompressedBatches: false };

  test("their compressed batches are not decompressed", async () => {
    const bytes = await batchOf("gzip", many(1), async () => KEY);
    expect((await validate(bytes, trusted)).bytes.buffer).toBe(bytes.buffer);
  });

  test.each([
    ["keys", { keysRequired: true }, "INVALID_RECORD"],
    ["old timestamps", { minTimestamp: 500 }, "INVALID_TIMESTAMP"],
    ["future timestamps", { maxTimestamp: 1_500 }, "INVALID_TIMESTAMP"],
  ])("the topic's rule on %s still applies", async (_name, rules, code) => {
    const bytes = await batchOf("gzip", [...timed(1_000, 1, 2_000), { key: null }]);
    await expect(validate(bytes, { ...trusted, ...rules })).rejects.toMatchObject({ code });
  });
});

describe("headers that Kafka accepts", () => {
  test.each([1_700_000_000_000_000_001n, 2n ** 63n - 3n])(
    "timestamp %i stays exact",
    async (base) => {
      const bytes = altered(await batchOf("gzip", timed(0, 2)), (view) =>
        view.setBigInt64(27, base),
      );
      const stored = (await validate(bytes, { compressionType: "lz4" })).bytes;
      const view = new DataView(stored.buffer, stored.byteOffset);
      expect([view.getBigInt64(27), view.getBigInt64(35)]).toEqual([base, base + 2n]);
    },
  );

  test("the largest int64 does not wrap around when it is written again", () => {
    const bytes = new Uint8Array(8);
    writeInt64(bytes, 0, 2 ** 63);
    expect(readInt64(bytes, 0)).toBe(2 ** 63);
  });

  test("neighbouring producer ids beyond 2^53 stay distinct, also after a rewrite", async () => {
    const idOf = async (id: bigint) => {
      const bytes = altered(await batchOf("none", many(1)), (view) => view.setBigInt64(43, id));
      return (await validate(bytes)).header.producerId;
    };
    const sent = [2n ** 53n, 2n ** 53n + 1n, 2n ** 63n - 2n, 2n ** 63n - 1n];
    const ids = await Promise.all(sent.map(idOf));
    expect(new Set(ids).size).toBe(sent.length);
    expect(await Promise.all(ids.map((id) => idOf(BigInt(id))))).toEqual(ids);
  });

  test.each<[string, (view: DataView) => void]>([
    ["a producer id below -1", (view) => view.setBigInt64(43, -5n)],
    ["producer epoch -1", (view) => view.setInt16(51, -1)],
    ["a delete horizon, which is cleared", (view) => view.setInt16(21, 0x40)],
  ])("%s", async (_name, change) => {
    const batch = await validate(altered(await batchOf("none", many(1)), change));
    expect(hasDeleteHorizon(batch.header)).toBe(false);
    expect(await recordsOf(batch)).toMatchObject([{ timestamp: 1_000 }]);
  });

  test("a few bytes after the batch are dropped", async () => {
    const bytes = await batchOf("none", many(1));
    expect((await validate(concatBytes([bytes, KEY, KEY]))).bytes).toEqual(bytes);
  });
});
