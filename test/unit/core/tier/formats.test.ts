import { describe, expect, it } from "vitest";
import { createPortableCrc32c } from "../../../../src/adapters/codecs/portable-crc32c.ts";
import { concatBytes, readInt32, text, utf8 } from "../../../../src/core/base/bytes.ts";
import { compareText } from "../../../../src/core/base/text.ts";
import { decodeDocument, encodeDocument } from "../../../../src/core/tier/document.ts";
import { isPointId, pointId } from "../../../../src/core/tier/keys.ts";
import {
  batchesOfBlocks,
  type Footer,
  LogObjectBuilder,
} from "../../../../src/core/tier/log-object.ts";
import { transactionalBatch } from "../../../support/transaction-batches.ts";

const crc32c = createPortableCrc32c();
const damaged = expect.objectContaining({ code: "REMOTE_OBJECT_DAMAGED" });
const flipped = (bytes: Uint8Array, at: number) => bytes.with(at, bytes[at]! ^ 1);

describe("a document", () => {
  const bytes = encodeDocument("page", { name: "värde" }, crc32c);

  it("is read as it was written", () => {
    expect(decodeDocument("page", "k", bytes, crc32c)).toEqual({ name: "värde" });
  });

  it("is damaged if any byte changes, or if it is cut short", () => {
    for (let at = 0; at < bytes.length; at++) {
      expect(() => decodeDocument("page", "k", flipped(bytes, at), crc32c)).toThrow(damaged);
      expect(() => decodeDocument("page", "k", bytes.subarray(0, at), crc32c)).toThrow(damaged);
    }
  });

  it("is not taken for another kind", () => {
    expect(() => decodeDocument("manifest", "k", bytes, crc32c)).toThrow(damaged);
  });

  it("names a newer version as such", () => {
    const newer = utf8(text(bytes).replace("page 1", "page 2"));
    expect(() => decodeDocument("page", "k", newer, crc32c)).toThrow(/newer release/);
  });
});

describe("a log object", () => {
  const batchAt = (baseOffset: number) => transactionalBatch({ baseOffset, producerId: 1 });
  const batches = [7, 8, 9, 10, 11].map(batchAt);
  const builder = new LogObjectBuilder(crc32c, 2 * batches[0]!.bytes.length);
  for (const batch of batches) builder.add(batch);
  const { parts, entry } = builder.finish("name", { aborted: [], producers: [] });
  const bytes = concatBytes(parts);
  const footer = bytes.subarray(entry.dataBytes, -4);
  const { blocks } = decodeDocument<Footer>("footer", "k", footer, crc32c);

  it("describes itself", () => {
    expect(entry).toMatchObject({ baseOffset: 7, endOffset: 12, sizeBytes: bytes.length });
    expect(readInt32(bytes, bytes.length - 4)).toBe(footer.length);
    expect(blocks.map(({ baseOffset }) => baseOffset)).toEqual([7, 9, 11]);
  });

  it("can be read from any block on", () => {
    const read = batchesOfBlocks("k", blocks.slice(1), bytes.subarray(blocks[1]!.position), crc32c);
    expect(read.map(({ header }) => header)).toEqual(batches.slice(2).map(({ header }) => header));
  });

  it("is damaged if any byte of a batch changes, its offset included", () => {
    for (let at = 0; at < entry.dataBytes; at++) {
      expect(() => batchesOfBlocks("k", blocks, flipped(bytes, at), crc32c)).toThrow(damaged);
    }
  });

  it("refuses a gap", () => {
    expect(() => builder.add(batchAt(13))).toThrow(/gap before offset 13/);
  });
});

it("point ids sort by time, and cannot name another folder", () => {
  const ids = [999, 1000, 2e12].map((ms, at) => pointId(ms, Uint8Array.of(255 - at)));
  expect(ids.toSorted(compareText)).toEqual(ids);
  expect(ids.every(isPointId)).toBe(true);
  expect(isPointId(`../${ids[0]}`)).toBe(false);
});
