/** Reads the pieces of one partition's backup, in order and checked. */

import { OttlaError } from "../../../core/model/errors.ts";
import type { TopicPartition } from "../../../core/model/ids.ts";
import { lastOffset } from "../../../core/record/batch.ts";
import { inReads } from "../../../core/tier/log-object.ts";
import type { Bucket } from "../../tiering/bucket.ts";
import { SMALL_OBJECT_BYTES, StoredObject } from "../../tiering/stored-object.ts";
import type { Chunk, Piece } from "./core/pieces.ts";
import { type Read, readAhead } from "./read-ahead.ts";

/** Once for footers and small objects, and once for the blocks of large ones. */
const AHEAD_BYTES = 8 * 1024 * 1024;

export async function* readPieces(
  bucket: Bucket,
  at: TopicPartition,
  pieces: readonly Piece[],
): AsyncGenerator<Chunk> {
  const openings = pieces.map((piece) => {
    const { dataBytes = 0, sizeBytes = 0 } = piece.object ?? {};
    const heldBytes = Math.min(dataBytes, SMALL_OBJECT_BYTES) + sizeBytes - dataBytes;
    return { sizeBytes: heldBytes, start: () => readsOf(bucket, at, piece) };
  });
  async function* reads(): AsyncGenerator<Read<Chunk[]>> {
    for await (const some of readAhead(openings, AHEAD_BYTES)) yield* some;
  }
  for await (const chunks of readAhead(reads(), AHEAD_BYTES)) yield* chunks;
}

/** Fetches the footer, and returns the reads of the piece's batches. */
async function readsOf(bucket: Bucket, at: TopicPartition, piece: Piece): Promise<Read<Chunk[]>[]> {
  const { damage, from, isDecided = false, object, to } = piece;
  if (object === undefined) return [{ sizeBytes: 0, start: async () => [{ batches: [], damage }] }];
  const stored = new StoredObject(bucket, at, object);
  const footer = await stored.footer(object.dataBytes);
  const wanted = (chunks: readonly Chunk[]): Chunk[] =>
    chunks.map((chunk) => ({
      batches: chunk.batches.filter(
        ({ header }) => lastOffset(header) >= from && header.baseOffset < to,
      ),
      damage: chunk.damage,
      footer: footer instanceof OttlaError ? undefined : footer,
      isDecided,
      uploadEpoch: piece.uploadEpoch,
    }));
  if (footer instanceof OttlaError) {
    const start = () => stored.salvage(damage ?? footer.message).then(wanted);
    return [{ sizeBytes: object.sizeBytes, start }];
  }
  const blocks = footer.blocks.filter(
    ({ baseOffset }, index, all) =>
      (all[index + 1]?.baseOffset ?? object.endOffset) > from && baseOffset < to,
  );
  const footerBytes = object.sizeBytes - object.dataBytes;
  return [...inReads(blocks)].map((some) => ({
    sizeBytes: some.reduce((sum, { sizeBytes }) => sum + sizeBytes, footerBytes),
    start: () => stored.blocks(some).then(wanted),
  }));
}
