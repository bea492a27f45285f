/** Loads that repeat an operation for a fixed time, and the batches that they write. */
import { nativeCodecs } from "../../../src/adapters/codecs/native-codecs.ts";
import type { Compression } from "../../../src/core/model/compression.ts";
import { BatchBuilder } from "../../../src/core/record/records.ts";
import type { Cluster } from "../../../src/testing/index.ts";
import { ownSeconds } from "../../workloads/processor.ts";
import { clusterSeconds, microsPerUnit } from "../costs.ts";
import { orderOf } from "../orders.ts";

export type Operation = () => Promise<unknown>;

export interface KeyedRecord {
  readonly key: string;
  readonly value: string;
}

export const TARGET = "at most 2x";

/** A stalled disk would otherwise leave a sample with little but the brokers' background work. */
const LEAST_CALLS_COUNT = 8;

/** Repeats each operation for `ms`, all at the same time. Returns the microseconds for each call. */
export function microsPerCall(
  seconds: () => number,
  ms: number,
  lanes: readonly Operation[],
): Promise<number> {
  return microsPerUnit(seconds, async () => {
    const endMs = performance.now() + ms;
    let count = 0;
    await Promise.all(
      lanes.map(async (operation) => {
        for (let own = 0; own < LEAST_CALLS_COUNT || performance.now() < endMs; own++) {
          await operation();
          count++;
        }
      }),
    );
    return count;
  });
}

/** The CPU time of the brokers and of this process. */
export function withClient(cluster: Cluster): () => number {
  return () => clusterSeconds(cluster) + ownSeconds();
}

export function orders(count: number): readonly KeyedRecord[] {
  return Array.from({ length: count }, (_, index) => {
    const order = orderOf(index);
    return { key: order.customer, value: JSON.stringify(order) };
  });
}

export function builderOf(records: readonly Partial<KeyedRecord>[]): BatchBuilder {
  const builder = new BatchBuilder(0);
  const nowMs = Date.now();
  for (const { key = null, value = null } of records) builder.appendFields(nowMs, key, value, []);
  return builder;
}

/** Without a producer id, so that the batch can be written again and again. */
export function seal(
  builder: BatchBuilder,
  codec: Compression = "none",
  compressed?: Uint8Array,
): Uint8Array {
  const producer = { producerId: -1, producerEpoch: -1, baseSequence: -1 };
  return builder.seal({ codec, compressed, crc32c: nativeCodecs.crc32c, ...producer });
}
