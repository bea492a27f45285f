/**
 * P18: while the leader's ISR is smaller than `min.insync.replicas`, an acks=all batch is refused
 * before it is appended. A retry of a batch that is already in the log is still answered.
 * S8: a batch that was definitely refused (too few replicas, no space, wrong sequence) never appears
 * in the log. Sources: KIP-966 (the strict minimum), KIP-98.
 *
 * The leader's ISR at the moment of the append cannot be observed. An append passes if the ISR was
 * large enough at any time between the request and the disk write. A refusal passes if it was too
 * small at any time in between, because decompression can delay the decision.
 */
import { minIsrOf } from "../../../../src/core/metadata/image-configs.ts";
import type { ErrorCode } from "../../../../src/core/model/errors.ts";
import type { Offset, PartitionEpoch } from "../../../../src/core/model/ids.ts";
import { isTransactional } from "../../../../src/core/record/batch.ts";
import { entryOf, newMap } from "../../observers/position-map.ts";
import {
  type Invariant,
  type ProduceCall,
  partitionByKey,
  promisedAcks,
  type RunContext,
  topicOfKey,
} from "../../observers/run-context.ts";
import { partitionSteps } from "../controller/partition-steps.ts";

/** With any other error the batch may have been appended. */
const CERTAIN: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  "NOT_ENOUGH_REPLICAS",
  "DISK_FULL",
  "THROTTLING_QUOTA_EXCEEDED",
  "OUT_OF_ORDER_SEQUENCE_NUMBER",
  "UNKNOWN_PRODUCER_ID",
  "INVALID_PRODUCER_EPOCH",
  "INVALID_TIMESTAMP",
  "CORRUPT_MESSAGE",
]);

interface OpenCalls {
  count: number;
  /** By base offset: the partition epoch that the leader knew as the batch reached its disk. */
  readonly written: Map<Offset, PartitionEpoch>;
}

export function refusedNotAppended(context: RunContext): Invariant {
  /** By partition and checksum: how often the batch was sent. */
  const sent = new Map<string, Map<number, number>>();
  const firstAndShort = new WeakSet<ProduceCall>();
  /** By machine and batch: the leader epoch in which it was refused. */
  const refused = new Map<string, number>();

  /** By partition and partition epoch: whether its ISR was large enough. */
  const large = new Map<string, Map<PartitionEpoch, boolean>>();
  /** By machine and partition: what came while the ISR was too small and is not answered. */
  const open = new Map<string, OpenCalls>();

  const idOf = (key: string, crc: number): string => `${key} ${crc}`;

  function isShort({ key, one, image }: ProduceCall): boolean {
    const state = key === undefined ? undefined : partitionByKey(image, key);
    return state !== undefined && state.isr.length < minIsrOf(image, one.topic, state);
  }

  function isJudged(call: ProduceCall): boolean {
    return (
      promisedAcks(call.image, call.one.topic, call.one.acks) === -1 && firstAndShort.has(call)
    );
  }

  /** After the call, up to a partition epoch, the ISR was large enough, or was not. */
  function was(isLarge: boolean, { key, image }: ProduceCall, until: PartitionEpoch): boolean {
    const asked = partitionByKey(image, key ?? "")?.partitionEpoch ?? 0;
    const epochs = [...(large.get(key ?? "") ?? [])];
    return epochs.some(([epoch, found]) => found === isLarge && epoch > asked && epoch <= until);
  }

  function shrankMeanwhile(call: ProduceCall): boolean {
    const now = context.imageOf(call.where.node);
    const state = now === undefined ? undefined : partitionByKey(now, call.key ?? "");
    return state !== undefined && was(false, call, state.partitionEpoch);
  }

  /** The call is answered: gives the partition epoch in which its batch reached the disk. */
  function answered({ where, key }: ProduceCall, baseOffset: Offset): PartitionEpoch {
    const id = `${where.node} ${key}`;
    const calls = open.get(id);
    if (calls === undefined) return -1;
    calls.count--;
    if (calls.count === 0) open.delete(id);
    return calls.written.get(baseOffset) ?? -1;
  }

  return {
    onProcessStart({ node }) {
      for (const id of [...open.keys()]) if (id.startsWith(`${node.name} `)) open.delete(id);
    },
    onMetadata(step) {
      for (const { key, after } of partitionSteps(step)) {
        const topic = topicOfKey(step.after, key);
        if (topic === undefined) continue;
        const isLarge = after.isr.length >= minIsrOf(step.after, topic, after);
        large.set(key, (large.get(key) ?? new Map()).set(after.partitionEpoch, isLarge));
      }
    },
    onProduceCall(call) {
      const { key, header, where } = call;
      if (key === undefined || header === undefined) return;
      const counts = entryOf(sent, key, newMap);
      const count = (counts.get(header.crc) ?? 0) + 1;
      counts.set(header.crc, count);
      if (count === 1 && isShort(call)) firstAndShort.add(call);
      if (isJudged(call)) {
        const calls = open.get(`${where.node} ${key}`) ?? { count: 0, written: new Map() };
        calls.count++;
        open.set(`${where.node} ${key}`, calls);
      }
      if (count > 1) refused.delete(`${where.node} ${idOf(key, header.crc)}`);
    },
    onProduced(call, { error, baseOffset }) {
      const { key, header, where, image } = call;
      if (key === undefined || header === undefined) return;
      const writtenIn = isJudged(call) ? answered(call, baseOffset) : -1;
      if (error === undefined) {
        if (!isJudged(call) || was(true, call, writtenIn)) return;
        context.fail(
          "P18 a small ISR takes nothing",
          `${where.node} acknowledged ${key}:${baseOffset}, which it was sent when its ISR was too small`,
        );
        return;
      }
      const state = partitionByKey(image, key);
      // A transactional batch gets the same error when its coordinator cannot be reached.
      const blamesIsr = error.code === "NOT_ENOUGH_REPLICAS" && !isTransactional(header);
      if (blamesIsr && !isShort(call) && !shrankMeanwhile(call)) {
        context.fail(
          "P18 a small ISR takes nothing",
          `${where.node} refused a batch of ${key} with ISR ${state?.isr.join(",") ?? "?"}: ${error.message}`,
        );
      }
      // Sent twice: the other one may be under way.
      const count = sent.get(key)?.get(header.crc);
      if (!CERTAIN.has(error.code as ErrorCode) || count !== 1 || state === undefined) return;
      refused.set(`${where.node} ${idOf(key, header.crc)}`, state.leaderEpoch);
    },
    onWritten(log, batch, _index, restored) {
      const calls = restored || open.size === 0 ? undefined : open.get(`${log.node} ${log.key}`);
      const image = calls === undefined ? undefined : context.imageOf(log.node);
      const known = image === undefined ? undefined : partitionByKey(image, log.key);
      if (known !== undefined) calls?.written.set(batch.baseOffset, known.partitionEpoch);
      if (restored || refused.size === 0) return;
      const epoch = refused.get(`${log.node} ${idOf(log.key, batch.crc)}`);
      if (epoch !== batch.leaderEpoch) return;
      context.fail(
        "S8 what was refused is not in the log",
        `${log.node} wrote ${log.key}:${batch.baseOffset}, which it had refused in epoch ${epoch}`,
      );
    },
  };
}
