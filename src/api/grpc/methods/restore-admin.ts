/** The Admin service's methods that `ottla cluster restore` calls. */
import { text } from "../../../core/base/bytes.ts";
import type { RestoredSettings, RestoreSource } from "../../../core/metadata/restores.ts";
import { OttlaError, toOttlaError } from "../../../core/model/errors.ts";
import { NONE } from "../../../core/model/ids.ts";
import type { In, Out } from "../../../gen/ottla.codecs.js";
import { checkCount, checkName, checkNumber } from "../calls/checks.ts";
import type { AdminCall } from "../calls/method.ts";
import { errorMessage } from "../calls/status.ts";

export const RESTORE_HANDLERS = {
  DescribeRestores: describe,
  StartRestore: start,
  RestoreBatches: restoreBatches,
  FinishRestore: finish,
  CancelRestore: cancel,
} as const;

async function describe(
  _request: object,
  { broker, timeoutMs }: AdminCall,
): Promise<Out.DescribeRestoresResponse> {
  return await broker.controller("describe-restores", {}, timeoutMs);
}

async function start(
  request: In.StartRestoreRequest,
  { broker, timeoutMs }: AdminCall,
): Promise<Out.StartRestoreResponse> {
  const source: RestoreSource = {
    clusterId: checkName("source.cluster_id", request.source?.clusterId),
    point: checkName("source.point", request.source?.point),
    topic: request.source?.topic || null,
  };
  const topics = checkCount("topics", request.topics).map((topic) => ({
    ...topic,
    name: checkName("topics.name", topic.name),
    gaps: topic.gaps.map((gap) => ({
      ...gap,
      firstOffset: checkNumber("gaps.first_offset", gap.firstOffset, 0),
      lastOffset: checkNumber("gaps.last_offset", gap.lastOffset, 0),
    })),
  }));
  const nextProducerId = checkNumber("next_producer_id", request.nextProducerId, 0);
  const asked = { source, nextProducerId, topics, validateOnly: request.validateOnly };
  return await broker.controller("start-restore", asked, timeoutMs);
}

async function restoreBatches(
  request: In.RestoreBatchesRequest,
  { broker, timeoutMs }: AdminCall,
): Promise<Out.RestoreBatchesResponse> {
  const asked = {
    ...request,
    topic: checkName("topic", request.topic),
    topicId: checkName("topic_id", request.topicId),
    baseOffset: checkNumber("base_offset", request.baseOffset, NONE),
    startOffset: checkNumber("start_offset", request.startOffset, 0),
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
  request: In.FinishRestoreRequest,
  { broker, timeoutMs }: AdminCall,
): Promise<Out.FinishRestoreResponse> {
  const asked = { ...settingsOf(request.settings), topicId: request.topicId || null };
  return await broker.controller("finish-restore", asked, timeoutMs);
}

/** The controller validates the items. The error does not quote the text, which holds credentials. */
function settingsOf(json: Uint8Array): RestoredSettings {
  try {
    const given = json.length > 0 ? (JSON.parse(text(json)) as Partial<RestoredSettings>) : {};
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
  request: In.CancelRestoreRequest,
  { broker, timeoutMs }: AdminCall,
): Promise<Out.CancelRestoreResponse> {
  const topicId = checkName("topic_id", request.topicId);
  return await broker.controller("cancel-restore", { topicId }, timeoutMs);
}
