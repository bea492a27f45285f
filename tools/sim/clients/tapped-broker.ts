/**
 * A broker's use cases with ears: what clients are told is reported to the invariants in the turn in
 * which the broker decides it, before the network can delay or lose it. An answer that nobody ever
 * hears binds the broker all the same.
 */

import { minIsrOf } from "../../../src/core/metadata/image-configs.ts";
import { NONE, type Offset } from "../../../src/core/model/ids.ts";
import { SCHEDULED_TOPIC } from "../../../src/core/model/internal-topics.ts";
import { type BatchHeader, readBatchHeader } from "../../../src/core/record/batch.ts";
import { splitRuns } from "../../../src/core/record/runs.ts";
import type { BrokerApi, ListenerApi } from "../../../src/server/access/broker-api.ts";
import type {
  FetchStreamControl,
  PartitionStreamStart,
  StreamedPartition,
} from "../../../src/server/operations/fetch/fetch-api.ts";
import type {
  PartitionProduce,
  ProduceResult,
} from "../../../src/server/operations/produce/produce-api.ts";
import type { Incarnation } from "../../../src/simulation/world/sim-node.ts";
import type { InvariantHooks } from "../observers/observation.ts";
import type { PositionMap } from "../observers/position-map.ts";
import type { LateTopics } from "../observers/requests/late-topics.ts";
import { observedFetch } from "../observers/requests/observed-fetch.ts";
import {
  type HighWatermarkExposed,
  type Invariant,
  logStart,
  partitionByKey,
  promisedAcks,
  type RunContext,
} from "../observers/run-context.ts";
import { WatermarksByProcess } from "../observers/watermarks-by-process.ts";

export interface Tap {
  readonly cluster: RunContext & Pick<InvariantHooks, "emit">;
  readonly incarnation: Incarnation;
  readonly late: Pick<LateTopics, "answered" | "follow">;
  /**
   * Where each acknowledged batch lies, by partition, sequence and CRC. That covers the producer, but
   * alone it is equal by chance in one run of thousands. One map for all brokers of a run: a retry may
   * be answered by another one.
   */
  readonly placed: PositionMap<Offset>;
  readonly shown: ExposedWatermarks;
}

/** The highest that each process showed to anybody, by partition and leader epoch. */
export class ExposedWatermarks implements Invariant {
  readonly #highest = new WatermarksByProcess();

  onHighWatermark(shown: HighWatermarkExposed): void {
    if (this.isNews(shown)) this.#highest.set(shown);
  }

