/**
 * A log object holds a range of one partition's offsets, without gaps: the batches as they are stored,
 * the footer, and the footer's length as an int32.
 */
import { assert } from "../base/assert.ts";
import { concatBytes, writeInt32 } from "../base/bytes.ts";
import type { Offset } from "../model/ids.ts";
import { type Batch, lastOffset, splitBatches } from "../record/batch.ts";
import type { ProducerState } from "../replica/producer-states.ts";
import type { AbortedTransaction } from "../replica/transaction-index.ts";
import { type Checksum, damagedObject, encodeDocument } from "./document.ts";
import type { ObjectEntry } from "./manifest.ts";

export const FOOTER_LENGTH_BYTES = 4;
const BLOCK_BYTES = 256 * 1024;
/** More batches in a block are joined: each one costs memory, a checksum call and a write. */
const BLOCK_PARTS_COUNT = 16;

/** Consecutive whole batches: the smallest part of an object that can be read and checked. */
export interface Block {
  readonly baseOffset: Offset;
  readonly position: number;
  readonly sizeBytes: number;
  /** The largest timestamp in this block and those before it, or -1. */
  readonly maxTimestamp: number;
  /** Unlike a batch's own CRC, this also covers offsets, lengths and leader epochs. */
  readonly crc: number;
}

export interface Footer {
  readonly blocks: readonly Block[];
  /** The aborted transactions that overlap the object, ordered by marker offset. */
  readonly aborted: readonly AbortedTransaction[];
  /** The producer state at the object's end. */
  readonly producers: readonly ProducerState[];
}

/** Collects the batches of one object. It copies only small ones. */
export class LogObjectBuilder {
  readonly #crc32c: Checksum;
  readonly #blockBytes: number;
  readonly #parts: Uint8Array[] = [];
  /** The batches that the last block's CRC does not cover yet. */
  #open: Uint8Array[] = [];
  readonly #blocks: { -readonly [Field in keyof Block]: Block[Field] }[] = [];
  #dataBytes = 0;
  #recordsCount = 0;
  #endOffset: Offset | undefined;

  constructor(crc32c: Checksum, blockBytes: number = BLOCK_BYTES) {
    this.#crc32c = crc32c;
    this.#blockBytes = blockBytes;
  }

  get dataBytes(): number {
    return this.#dataBytes;
  }

  /** -1 while it is empty. */
  get baseOffset(): Offset {
    return this.#blocks[0]?.baseOffset ?? -1;
  }

  /** Undefined while it is empty. */
  get endOffset(): Offset | undefined {
    return this.#endOffset;
  }

  add({ header, bytes }: Batch): void {
    const { baseOffset } = header;
    assert(baseOffset === (this.#endOffset ?? baseOffset), `a gap before offset ${baseOffset}`);
    let block = this.#blocks.at(-1);
    if (block === undefined || block.sizeBytes >= this.#blockBytes) {
      this.#sumOpen();
      const maxTimestamp = block?.maxTimestamp ?? -1;
      block = { baseOffset, position: this.#dataBytes, sizeBytes: 0, maxTimestamp, crc: 0 };
      this.#blocks.push(block);
    }
    block.sizeBytes += bytes.length;
    block.maxTimestamp = Math.max(block.maxTimestamp, header.maxTimestamp);
    this.#open.push(bytes);
    this.#recordsCount += header.recordsCount;
    this.#dataBytes += bytes.length;
    this.#endOffset = lastOffset(header) + 1;
  }

  /** Removes the bytes that were added since the last call. */
  take(): readonly Uint8Array[] {
    this.#sumOpen();
    return this.#parts.splice(0);
  }

  /** The object's bytes that were not taken, and its entry for the manifest. */
  finish(
    name: string,
    state: Omit<Footer, "blocks">,
  ): { readonly parts: readonly Uint8Array[]; readonly entry: ObjectEntry } {
    const [first] = this.#blocks;
    const last = this.#blocks.at(-1);
    assert(
      first !== undefined && last !== undefined && this.#endOffset !== undefined,
      "an object without batches",
    );
    this.#sumOpen();
    const footer = encodeDocument("footer", { blocks: this.#blocks, ...state }, this.#crc32c);
    const length = new Uint8Array(FOOTER_LENGTH_BYTES);
    writeInt32(length, 0, footer.length);
    return {
      parts: [...this.#parts, footer, length],
      entry: {
        name,
        baseOffset: first.baseOffset,
        endOffset: this.#endOffset,
        dataBytes: this.#dataBytes,
        sizeBytes: this.#dataBytes + footer.length + length.length,
        maxTimestamp: last.maxTimestamp,
        recordsCount: this.#recordsCount,
      },
    };
  }

  #sumOpen(): void {
    const block = this.#blocks.at(-1);
    if (block === undefined) return;
    for (const part of this.#open.length > BLOCK_PARTS_COUNT
      ? [concatBytes(this.#open)]
      : this.#open) {
      block.crc = this.#crc32c(part, block.crc) >>> 0;
      this.#parts.push(part);
    }
    this.#open = [];
  }
}

/** Checks consecutive blocks against their `bytes`, and returns their batches as views. */
export function batchesOfBlocks(
  key: string,
  blocks: readonly Block[],
  bytes: Uint8Array,
  crc32c: Checksum,
): Batch[] {
  const start = blocks[0]?.position ?? 0;
  return blocks.flatMap(({ baseOffset, position, sizeBytes, crc }) => {
    const block = bytes.subarray(position - start, position - start + sizeBytes);
    if (block.length !== sizeBytes || crc32c(block) >>> 0 !== crc) {
      throw damagedObject(key, `the batches from offset ${baseOffset} on fail their checksum`);
    }
    return splitBatches(block);
  });
}

const READ_BYTES = 4 * 1024 * 1024;

/** Groups consecutive blocks into the ranges of one request each. */
export function* inReads(blocks: readonly Block[]): Generator<Block[]> {
  let some: Block[] = [];
  for (const block of blocks) {
    if (some.length > 0 && block.position + block.sizeBytes - some[0]!.position > READ_BYTES) {
      yield some;
      some = [];
    }
    some.push(block);
  }
  if (some.length > 0) yield some;
}
