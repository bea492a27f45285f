/** Writes plain records through the gateway, independent of the client's protocol. */

import type { Deduplication, ScheduleFields } from "../../../client/index.ts";
import { partitionOfKey } from "../../../core/base/murmur2.ts";
import { OttlaError } from "../../../core/model/errors.ts";
import type { Caller } from "../../../server/operations/caller.ts";
import type { Acks, Gateway } from "./gateway.ts";
import { noSuchPartition } from "./no-such-partition.ts";
import { naming, type UnbatchedRecord } from "./record-refusal.ts";
import { type Result, SendResults } from "./send-results.ts";

export interface PlainRecord extends UnbatchedRecord {
  readonly partition?: number | undefined;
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
 * Returns each record's place or error, in the order of the request. A record that its topic refuses
 * fails alone. If it rejects, as for an unknown topic or partition, nothing was written.
 */
export async function produceRecords(
  gateway: Gateway,
  { acks, caller, onQueued, records, schedule, topic }: ProduceRequest,
): Promise<readonly Result[]> {
  const { length: count } = (await gateway.topic(caller, topic, true)).partitions;
  const stray = records.find(({ partition = 0 }) => partition >= count);
  if (stray !== undefined) throw noSuchPartition(topic, stray.partition ?? 0, count);
  const refusalOf = await gateway.recordCheck(caller, topic, records);
  const send = (sends: SendResults, plain: PlainRecord, index: number): void => {
    const { deduplication, headers, key, partition: given, timestamp, value } = plain;
    const isScheduled = schedule !== undefined || deduplication !== undefined;
    // A scheduled record gets the time of its delivery.
    const refusal = refusalOf(isScheduled ? { headers, key, value } : plain, index);
    if (refusal !== undefined) {
      sends.add(records.length === 1 ? naming(refusal, "") : refusal);
      return;
    }
    // The shared producer may not know yet of partitions that were just added. The scheduler
    // chooses for its own records, so that they follow their keys.
    const partition =
      given ?? (key === null || isScheduled ? undefined : partitionOfKey(key, count));
    const record = { topic, key, value, headers, timestamp, partition };
    sends.send(isScheduled ? { deduplication, ...record, ...schedule } : record);
  };
  const { turns } = gateway.ports;
  return await gateway.withProducer(caller, acks, async (producer) => {
    const couldOvertake = overtakingCheck(records);
    const sends = new SendResults(producer);
    let settledCount = 0;
    const settle = async (): Promise<Result | undefined> => {
      const added = (await sends.settled()).slice(settledCount);
      settledCount += added.length;
      return added.find(endsRequest);
    };
    let failure: Result | undefined;
    for (let index = 0; index < records.length; index++) {
      const record = records[index] as PlainRecord;
      // The first record tells whether the key is that of another request.
      const needsFirst = index === 1 && record.deduplication?.fingerprint !== undefined;
      if (failure === undefined && (couldOvertake(record) || needsFirst)) failure = await settle();
      if (failure === undefined) send(sends, record, index);
      else sends.add(failure);
      if (turns.isSpent) await turns.next("large");
    }
    onQueued?.();
    return await sends.settled();
  });
}

/** A record that timed out may still arrive, so the rest is not sent. */
function endsRequest(result: Result): boolean {
  const code = result instanceof OttlaError ? result.code : undefined;
  return code === "DELIVERY_TIMED_OUT" || code === "DEDUPLICATION_CONFLICT";
}

/**
 * Deduplicated records take another path than plain ones. The check is called for each record in turn, and
 * is true if the record must wait for all earlier ones, because one with its key is on the other path.
 */
function overtakingCheck(records: readonly PlainRecord[]): (record: PlainRecord) => boolean {
  const isPlain = ({ deduplication }: PlainRecord): boolean => deduplication === undefined;
  if (records.every(isPlain)) return () => false;
  const wasPlain = new Map<number, boolean>();
  return (record) => {
    if (record.key === null) return false;
    const hash = partitionOfKey(record.key, 2 ** 31);
    const mustWait = wasPlain.get(hash) === !isPlain(record);
    if (mustWait) wasPlain.clear();
    wasPlain.set(hash, isPlain(record));
    return mustWait;
  };
}
