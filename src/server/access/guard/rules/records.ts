/** The rules for producing, fetching and deleting records. */

import type { ItemError } from "../../../../core/metadata/commands.ts";
import { NONE } from "../../../../core/model/ids.ts";
import { SCHEDULED_TOPIC } from "../../../../core/model/internal-topics.ts";
import type { PartitionFetch, PartitionFetchResult } from "../../../operations/fetch/fetch-api.ts";
import type { Rights } from "../rights.ts";
import { audited, errorsOf, partitionName, perItem, type Rules, screen } from "./rule.ts";

const NO_RECORDS = {
  highWatermark: NONE,
  lastStableOffset: NONE,
  logStartOffset: NONE,
  batches: [],
  leader: undefined,
} as const;

function notFetched(_one: PartitionFetch, error: ItemError): PartitionFetchResult {
  return { ...NO_RECORDS, error, diverging: undefined, preferredReadReplica: NONE };
}

/** `__scheduled` has records of every topic, so a mirror needs a replica's right or an administrator's. */
function fetchRefusal(rights: Rights, topic: string, isMirror = false): ItemError | undefined {
  let error: ItemError | undefined;
  if (!isMirror || topic !== SCHEDULED_TOPIC)
    error = rights.refusal("Fetch", "read", "topic", topic);
  else if (!rights.holds("alter", "cluster"))
    error = rights.refusal("Fetch", "cluster-action", "cluster");
  if (error === undefined) rights.noteRead("Fetch", topic);
  return error;
}

export const RECORD_RULES = {
  /** The broker is called in the same turn, so batches keep their order. */
  produce({ broker, rights }, request) {
    const { topic, transaction } = request;
    const error =
      (transaction &&
        rights.refusal("Produce", "write", "transactional-id", transaction.transactionalId)) ??
      rights.refusal("Produce", "write", "topic", topic);
    if (error === undefined && topic === SCHEDULED_TOPIC) {
      const writeRefusal = (target: string) => rights.refusal("Produce", "write", "topic", target);
      return broker.produce({ ...request, writeRefusal });
    }
    if (error === undefined) return broker.produce(request);
    const offsets = { baseOffset: NONE, logAppendTimeMs: NONE, logStartOffset: NONE };
    return Promise.resolve({ error, ...offsets, leader: undefined });
  },

  async initProducerId({ broker, rights }) {
    if (!rights.holdsOnAny("write", "topic")) {
      rights.require("InitProducerId", "idempotent-write", "cluster");
    }
    return await broker.initProducerId();
  },

  /** A waiting fetch ends when it loses a right, and returns nothing of that topic. */
  fetchOnce({ broker, rights }, partitions, options) {
    const refusalOf = ({ topic }: PartitionFetch) => fetchRefusal(rights, topic, options.isMirror);
    const { allowed, merge } = screen(partitions, refusalOf);
    const isRefused = allowed.length === 0 && partitions.length > 0;
    const pending = broker.fetchOnce(allowed, isRefused ? { ...options, maxWaitMs: 0 } : options);
    const revoked = new Map<PartitionFetch, ItemError>();
    const unsubscribe = rights.onChanged(() => {
      for (const partition of allowed) {
        const error = refusalOf(partition);
        if (error !== undefined) revoked.set(partition, error);
      }
      if (revoked.size > 0) pending.cancel();
    });
    const done = pending.done.then((results) => {
      unsubscribe();
      if (revoked.size === 0) return merge(results, notFetched);
      const kept = allowed.map((partition, index) => {
        const error = revoked.get(partition);
        return error ? notFetched(partition, error) : (results[index] as PartitionFetchResult);
      });
      return merge(kept, notFetched);
    });
    return { done, finish: () => pending.finish(), cancel: () => pending.cancel() };
  },

  /** A partition of the stream ends with an error when it loses its right. */
  openFetch({ broker, rights }, sink, memory) {
    let isMirror: boolean | undefined;
    const refusalOf = (topic: string) => fetchRefusal(rights, topic, isMirror);
    const stream = broker.openFetch(sink, memory);
    const unsubscribe = rights.onChanged(() => stream.revoke(refusalOf));
    const close = (): void => {
      unsubscribe();
      stream.close();
    };
    return {
      start: (partition) => {
        const { handle, topic } = partition;
        isMirror ||= partition.isMirror;
        const error = refusalOf(topic);
        if (error === undefined) return stream.start(partition);
        stream.stop(handle);
        Promise.resolve(sink([{ ...NO_RECORDS, handle, error }])).catch(close);
      },
      stop: (handle) => stream.stop(handle),
      credit: (bytes) => stream.credit(bytes),
      limit: (handle, totalBytes) => stream.limit(handle, totalBytes),
      revoke: (other) => stream.revoke(other),
      close,
    };
  },

  listOffsets: ({ broker, rights }, items, timeoutMs) =>
    perItem(
      items,
      ({ topic }) => rights.refusal("ListOffsets", "describe", "topic", topic),
      (allowed) => broker.listOffsets(allowed, timeoutMs),
      ({ topic, partition }, error) => {
        const nothing = { timestamp: NONE, offset: NONE, leaderEpoch: NONE, leader: undefined };
        return { topic, partition, error, ...nothing };
      },
    ),

  async leaderEpochEnds({ broker, rights }, items, timeoutMs) {
    const { allowed, merge } = screen(items, ({ topic }) =>
      rights.holds("cluster-action", "cluster")
        ? undefined
        : rights.refusal("OffsetForLeaderEpoch", "describe", "topic", topic),
    );
    const results = await broker.leaderEpochEnds(allowed, timeoutMs);
    return merge(results, (_, error) => ({ error, leaderEpoch: NONE, endOffset: NONE }));
  },

  async describeProducers({ broker, rights }, items, timeoutMs) {
    const { allowed, merge } = screen(items, ({ topic }) =>
      rights.refusal("DescribeProducers", "read", "topic", topic),
    );
    const results = await broker.describeProducers(allowed, timeoutMs);
    return merge(results, (_, error) => ({ error, producers: [] }));
  },

  deleteRecords: (call, items, timeoutMs) =>
    perItem(
      items,
      ({ topic }) => call.rights.refusal("DeleteRecords", "delete", "topic", topic),
      (allowed) => {
        const resources = allowed.map((one) => `${partitionName(one)} before ${one.beforeOffset}`);
        const deleted = call.broker.deleteRecords(allowed, timeoutMs);
        return audited(call, { request: "DeleteRecords", resources, errors: errorsOf }, deleted);
      },
      ({ topic, partition }, error) => ({
        topic,
        partition,
        error,
        lowWatermark: NONE,
        leader: undefined,
      }),
    ),
} satisfies Partial<Rules>;
