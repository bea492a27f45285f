/**
 * Writes the records of an import so that a request can be repeated, on any broker. It uses Kafka's
 * idempotent batches, because deduplication would change the records' timestamps and headers.
 */
import type { ProduceResponse } from "../../../client/cluster/messages.ts";
import { errorFrom, throwIf } from "../../../client/errors.ts";
import type { RecordMetadata } from "../../../client/index.ts";
import { utf8 } from "../../../core/base/bytes.ts";
import { partitionOfKey } from "../../../core/base/murmur2.ts";
import { isDeduplicationHeader } from "../../../core/model/deduplication.ts";
import { OttlaError } from "../../../core/model/errors.ts";
import type { BrokerId } from "../../../core/model/ids.ts";
import { BatchBuilder } from "../../../core/record/records.ts";
import type { Caller } from "../../../server/operations/caller.ts";
import type { Gateway } from "./gateway.ts";
import { badCursor, type ImportCursor, LAST_EPOCH } from "./import-cursor.ts";
import { GATEWAY_LIMITS } from "./limits.ts";
import { noSuchPartition } from "./no-such-partition.ts";
import type { PlainRecord, ProduceRequest } from "./produce.ts";
import { naming, sizeAlone } from "./record-refusal.ts";

export interface ImportTarget {
  readonly gateway: Gateway;
  readonly caller: Caller;
  readonly topic: string;
}

/** `place` names the record in an error. */
type Imported = PlainRecord & { readonly place: string };

/** The batches that a partition has not acknowledged yet, in order. */
type Unsent = Map<number, Uint8Array[]>;

type Acknowledgement = ProduceResponse["partitions"][number];
type Answer = Acknowledgement | OttlaError;

const BATCH_BYTES = 512 * 1024;
const ATTEMPT_MS = 8_000;
const RETRY_MS = 100;

/**
 * For a caller who has not chosen between the records' partitions and their keys' partitions. Rejects
 * unless both agree, because only the caller knows where the topic's producers will put a key.
 */
export async function undisputed(
  { caller, gateway, topic }: ImportTarget,
  records: readonly Imported[],
): Promise<readonly Imported[]> {
  const { length: count } = (await gateway.topic(caller, topic)).partitions;
  if (count === 1) return records.map((record) => ({ ...record, partition: 0 }));
  for (const { key, partition, place } of records) {
    if (partition === undefined) continue;
    const own = key === null ? partition : partitionOfKey(key, count);
    if (own === partition && partition < count) continue;
    const conflict =
      partition < count
        ? `its key belongs in partition ${own} of ${topic}. Keep the file's partitions if the topic has as many as the file's source and its producers hash keys in their own way, as kcat and librdkafka do. Place the records by key if its producers use murmur2, as Java's client and Ottla's do. The wrong choice splits a key's records between two partitions`
        : `${topic} has only ${count} partitions. Add partitions to keep the file's, or place the records by key, which uses murmur2 as Java's client and Ottla's do`;
    const message = `${place} is from partition ${partition}, but ${conflict}`;
    throw new OttlaError("INVALID_REQUEST", message, { field: "keepPartitions" });
  }
  return records;
}

/** Rejects with the refusal of the first record that the topic would not take. */
export async function checkImport(
  { caller, gateway, topic }: ImportTarget,
  records: readonly Imported[],
): Promise<void> {
  const { length: count } = (await gateway.topic(caller, topic)).partitions;
  const refusalOf = await gateway.recordCheck(caller, topic, records);
  for (const [index, record] of records.entries()) {
    const { deduplication, headers = [], partition = 0, place } = record;
    const refusal = refusalOf(record, index);
    if (refusal !== undefined) throw naming(refusal, place);
    if (partition >= count) {
      const { code, message } = noSuchPartition(topic, partition, count);
      throw new OttlaError(code, `${place}: ${message}`, { field: "keepPartitions" });
    }
    if (deduplication !== undefined || headers.some(isDeduplicationHeader)) {
      const message = `${place} asks for deduplication, which an import does not apply; remove that field or header`;
      throw new OttlaError("INVALID_RECORD", message);
    }
  }
}