  isNews(shown: HighWatermarkExposed): boolean {
    return shown.highWatermark >= (this.#highest.get(shown) ?? 0);
  }
}

export function tappedBroker(api: ListenerApi, tap: Tap): ListenerApi {
  return {
    findCoordinator: (groupId) => api.findCoordinator(groupId),
    joinGroup: (request) => api.joinGroup(request),
    syncGroup: (request) => api.syncGroup(request),
    heartbeat: (request) => api.heartbeat(request),
    leaveGroup: (request) => api.leaveGroup(request),
    offsetCommit: (request) => api.offsetCommit(request),
    offsetFetch: (request) => api.offsetFetch(request),
    listGroups: (request) => api.listGroups(request),
    describeGroups: (groupIds) => api.describeGroups(groupIds),
    deleteGroups: (groupIds) => api.deleteGroups(groupIds),
    deleteOffsets: (request) => api.deleteOffsets(request),
    consumerGroupHeartbeat: (request) => api.consumerGroupHeartbeat(request),
    consumerGroupDescribe: (groupIds) => api.consumerGroupDescribe(groupIds),
    watchGroup: (...call) => api.watchGroup(...call),
    findTransactionCoordinator: (transactionalId) =>
      api.findTransactionCoordinator(transactionalId),
    initTransactions: (request) => api.initTransactions(request),
    addPartitions: (request) => api.addPartitions(request),
    addOffsets: (request) => api.addOffsets(request),
    renewTransactionalId: (request) => api.renewTransactionalId(request),
    endTransaction: (request) => api.endTransaction(request),
    describeTransactions: (transactionalIds) => api.describeTransactions(transactionalIds),
    listTransactions: (request) => api.listTransactions(request),
    abortTransaction: (...call) => api.abortTransaction(...call),
    abortPartitionTransaction: (request) => api.abortPartitionTransaction(request),
    shareFetch: (request) => api.shareFetch(request),
    shareAcknowledge: (request) => api.shareAcknowledge(request),
    shareGroupHeartbeat: (request) => api.shareGroupHeartbeat(request),
    shareGroupDescribe: (groupIds) => api.shareGroupDescribe(groupIds),
    describeShareGroupOffsets: (request) => api.describeShareGroupOffsets(request),
    alterShareGroupOffsets: (request) => api.alterShareGroupOffsets(request),
    mirrorGroups: (groups, timeoutMs) => api.mirrorGroups(groups, timeoutMs),
    deleteShareGroupOffsets: (request) => api.deleteShareGroupOffsets(request),
    brokerId: api.brokerId,
    image: () => api.image(),
    confirmMetadata: () => api.confirmMetadata(),
    controllerId: () => api.controllerId(),
    liveBrokers: () => api.liveBrokers(),
    justLostLeaders: () => api.justLostLeaders(),
    topics: (names, allowAutoCreate) => api.topics(names, allowAutoCreate),
    produce: (one) => produce(api, tap, one),
    openFetch: (sink, memory) => {
      const keys = new Map<number, Started>();
      const session = api.openFetch((fetched) => {
        if (tap.incarnation.alive) for (const one of fetched) reportServed(api, tap, keys, one);
        return sink(fetched);
      }, memory);
      return tappedSession(session, (one) => keys.set(one.handle, startOf(api, tap, one)));
    },
    fetchOnce: (ones, options) => {
      const keys = new Map(ones.map((one, handle) => [handle, startOf(api, tap, one)]));
      const fetch = api.fetchOnce(ones, options);
      return observedFetch(fetch, tap.incarnation, (one) => reportServed(api, tap, keys, one));
    },
    leaderEpochEnds: (...call) => api.leaderEpochEnds(...call),
    listOffsets: (...call) => api.listOffsets(...call),
    deleteRecords: (items, timeoutMs) => api.deleteRecords(items, timeoutMs),
    mirrorBatches: (appends, timeoutMs) => api.mirrorBatches(appends, timeoutMs),
    restoreBatches: (request, timeoutMs) => api.restoreBatches(request, timeoutMs),
    describeConfigs: (resources) => api.describeConfigs(resources),
    describeProducers: (...call) => api.describeProducers(...call),
    moveReplicas: (items) => api.moveReplicas(items),
    describeRetentionHolds: (topics) => api.describeRetentionHolds(topics),
    describeLogDirectories: (...call) => api.describeLogDirectories(...call),
    initProducerId: () => api.initProducerId(),
    takeCut: (...call) => api.takeCut(...call),
    describeBackups: (...call) => api.describeBackups(...call),
    startBackup: (...call) => api.startBackup(...call),
    listRestorePoints: (...call) => api.listRestorePoints(...call),
    verifyRestorePoint: (...call) => api.verifyRestorePoint(...call),
    describeQuorum: () => api.describeQuorum(),
    controller: (...call) => api.controller(...call),
    upgradeCluster: (request, timeoutMs) => api.upgradeCluster(request, timeoutMs),
    listSchedules: (request) => api.listSchedules(request),
    cancelSchedule: (request) => api.cancelSchedule(request),
    health: () => api.health(),
  };
}

function produce(api: BrokerApi, tap: Tap, one: PartitionProduce): Promise<ProduceResult> {
  const head = one.acks !== 0 && isWhole(one.batch) ? readBatchHeader(one.batch) : undefined;
  if (head === undefined) return api.produce(one);
  const call: { key: string | undefined } = { key: undefined };
  tap.late.follow(call, one);
  return api.produce(one).then((result) => {
    tap.late.answered(call);
    const { key } = call;
    if (
      key !== undefined &&
      result.error === undefined &&
      tap.incarnation.alive &&
      one.acks !== 0
    ) {
      const image = api.image();
      const partition = partitionByKey(image, key);
      const baseOffset = result.baseOffset === NONE ? placeOf(tap, key, head) : result.baseOffset;
      if (baseOffset === undefined) return result;
      // The leader of `__scheduled` stores a rewritten copy.
      const own =
        one.topic === SCHEDULED_TOPIC
          ? tap.cluster.logs.log(tap.incarnation.node.name, key)
          : undefined;
      const acknowledged = {
        node: tap.incarnation.node.name,
        key,
        baseOffset,
        recordsCount: head.recordsCount,
        // As it lies in the log: a topic that stamps LogAppendTime changes it.
        crc: own?.at(baseOffset)?.crc ?? readBatchHeader(one.batch).crc,
        acks: promisedAcks(image, one.topic, one.acks),
        minIsr: minIsrOf(image, one.topic, partition ?? { adding: [], replicas: [NONE] }),
      };
      tap.cluster.emit("onAcknowledged", acknowledged);
      if (head.producerId !== NONE) checkPlace(tap, key, head, baseOffset);
    }
    return result;
  });
}

/**
 * Where a batch lies that was acknowledged without an offset, as old retries are: it has to be there
 * like any other. Undefined if it may have been deleted since.
 */
function placeOf(
  { cluster, incarnation }: Tap,
  key: string,
  { baseSequence, producerEpoch, producerId }: BatchHeader,
): Offset | undefined {
  const node = incarnation.node.name;
  const found = cluster.logs
    .log(node, key)
    ?.batches.find(
      (batch) =>
        batch.producerId === producerId &&
        batch.producerEpoch === producerEpoch &&
        batch.baseSequence === baseSequence,
    );
  if (found === undefined && logStart(cluster, node, key) === 0) {
    cluster.fail(
      "P16 an acknowledgement names the batch's place",
      `${node} acknowledges sequence ${baseSequence} of producer ${producerId}/${producerEpoch} in ${key} without an offset, its log does not have it`,
    );
  }
  return found?.baseOffset;
}

/** I3: whoever answers a retry, and however late, names the offsets of the first time. */
function checkPlace(
  tap: Tap,
  key: string,
  { baseSequence, crc }: BatchHeader,
  baseOffset: Offset,
): void {
  const known = tap.placed.get(key, baseSequence, crc);
  if (known === undefined) tap.placed.set(key, baseSequence, crc, baseOffset);
  else if (known !== baseOffset) {
    tap.cluster.fail(
      "I3 a retry is answered with the same offsets",
      `${key}: the batch of sequence ${baseSequence} with CRC ${crc} was at ${known}, now at ${baseOffset}`,
    );
  }
}

const HEADER_BYTES = 61;

function isWhole(batch: Uint8Array): boolean {
  return batch.length >= HEADER_BYTES;
}

function tappedSession(
  session: FetchStreamControl,
  onStart: (one: PartitionStreamStart) => void,
): FetchStreamControl {
  return {
    start: (one: PartitionStreamStart) => {
      onStart(one);
      session.start(one);
    },
    // What is on its way for a stopped handle is not sent any more; the number is never used again.
    stop: (handle) => session.stop(handle),
    revoke: (refusalOf) => session.revoke(refusalOf),
    credit: (bytes) => session.credit(bytes),
    limit: (handle, totalBytes) => session.limit(handle, totalBytes),
    close: () => session.close(),
  };
}

/** What a handle reads, and the leader's epoch as it began to. */
interface Started {
  key: string | undefined;
  leaderEpoch: number;
  /** As it was told last. */
  highWatermark: Offset;
}

function startOf(
  api: BrokerApi,
  tap: Tap,
  one: Pick<PartitionStreamStart, "partition" | "topic">,
): Started {
  const started: Started = { key: undefined, leaderEpoch: NONE, highWatermark: 0 };
  tap.late.follow(started, one, () => {
    started.leaderEpoch = epochOf(api, started.key as string);
  });
  return started;
}

function epochOf(api: BrokerApi, key: string): number {
  return partitionByKey(api.image(), key)?.leaderEpoch ?? NONE;
}

/**
 * P5 for one reader. Of several, followers among them, one may be told later what was read from the
 * disk earlier, so only what is news for all of them is a high watermark that the leader shows now.
 */
function reportWatermark(tap: Tap, key: string, started: Started, highWatermark: Offset): void {
  const { cluster, incarnation, shown } = tap;
  const { leaderEpoch } = started;
  const node = incarnation.node.name;
  if (highWatermark < started.highWatermark) {
    const told = `${node} told one reader of ${key} ${started.highWatermark}, then ${highWatermark}`;
    cluster.fail("P5 high watermark never falls", told);
  }
  started.highWatermark = highWatermark;
  const watermark = { node, boot: incarnation.boot, key, leaderEpoch, highWatermark };
  if (!shown.isNews(watermark)) return;
  cluster.emit("onHighWatermark", watermark);
}

function reportServed(
  api: BrokerApi,
  tap: Tap,
  keys: Map<number, Started>,
  fetched: StreamedPartition,
): void {
  const started = keys.get(fetched.handle);
  if (started === undefined) return;
  tap.late.answered(started);
  const { key, leaderEpoch } = started;
  if (key === undefined || fetched.error !== undefined) return;
  const { cluster, incarnation } = tap;
  const node = incarnation.node.name;
  // A handle outlives its leader if the next one is elected here too. What was read from the first
  // may leave after the metadata has changed, and an answer does not say which one it is from.
  if (epochOf(api, key) === leaderEpoch) reportWatermark(tap, key, started, fetched.highWatermark);
  cluster.emit("onServed", {
    node,
    key,
    fetched: { ...fetched, batches: splitRuns(fetched.batches) },
  });
}
