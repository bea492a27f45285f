/** The Admin service's methods that `ottla cluster restore` calls. */
import { text } from "../../../core/base/bytes.ts";
import type { RestoredSettings, RestoreSource } from "../../../core/metadata/restores.ts";
import { OttlaError, toOttlaError } from "../../../core/model/errors.ts";
import { NONE } from "../../../core/model/ids.ts";
import { REMOTE_STORAGE_METADATA_VERSION } from "../../../core/model/metadata-version.ts";
import { ottla } from "../../../gen/ottla.js";
import { checkCount, checkKnownLevel, checkName, checkNumber } from "../calls/checks.ts";
import { type AdminCall, method } from "../calls/method.ts";
import { errorMessage } from "../calls/status.ts";

const v1 = ottla.v1;

export const RESTORE_METHODS = {
  DescribeRestores: method(v1.DescribeRestoresRequest, v1.DescribeRestoresResponse, describe),
  StartRestore: method(v1.StartRestoreRequest, v1.StartRestoreResponse, start),
  RestoreBatches: method(v1.RestoreBatchesRequest, v1.RestoreBatchesResponse, restoreBatches),
  FinishRestore: method(v1.FinishRestoreRequest, v1.FinishRestoreResponse, finish),
  CancelRestore: method(v1.CancelRestoreRequest, v1.CancelRestoreResponse, cancel),
} as const;

async function describe(
  _request: object,
  { broker, timeoutMs }: AdminCall,
): Promise<ottla.v1.DescribeRestoresResponse.$Properties> {
  checkKnownLevel(broker.image(), REMOTE_STORAGE_METADATA_VERSION, "a restore");
  const { restores, ...cluster } = await broker.controller("describe-restores", {}, timeoutMs);
  return { ...cluster, restores: [...restores] };
}

async function start(
  request: ottla.v1.StartRestoreRequest.$Properties,
  { broker, timeoutMs }: AdminCall,
): Promise<ottla.v1.StartRestoreResponse.$Properties> {
  const source: RestoreSource = {
    clusterId: checkName("source.cluster_id", request.source?.clusterId),
    point: checkName("source.point", request.source?.point),
    topic: request.source?.topic || null,
  };
  const topics = checkCount("topics", request.topics).map((topic) => ({
    name: checkName("topics.name", topic.name),
    partitionsCount: topic.partitionsCount ?? 0,
    replicationFactor: topic.replicationFactor ?? 0,
    leaderEpoch: topic.leaderEpoch ?? 0,
    configs: { ...topic.configs },
    gaps: (topic.gaps ?? []).map((gap) => ({
      partition: gap.partition ?? 0,
      firstOffset: checkNumber("gaps.first_offset", gap.firstOffset, 0),
      lastOffset: checkNumber("gaps.last_offset", gap.lastOffset, 0),
      aborted: gap.aborted === true,
    })),
  }));
  const nextProducerId = checkNumber("next_producer_id", request.nextProducerId, 0);
  const asked = { source, nextProducerId, topics, validateOnly: request.validateOnly ?? false };
  const reply = await broker.controller("start-restore", asked, timeoutMs);
  return {
    nowMs: reply.nowMs ?? 0,
    topics: reply.topics.map(({ gaps = [], ...topic }) => ({
      gaps: gaps.map((gap) => ({ ...gap, aborted: gap.aborted === true })),
      ...topic,
    })),
  };
}

async function restoreBatches(
  request: ottla.v1.RestoreBatchesRequest.$Properties,
  { broker, timeoutMs }: AdminCall,
): Promise<ottla.v1.RestoreBatchesResponse.$Properties> {
  const asked = {
    topic: checkName("topic", request.topic),
    topicId: checkName("topic_id", request.topicId),
    partition: request.partition ?? 0,
    baseOffset: checkNumber("base_offset", request.baseOffset, NONE),
    batches: request.batches ?? new Uint8Array(0),
    startOffset: checkNumber("start_offset", request.startOffset, 0),
    isLast: request.isLast ?? false,
  };
  try {
    return await broker.restoreBatches(asked, timeoutMs);
  } catch (thrown) {
    // A change of the leader is an answer, not a failure of the call.
    const { code, message, retriable } = toOttlaError(thrown);
    if (!retriable) throw thrown;
    return { error: errorMessage({ code, message }) };
  }
}

async function finish(
  request: ottla.v1.FinishRestoreRequest.$Properties,
  { broker, timeoutMs }: AdminCall,
): Promise<ottla.v1.FinishRestoreResponse.$Properties> {
  const asked = { ...settingsOf(request.settings), topicId: request.topicId || null };
  return { skipped: [...(await broker.controller("finish-restore", asked, timeoutMs)).skipped] };
}

/** The controller validates the items. The error does not quote the text, which holds credentials. */
function settingsOf(json: Uint8Array | null | undefined): RestoredSettings {
  try {
    const given = json?.length ? (JSON.parse(text(json)) as Partial<RestoredSettings>) : {};
    const { configs = [], quotas = [], users = [], acls = [], limits } = given;
    if ([configs, quotas, users, acls, limits ?? []].every(Array.isArray))
      return { configs, quotas, users, acls, limits };
  } catch {
    // Refused below.
  }
  const message = "settings is not a JSON object with the lists configs, quotas, users and acls";
  throw new OttlaError("INVALID_REQUEST", message, { field: "settings" });
}

async function cancel(
  request: ottla.v1.CancelRestoreRequest.$Properties,
  { broker, timeoutMs }: AdminCall,
): Promise<ottla.v1.CancelRestoreResponse.$Properties> {
  const topicId = checkName("topic_id", request.topicId);
  return await broker.controller("cancel-restore", { topicId }, timeoutMs);
}
