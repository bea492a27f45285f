/** Writes plain records through the gateway, independent of the client's protocol. */

import type {
  Bytes,
  Deduplication,
  RecordMetadata,
  ScheduleFields,
} from "../../../client/index.ts";
import { partitionOfKey } from "../../../core/base/murmur2.ts";
import { OttlaError, toOttlaError } from "../../../core/model/errors.ts";
import { recordRefusal } from "../../../core/record/record-rules.ts";
import type { Caller } from "../../../server/operations/caller.ts";
import type { Acks, Gateway } from "./gateway.ts";
import { noSuchPartition } from "./no-such-partition.ts";

export interface PlainRecord {
  readonly key: Bytes;
  readonly value: Bytes;
  readonly headers?: readonly { readonly key: string; readonly value: Bytes }[] | undefined;
  readonly partition?: number | undefined;
  readonly timestamp?: number | undefined;
  readonly deduplication?: Deduplication | undefined;
}

export interface ProduceRequest {
  readonly caller: Caller;
  readonly topic: string;
  readonly records: readonly PlainRecord[];
  readonly acks: Acks;
  /** Applies to every record. */
  readonly schedule?: ScheduleFields | undefined;
  /** Called when the producer has all records. A request made from then on is written after them. */
  readonly onQueued?: () => void;
}

/**
 * Returns each record's place or error, in the order of the request. Records of one partition are
 * written in that order. If it rejects, as for an unknown topic or partition, nothing was written.
 */
export async function produceRecords(
  gateway: Gateway,
  request: ProduceRequest,
): Promise<readonly (RecordMetadata | OttlaError)[]> {
  const { acks, caller, onQueued, records, schedule, topic } = request;
  const { length: count } = (await gateway.topic(caller, topic, true)).partitions;
  const stray = records.find(({ partition = 0 }) => partition >= count);
  if (stray !== undefined) throw noSuchPartition(topic, stray.partition ?? 0, count);
  const refusal = refusalOf(gateway, request);
  if (refusal !== undefined) {
    onQueued?.();
    return records.map(() => refusal);
  }
  const { turns } = gateway.ports;
  return await gateway.withProducer(caller, acks, async (producer) => {
    const sends: Promise<RecordMetadata | OttlaError>[] = [];
    for (const { deduplication, headers, key, partition: given, timestamp, value } of records) {
      // The shared producer may not know yet of partitions that were just added. The scheduler
      // chooses for its own records, so that they follow their keys.
      const isScheduled = schedule !== undefined || deduplication !== undefined;
      const partition =
        given ?? (key === null || isScheduled ? undefined : partitionOfKey(key, count));
      const record = { topic, key, value, headers, timestamp, partition };
      const sent = producer.send(isScheduled ? { deduplication, ...record, ...schedule } : record);
      sends.push(sent.catch(toOttlaError));
      if (turns.isSpent) await turns.next("large");
    }
    onQueued?.();
    return await Promise.all(sends);
  });
}

/** A caller's requests share batches, so a record that the leader refused would fail other requests too. */
function refusalOf(
  gateway: Gateway,
  { caller, records, schedule, topic }: ProduceRequest,
): OttlaError | undefined {
  const rules = gateway.writeRules(caller, topic);
  if (rules === undefined || rules instanceof OttlaError) return rules;
  for (const [index, record] of records.entries()) {
    // These go to the scheduler, where a refusal fails only the record at fault.
    if (schedule !== undefined || record.deduplication !== undefined) continue;
    const refusal = recordRefusal(rules, record, index);
    if (refusal !== undefined) return refusal;
  }
  return undefined;
}