/** The cursor of an import's first request, or of the one after `last`. */
export async function nextCursor(
  { caller, gateway, topic }: ImportTarget,
  last?: ImportCursor,
): Promise<ImportCursor> {
  const { id: topicId, partitions } = await gateway.topic(caller, topic);
  const batchBytes = Math.min(BATCH_BYTES, gateway.topicRules(topic)?.maxMessageBytes ?? 0);
  const layout = { topicId, partitionsCount: partitions.length, batchBytes };
  if (last !== undefined && last.epoch < LAST_EPOCH) {
    return { producerId: last.producerId, epoch: last.epoch + 1, ...layout };
  }
  const connection = gateway.connectTo(caller);
  const { error, producerId } = await connection
    .call("InitProducerId", {}, { timeoutMs: ATTEMPT_MS })
    .catch((cause: OttlaError) => {
      if (!cause.retriable) throw cause;
      const message = "the cluster's controller did not answer; check that most voters are running";
      throw new OttlaError(cause.code, message, { cause });
    });
  throwIf(error);
  return { producerId, epoch: 0, ...layout };
}

/** An import of one record, which also tells the record's place. */
export async function writeRecordOnce(
  gateway: Gateway,
  { caller, records, schedule, topic }: ProduceRequest,
  cursor: ImportCursor,
): Promise<RecordMetadata> {
  if (records[0] === undefined || records.length > 1 || schedule !== undefined) {
    const message =
      "cursor is for one record that is not scheduled; import several records instead";
    throw new OttlaError("INVALID_REQUEST", message, { field: "cursor" });
  }
  // A repeat cannot know the default timestamp that the first attempt has stored.
  const { timestamp = -1 } = records[0];
  const target = { gateway, caller, topic };
  const imported = [{ ...records[0], place: "the record" }];
  await checkImport(target, imported);
  const [ack] = await writeImport(target, imported, cursor);
  const { baseOffset: offset, logAppendTimeMs, partition } = ack as Acknowledgement;
  return { topic, partition, offset, timestamp: logAppendTimeMs < 0 ? timestamp : logAppendTimeMs };
}

/** Rejects with DELIVERY_TIMED_OUT if some records may have been written, and otherwise wrote none. */
export async function writeImport(
  target: ImportTarget,
  records: readonly Imported[],
  cursor: ImportCursor,
): Promise<readonly Acknowledgement[]> {
  const { caller, gateway, topic } = target;
  const { clock, timers } = gateway.ports;
  const deadlineMs = clock.monotonicMs() + GATEWAY_LIMITS.deliveryMs;
  const unsent = await batchesOf(gateway, records, cursor);
  const acknowledged: Acknowledgement[] = [];
  let mayHaveWritten = false;
  try {
    while (unsent.size > 0) {
      const { id, partitions } = await gateway.topic(caller, topic);
      if (cursor.topicId !== id || cursor.partitionsCount > partitions.length) {
        throw badCursor(`is of another topic, or of a deleted topic ${topic}`);
      }
      const byLeader = Map.groupBy(unsent.keys(), (each) => partitions[each]?.leader ?? -1);
      const answers = await Promise.all(
        [...byLeader].map(([leader, led]) => sendFirstBatches(target, leader, led, unsent)),
      );
      const results = answers.flat();
      const errors: OttlaError[] = [];
      for (const result of results) {
        if (result instanceof OttlaError) errors.push(result);
        else acknowledged.push(result);
      }
      mayHaveWritten ||= acknowledged.length > 0 || errors.some(({ retriable }) => retriable);
      const failure = errors.find(({ retriable }) => !retriable) ?? errors[0];
      if (failure === undefined) continue;
      if (failure.code === "INVALID_PRODUCER_EPOCH") throw badCursor("is of an earlier request");
      if (!failure.retriable || clock.monotonicMs() >= deadlineMs) throw failure;
      await timers.sleep(RETRY_MS);
    }
    return acknowledged;
  } catch (thrown) {
    if (!mayHaveWritten) throw thrown;
    const message = `topic ${topic} did not acknowledge all records: ${(thrown as Error).message}`;
    throw new OttlaError("DELIVERY_TIMED_OUT", message, { cause: thrown });
  }
}

