/** Batches of orders with an exact number of records, which a producer would not guarantee. */
import { nativeCodecs } from "../../../src/adapters/codecs/native-codecs.ts";
import type { Compression } from "../../../src/core/model/compression.ts";
import { BatchBuilder } from "../../../src/core/record/records.ts";
import { NO_PRODUCER } from "../../../src/server/backup/restore/core/batches.ts";
import { orderOf } from "../orders.ts";

export interface OrderBatches {
  readonly count: number;
  readonly perBatch: number;
  readonly codec?: Compression;
  readonly keyOf?: (index: number) => string;
  readonly timestampOf?: (index: number) => number;
}

export async function orderBatches(shape: OrderBatches): Promise<Uint8Array[]> {
  const { count, perBatch, codec = "none", keyOf, timestampOf } = shape;
  const batches: Uint8Array[] = [];
  for (let from = 0; from < count; from += perBatch) {
    const builder = new BatchBuilder(perBatch * 300);
    for (let index = from; index < Math.min(count, from + perBatch); index++) {
      const order = orderOf(index);
      const timestamp = timestampOf?.(index) ?? Date.now();
      builder.appendFields(timestamp, keyOf?.(index) ?? order.id, JSON.stringify(order), []);
    }
    const compressed =
      codec === "none" ? undefined : await nativeCodecs.compress(codec, builder.section());
    batches.push(builder.seal({ codec, compressed, ...NO_PRODUCER, crc32c: nativeCodecs.crc32c }));
  }
  return batches;
}

/** A fixed, well-mixed number in [0, 1) for each integer. */
export function scattered(index: number): number {
  let mixed = Math.imul(index + 1, 0x9e3779b1);
  mixed = Math.imul(mixed ^ (mixed >>> 15), 0x85ebca6b);
  return ((mixed ^ (mixed >>> 13)) >>> 0) / 2 ** 32;
}
