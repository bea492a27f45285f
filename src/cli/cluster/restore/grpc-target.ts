/** The target of a restore, over the gRPC API. */
import type { ClusterClient } from "../../../client/cluster/cluster-client.ts";
import { callLeaders } from "../../../client/cluster/leader-calls.ts";
import { utf8 } from "../../../core/base/bytes.ts";
import type { RestoreRequests } from "../../../core/metadata/restores.ts";
import { toOttlaError } from "../../../core/model/errors.ts";
import type { RestoreTarget } from "../../../server/backup/restore/target.ts";
import { Semaphore } from "../../../server/concurrency/semaphore.ts";
import { type Asks, ATTEMPT_MS, retryingCalls, sendingMs } from "./retrying-calls.ts";
import { targetSettings } from "./target-settings.ts";

/** Requests with records share the link, so more of them would exceed `sendingMs` on a slow one. */
const SENDS_AT_ONCE_COUNT = 8;

/** A call fails if it has not succeeded after `timeoutMs`. */
export function grpcTarget(cluster: ClusterClient, timeoutMs: number): RestoreTarget {
  const { call, retrying } = retryingCalls(cluster, timeoutMs);
  const asks: Asks<RestoreRequests> = {
    async "describe-restores"() {
      const { clusterId, restores } = await call("DescribeRestores", {});
      const running = restores.map(({ name, topicId, source }) => {
        const { clusterId, point, topic } = source!;
        return { name, topicId, source: { clusterId, point, topic: topic || null } };
      });
      return { clusterId, restores: running };
    },
    "start-restore": ({ source, topics, ...rest }) =>
      call("StartRestore", {
        ...rest,
        source: { ...source, topic: source.topic ?? "" },
        topics: topics.map(({ gaps = [], ...topic }) => ({
          gaps: gaps.map((gap) => ({ ...gap, aborted: gap.aborted === true })),
          ...topic,
        })),
      }),
    "finish-restore": ({ topicId, ...settings }) =>
      call("FinishRestore", { topicId: topicId ?? "", settings: utf8(JSON.stringify(settings)) }),
    "cancel-restore": (request) => call("CancelRestore", request),
  };
  const sends = new Semaphore(SENDS_AT_ONCE_COUNT);
  const append: RestoreTarget["append"] = async (request) => {
    const { topic, partition } = request;
    const moreMs = sendingMs(request.batches.length);
    const [result] = await retrying((leftMs) =>
      callLeaders(
        cluster,
        {
          items: [request],
          attemptMs: ATTEMPT_MS + moreMs,
          async send(connection, _items, options) {
            const { error, isAppended, endOffset } = await connection.call(
              "RestoreBatches",
              request,
              options,
            );
            return [{ topic, partition, leader: null, error, isAppended, endOffset }];
          },
        },
        { timeoutMs: leftMs + moreMs },
      ),
    );
    return result!;
  };
  return {
    ...targetSettings(cluster, (attempt) =>
      retrying((leftMs) => attempt({ timeoutMs: Math.min(leftMs, ATTEMPT_MS) })),
    ),
    ask: (name, request) => asks[name](request),
    async metadataVersion() {
      try {
        return (await call("DescribeCluster", { includeProblems: false })).metadataVersion;
      } catch (thrown) {
        if (toOttlaError(thrown).code === "CLUSTER_AUTHORIZATION_FAILED") return 0;
        throw thrown;
      }
    },
    append: (request) =>
      request.batches.length === 0 ? append(request) : sends.run(() => append(request)),
  };
}