/** The result depends only on the records and the cursor, apart from default timestamps. */
async function batchesOf(
  { ports: { clock, codecs, turns } }: Gateway,
  records: readonly Imported[],
  { batchBytes, epoch: producerEpoch, partitionsCount, producerId }: ImportCursor,
): Promise<Unsent> {
  const nowMs = clock.wallMs();
  const unkeyed = (producerId + producerEpoch) % partitionsCount;
  const byPartition = Map.groupBy(
    records,
    ({ key, partition }) =>
      partition ?? (key === null ? unkeyed : partitionOfKey(key, partitionsCount)),
  );
  const { crc32c } = codecs;
  const unsent: Unsent = new Map();
  for (const [partition, own] of byPartition) {
    const batches: Uint8Array[] = [];
    for (let at = 0; at < own.length;) {
      const [builder, baseSequence] = [new BatchBuilder(0), at];
      for (let bytes = 0; at < own.length; at++) {
        const record = own[at] as Imported;
        bytes += sizeAlone(record);
        if (bytes > batchBytes && at > baseSequence) break;
        const headers = (record.headers ?? []).map(({ key, value }) => ({
          key,
          value: typeof value === "string" ? utf8(value) : value,
        }));
        builder.appendFields(record.timestamp ?? nowMs, record.key, record.value, headers);
      }
      batches.push(
        builder.seal({ codec: "none", producerId, producerEpoch, baseSequence, crc32c }),
      );
      if (turns.isSpent) await turns.next("large");
    }
    unsent.set(partition, batches);
  }
  return unsent;
}

/** Removes the acknowledged batches from `unsent`. Resolves with each batch's answer. */
function sendFirstBatches(
  { caller, gateway, topic }: ImportTarget,
  leader: BrokerId,
  partitions: readonly number[],
  unsent: Unsent,
): Promise<readonly Answer[]> {
  const { promise, resolve } = Promise.withResolvers<readonly Answer[]>();
  const results: Answer[] = [];
  if (leader < 0) {
    const message = `partition ${partitions[0]} has no leader`;
    return Promise.resolve([new OttlaError("LEADER_NOT_AVAILABLE", message)]);
  }
  const end = (error?: OttlaError): void => {
    late.cancel();
    stream.close();
    resolve(error === undefined ? results : [...results, error]);
  };
  const onMessage = (response: ProduceResponse): void => {
    for (const answer of response.partitions) {
      const { error, partition } = answer;
      results.push(error === null ? answer : errorFrom(error, `partition ${partition}: `));
      if (error === null) unsent.get(partition)?.shift();
      if (unsent.get(partition)?.length === 0) unsent.delete(partition);
    }
    if (results.length >= partitions.length) end();
  };
  const stream = gateway.connectTo(caller, leader).openProduce({ onMessage, onEnd: end });
  const late = gateway.ports.timers.after(ATTEMPT_MS, () =>
    end(new OttlaError("REQUEST_TIMED_OUT", `broker ${leader} did not answer`)),
  );
  stream.send({
    correlationId: 1,
    acks: -1,
    // The leader's own error says more than a missing answer.
    timeoutMs: ATTEMPT_MS - 1_000,
    partitions: partitions.map((partition) => ({
      topic,
      partition,
      batch: unsent.get(partition)?.[0] as Uint8Array,
    })),
  });
  return promise;
}
