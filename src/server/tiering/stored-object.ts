/** Reads one log object. Damage is part of the result, together with the batches that it spared. */
import { readInt32 } from "../../core/base/bytes.ts";
import { OttlaError, toOttlaError } from "../../core/model/errors.ts";
import type { Offset, TopicPartition } from "../../core/model/ids.ts";
import {
  type Batch,
  type BatchHeader,
  hasValidCrc,
  lastOffset,
  readBatchHeader,
} from "../../core/record/batch.ts";
import { type Checksum, decodeDocument, missingObject } from "../../core/tier/document.ts";
import {
  type Block,
  batchesOfBlocks,
  FOOTER_LENGTH_BYTES,
  type Footer,
} from "../../core/tier/log-object.ts";
import type { ObjectEntry } from "../../core/tier/manifest.ts";
import type { Bucket } from "./bucket.ts";
import { orDamage } from "./unless-damaged.ts";

/** An object up to this size is fetched whole, with one request. */
export const SMALL_OBJECT_BYTES: number = 1024 * 1024;

type Listed = Pick<ObjectEntry, "baseOffset" | "name" | "sizeBytes">;

type Chunk = { readonly batches: readonly Batch[]; readonly damage?: string };

export class StoredObject {
  readonly #bucket: Bucket;
  readonly #key: string;
  readonly #listed: Listed;
  #whole: Promise<Uint8Array | undefined> | undefined;

  constructor(bucket: Bucket, at: TopicPartition, listed: Listed) {
    this.#bucket = bucket;
    this.#key = bucket.keyOf(at, listed.name);
    this.#listed = listed;
  }

  footer(dataBytes: number): Promise<Footer | OttlaError> {
    const read = this.#bytes(dataBytes, this.#listed.sizeBytes - FOOTER_LENGTH_BYTES);
    const { crc32c } = this.#bucket;
    return orDamage(
      read.then((bytes) => decodeDocument<Footer>("footer", this.#key, bytes, crc32c)),
    );
  }

  /** Reads consecutive blocks, at least one, with one request. */
  async blocks(blocks: readonly Block[]): Promise<Chunk[]> {
    const { crc32c } = this.#bucket;
    const [start, last] = [blocks[0]!.position, blocks.at(-1)!];
    const bytes = await orDamage(this.#bytes(start, last.position + last.sizeBytes));
    if (bytes instanceof OttlaError) return [{ batches: [], damage: bytes.message }];
    return blocks.map((block) => {
      const own = bytes.subarray(block.position - start).subarray(0, block.sizeBytes);
      try {
        return { batches: batchesOfBlocks(this.#key, [block], own, crc32c) };
      } catch (thrown) {
        const damage = toOttlaError(thrown).message;
        return { batches: intactBatches(own, block.baseOffset, crc32c), damage };
      }
    });
  }

  /** For an object without a readable footer. */
  async salvage(damage: string): Promise<Chunk[]> {
    const { baseOffset, sizeBytes } = this.#listed;
    const bytes = await orDamage(this.#bytes(0, sizeBytes));
    if (bytes instanceof OttlaError) return [{ batches: [], damage: bytes.message }];
    return [{ batches: intactBatches(bytes, baseOffset, this.#bucket.crc32c), damage }];
  }

  /** Derives the entry that a manifest had for the object. The footer is set if its end is intact. */
  async describe(): Promise<{
    entry: ObjectEntry;
    footer?: Footer;
    lastBatch?: BatchHeader | undefined;
  }> {
    const dataBytes = await this.#footerPosition();
    const footer = await this.footer(dataBytes);
    const block = footer instanceof OttlaError ? undefined : footer.blocks.at(-1);
    const [chunk] = await (block === undefined ? this.salvage("") : this.blocks([block]));
    let endOffset: Offset = (block ?? this.#listed).baseOffset;
    let maxTimestamp = block?.maxTimestamp ?? -1;
    for (const { header } of chunk!.batches) {
      endOffset = lastOffset(header) + 1;
      maxTimestamp = Math.max(maxTimestamp, header.maxTimestamp);
    }
    const entry = { dataBytes, endOffset, maxTimestamp, ...this.#listed };
    if (footer instanceof OttlaError || chunk!.damage !== undefined) return { entry };
    return { entry, footer, lastBatch: chunk!.batches.at(-1)?.header };
  }

  /** If the footer's length is damaged, no footer is found at the result. */
  async #footerPosition(): Promise<number> {
    const end = Math.max(0, this.#listed.sizeBytes - FOOTER_LENGTH_BYTES);
    const bytes = await orDamage(this.#bytes(end, end + FOOTER_LENGTH_BYTES));
    if (bytes instanceof OttlaError || bytes.length < FOOTER_LENGTH_BYTES) return end;
    const length = readInt32(bytes, 0);
    return length > 0 && length < end ? end - length : end;
  }

  async #bytes(start: number, end: number): Promise<Uint8Array> {
    const { store } = this.#bucket;
    const { sizeBytes } = this.#listed;
    if (sizeBytes <= SMALL_OBJECT_BYTES) {
      this.#whole ??= store.get(this.#key, { start: 0, end: sizeBytes });
    }
    const bytes = await (this.#whole ?? store.get(this.#key, { start, end }));
    if (bytes === undefined) throw missingObject(this.#key);
    return this.#whole === undefined ? bytes : bytes.subarray(start, end);
  }
}

/**
 * The batches in damaged bytes that pass their own checksums. Those do not cover the offsets, so the
 * search ends at the first batch that does not continue the one before it.
 */
function intactBatches(bytes: Uint8Array, baseOffset: Offset, crc32c: Checksum): Batch[] {
  const batches: Batch[] = [];
  for (let at = 0, offset = baseOffset; ;) {
    const batch = batchAt(bytes, at);
    if (batch?.header.baseOffset !== offset) return batches;
    if (hasValidCrc(batch, crc32c)) batches.push(batch);
    at += batch.bytes.length;
    offset = lastOffset(batch.header) + 1;
  }
}

function batchAt(bytes: Uint8Array, at: number): Batch | undefined {
  try {
    const header = readBatchHeader(bytes, at);
    return { header, bytes: bytes.subarray(at, at + header.sizeBytes) };
  } catch {
    return undefined;
  }
}
