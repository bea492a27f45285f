/** The codecs in JavaScript, compared with the native ones. */

import { createHash } from "node:crypto";
import * as fc from "fast-check";
import { compressFrameSync, decompressFrameSync } from "lz4-napi";
import { compressSync, uncompressSync } from "snappy";
import { describe, expect, test } from "vitest";
import { checkLz4Frame, snappyBlocks } from "../../../../src/adapters/codecs/frame-sizes.ts";
import { compressLz4, decompressLz4 } from "../../../../src/adapters/codecs/portable-lz4.ts";
import {
  compressSnappy,
  decompressSnappy,
} from "../../../../src/adapters/codecs/portable-snappy.ts";

type Convert = (bytes: Buffer) => Uint8Array | string;

const noise = (outputLength: number) =>
  createHash("shake128", { outputLength }).update(`${outputLength}`).digest();
/** Runs of repeated noise, so that literals, distances and matches have all lengths. */
const inputs = (most: number) =>
  fc
    .array(fc.tuple(fc.nat(most), fc.nat(most)), { maxLength: 5 })
    .map((runs) =>
      Buffer.concat(runs.map(([size, period]) => Buffer.alloc(size, noise(period + 1)))),
    );

function outcome(convert: Convert, bytes: Uint8Array): string {
  try {
    return Buffer.from(convert(Buffer.from(bytes))).toString("hex");
  } catch {
    return "refused";
  }
}

const lz4 = {
  compress: compressLz4,
  decompress: decompressLz4,
  unpack: decompressFrameSync,
  checkSize: checkLz4Frame,
};
const checksums = { contentChecksum: true, blockChecksums: true };

describe.each([
  { name: "lz4", ...lz4, pack: compressFrameSync },
  {
    name: "lz4 with checksums",
    ...lz4,
    pack: (bytes: Buffer) => compressFrameSync(bytes, checksums),
  },
  {
    name: "snappy",
    compress: compressSnappy,
    decompress: decompressSnappy,
    pack: compressSync,
    unpack: uncompressSync,
    checkSize: snappyBlocks,
  },
])("$name", ({ checkSize, compress, decompress, pack, unpack }) => {
  test.each([20, 600, 100_000])(
    "each side reads the other's output, with runs of %i",
    async (most) => {
      const property = fc.property(inputs(most), (bytes) => {
        expect(bytes.equals(decompress(pack(bytes)))).toBe(true);
        expect(bytes.equals(unpack(Buffer.from(compress(bytes))) as Buffer)).toBe(true);
      });
      await fc.assert(property, { numRuns: most > 1_000 ? 20 : 100 });
    },
  );

  test("compresses", () => {
    expect(compress(Buffer.alloc(100_000, noise(100))).length).toBeLessThan(6_000);
  });

  test("refuses the damaged input that the native codec refuses", async () => {
    const checked =
      (convert: Convert): Convert =>
      (bytes) => {
        checkSize(bytes, 1_000_000);
        return convert(bytes);
      };
    const property = fc.property(inputs(60), fc.nat(), fc.nat(255), (bytes, at, byte) => {
      const damaged = Buffer.from(pack(bytes));
      damaged[at % damaged.length] = byte;
      expect(outcome(checked(decompress), damaged)).toBe(outcome(checked(unpack), damaged));
    });
    await fc.assert(property, { numRuns: 2_000 });
  });
});
