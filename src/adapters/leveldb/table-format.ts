/**
 * The format of LevelDB's tables (`doc/table_format.md` in its source), as far as joining them needs.
 *
 *   table:   data blocks · Bloom filter · metaindex block · index block · footer
 *   block:   entries · their positions u32 · count u32, and then compression u8 · masked CRC-32C u32
 *   index:   for each data block, a key at or after its last one, and the block's position and size
 */
import { FieldReader, FieldWriter, maskedCrc } from "./level-format.ts";

const TRAILER_BYTES = 5;
const UNCOMPRESSED = 0;
const FOOTER_BYTES = 48;
const MAGIC = Buffer.from("57fb808b247547db", "hex");

export interface DataBlock {
  /** At or after the block's last key, and before the next block's first. */
  readonly key: Uint8Array;
  /** With the trailer. */
  readonly bytes: Uint8Array;
}

/** The blocks of a table whose last key is `largest`. Throws unless every checksum matches. */
export function decodeTable(file: Buffer, largest: Uint8Array): DataBlock[] {
  const footer = new FieldReader([file.subarray(-FOOTER_BYTES)]);
  // The metaindex comes first, and names only the filter.
  blockAt(file, footer);
  const index = blockAt(file, footer);
  const countAt = index.length - TRAILER_BYTES - 4;
  const entries = new FieldReader([index.subarray(0, countAt - 4 * index.readUInt32LE(countAt))]);
  const blocks: DataBlock[] = [];
  // The footer has no checksum, so this makes sure that it led to an index.
  let endByte = file.byteOffset;
  do {
    const [sharedBytes, keyBytes] = [entries.number(), entries.number(), entries.number()];
    const key = entries.bytes(keyBytes);
    const bytes = blockAt(file, entries);
    if (sharedBytes > 0 || bytes.byteOffset !== endByte) throw new Error("its index is malformed");
    endByte += bytes.length;
    // The last key of an index may lie far beyond the table, among the keys of the next one.
    blocks.push({ key: entries.hasMore ? key : largest, bytes });
  } while (entries.hasMore);
  return blocks;
}

/** The table has no Bloom filter, which is optional and of no use to iterators. */
export function encodeTable(blocks: readonly DataBlock[]): Uint8Array {
  const [file, index, positions] = [new FieldWriter(), new FieldWriter(), new FieldWriter()];
  for (const { key, bytes } of blocks) {
    const handle = append(file, bytes);
    positions.uint32(index.length);
    index.number(0).number(key.length).number(handle.length).raw(key).raw(handle);
  }
  const handles = [
    append(file, withTrailer(new FieldWriter().uint32(0).uint32(1))),
    append(file, withTrailer(index.raw(positions.written).uint32(blocks.length))),
  ];
  return file.raw(Buffer.concat(handles, FOOTER_BYTES - MAGIC.length)).raw(MAGIC).written;
}

function blockAt(file: Buffer, handle: FieldReader): Buffer {
  const [at, size] = [handle.number(), handle.number()];
  const block = file.subarray(at, at + size + TRAILER_BYTES);
  const isIntact =
    block.length === size + TRAILER_BYTES &&
    block[size] === UNCOMPRESSED &&
    maskedCrc(block.subarray(0, size + 1)) === block.readUInt32LE(size + 1);
  if (!isIntact) throw new Error(`its block at byte ${at} is damaged`);
  return block;
}

function withTrailer(block: FieldWriter): Uint8Array {
  block.number(UNCOMPRESSED);
  return block.uint32(maskedCrc(block.written)).written;
}

/** Returns the block's position and size, encoded. */
function append(file: FieldWriter, block: Uint8Array): Uint8Array {
  const handle = new FieldWriter().number(file.length).number(block.length - TRAILER_BYTES);
  file.raw(block);
  return handle.written;
}
