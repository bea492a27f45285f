/**
 * A broker's use cases with somebody who listens: what it is asked and what it answers, in the turn
 * in which it does, whoever carries it and whether the client ever hears of it.
 */

import { partitionKey } from "../../../../src/core/model/ids.ts";
import { SCHEDULED_TOPIC } from "../../../../src/core/model/internal-topics.ts";
import {
  BATCH_HEADER_BYTES,
  type BatchHeader,
  MAGIC_V2,
  readBatchHeader,
  splitBatches,
} from "../../../../src/core/record/batch.ts";
import { splitRuns } from "../../../../src/core/record/runs.ts";
import type { BrokerApi, ListenerApi } from "../../../../src/server/access/broker-api.ts";
import type {
  FetchStreamControl,
  StreamedPartition,
} from "../../../../src/server/operations/fetch/fetch-api.ts";
import type {
  PartitionProduce,
  ProduceResult,
} from "../../../../src/server/operations/produce/produce-api.ts";
import type { Incarnation } from "../../../../src/simulation/world/sim-node.ts";
import type { InvariantHooks } from "../observation.ts";
import { type FetchStarted, keyByName, type Where } from "../run-context.ts";
import { LateTopics } from "./late-topics.ts";
import { observedFetch } from "./observed-fetch.ts";
import { observedGroups } from "./observed-groups.ts";
import { observedShares } from "./observed-shares.ts";

const MAGIC_AT = 16;

export function observedApi(
  api: ListenerApi,
  incarnation: Incarnation,
  told: InvariantHooks,
): ListenerApi {
  const where: Where = { node: incarnation.node.name, boot: incarnation.boot };
  const keyOf = (topic: string, partition: number): string | undefined =>
    keyByName(api.image(), topic, partition);
  const late = new LateTopics(api, where.node, told);
  const startedOf = (start: FetchStarted["start"]): FetchStarted => {
    const started = { where, key: keyOf(start.topic, start.partition), start, image: api.image() };
    late.follow(started, start);
    return started;
  };
  const reportFetched = (
    started: ReadonlyMap<number, FetchStarted>,
    one: StreamedPartition,
  ): void => {
    const start = started.get(one.handle);
    if (start === undefined) return;
    late.answered(start);
    told.emit("onFetched", start, { ...one, batches: splitRuns(one.batches) });
  };
  const reportListed: BrokerApi["listOffsets"] = async (items, timeoutMs) => {
    const calls = items.map((item) => ({ where, key: keyOf(item.topic, item.partition), item }));
    for (const call of calls) {
      told.emit("onListCall", call);
      late.follow(call, call.item, () => told.emit("onListCall", call));
    }
    const results = await api.listOffsets(items, timeoutMs);
    for (const call of calls) late.answered(call);
    if (incarnation.alive) {
      for (const [index, result] of results.entries()) {
        const call = calls[index];
        if (call !== undefined) told.emit("onListed", call, result);
      }
    }
    return results;
  };
  const reportDeleted: BrokerApi["deleteRecords"] = async (items, timeoutMs) => {
    const calls = items.map((item) => {
      const call = { key: keyOf(item.topic, item.partition) };
      late.follow(call, item);
      return call;
    });
    const results = await api.deleteRecords(items, timeoutMs);
    for (const call of calls) late.answered(call);
    if (incarnation.alive) {
      for (const [index, result] of results.entries()) {
        const one = items[index];
        if (one === undefined) continue;
        told.emit("onRecordsDeleted", { ...where, key: calls[index]?.key }, one, result);
      }
    }
    return results;
  };
  return {
    ...observedGroups(api, incarnation, told),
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
    ...observedShares(api, incarnation, told),
    shareGroupHeartbeat: (request) => api.shareGroupHeartbeat(request),
    shareGroupDescribe: (groupIds) => api.shareGroupDescribe(groupIds),
    describeShareGroupOffsets: (request) => api.describeShareGroupOffsets(request),
    alterShareGroupOffsets: (request) => api.alterShareGroupOffsets(request),
    mirrorGroups: (groups, timeoutMs) => {
      told.emit("onMirrorGroups", groups);
      return api.mirrorGroups(groups, timeoutMs);
    },
    deleteShareGroupOffsets: (request) => api.deleteShareGroupOffsets(request),
    listSchedules: (request) => api.listSchedules(request),
    cancelSchedule: (request) => api.cancelSchedule(request),
    brokerId: api.brokerId,
    image: () => api.image(),
    confirmMetadata: () => api.confirmMetadata(),
    controllerId: () => api.controllerId(),
    liveBrokers: () => api.liveBrokers(),
    justLostLeaders: () => api.justLostLeaders(),
    topics: (names, allowAutoCreate) => api.topics(names, allowAutoCreate),
    produce: (one) => {
      // The leader rewrites these batches, so they cannot be found by their checksum. D1 to D4 follow them.
      const key = one.topic === SCHEDULED_TOPIC ? undefined : keyOf(one.topic, one.partition);
      const call = { where, key, one, header: headerOf(one.batch), image: api.image() };
      told.emit("onProduceCall", call);
      if (one.topic !== SCHEDULED_TOPIC)
        late.follow(call, one, () => told.emit("onProduceCall", call));
      return api.produce(one).then((result: ProduceResult) => {
        late.answered(call);
        if (incarnation.alive) told.emit("onProduced", call, result);
        return result;
      });
    },
    openFetch: (sink, memory) => {
      const started = new Map<number, FetchStarted>();
      const session = api.openFetch((fetched) => {
        if (incarnation.alive) for (const one of fetched) reportFetched(started, one);
        return sink(fetched);
      }, memory);
      return observedSession(session, (start) => started.set(start.handle, startedOf(start)));
    },
    fetchOnce: (ones, options) => {
      const { isolationLevel } = options;
      const started = new Map(
        ones.map((one, handle) => [handle, startedOf({ handle, isolationLevel, ...one })]),
      );
      const fetch = api.fetchOnce(ones, options);
      return observedFetch(fetch, incarnation, (one) => reportFetched(started, one));
    },
    leaderEpochEnds: (...call) => api.leaderEpochEnds(...call),
    listOffsets: reportListed,
    deleteRecords: reportDeleted,
    restoreBatches: (request, timeoutMs) => {
      const key = partitionKey(request.topicId, request.partition);
      for (const { header } of splitBatches(request.batches))
        told.emit("onRestoreCall", key, header.crc);
      return api.restoreBatches(request, timeoutMs);
    },
    mirrorBatches: (appends, timeoutMs) => {
      for (const { batches, partition, topicId } of appends) {
        for (const { header } of splitBatches(batches))
          told.emit("onRestoreCall", partitionKey(topicId, partition), header.crc);
      }
      return api.mirrorBatches(appends, timeoutMs);
    },
    describeConfigs: (resources) => api.describeConfigs(resources),
    describeProducers: (...call) => api.describeProducers(...call),
    moveReplicas: (items) => api.moveReplicas(items),
    describeRetentionHolds: (topics) => api.describeRetentionHolds(topics),
    describeLogDirectories: (...call) => api.describeLogDirectories(...call),
    initProducerId: async () => {
      const given = await api.initProducerId();
      if (incarnation.alive) told.emit("onProducerId", where, given);
      return given;
    },
    takeCut: (...call) => api.takeCut(...call),
    describeBackups: (...call) => api.describeBackups(...call),
    startBackup: (...call) => api.startBackup(...call),
    listRestorePoints: (...call) => api.listRestorePoints(...call),
    verifyRestorePoint: (...call) => api.verifyRestorePoint(...call),
    describeQuorum: () => api.describeQuorum(),
    controller: (...call) => api.controller(...call),
    upgradeCluster: (request, timeoutMs) => api.upgradeCluster(request, timeoutMs),
    health: () => api.health(),
  };
}

function observedSession(
  session: FetchStreamControl,
  onStart: (start: Parameters<FetchStreamControl["start"]>[0]) => void,
): FetchStreamControl {
  return {
    start: (one) => {
      onStart(one);
      session.start(one);
    },
    stop: (handle) => session.stop(handle),
    revoke: (refusalOf) => session.revoke(refusalOf),
    credit: (bytes) => session.credit(bytes),
    limit: (handle, totalBytes) => session.limit(handle, totalBytes),
    close: () => session.close(),
  };
}

/** Clients may send anything. */
function headerOf(batch: PartitionProduce["batch"]): BatchHeader | undefined {
  if (batch.length < BATCH_HEADER_BYTES || batch[MAGIC_AT] !== MAGIC_V2) return undefined;
  try {
    return readBatchHeader(batch);
  } catch {
    return undefined;
  }
}
