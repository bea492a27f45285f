/** The target of a restore, over the gRPC API. */
import { type ClusterClient, RETRY_LIMITS } from "../../../client/cluster/cluster-client.ts";
import { retryDelayMs } from "../../../client/cluster/core/retry-delay.ts";
import { callLeaders } from "../../../client/cluster/leader-calls.ts";
import type { UnaryCalls, UnaryName } from "../../../client/cluster/messages.ts";
import { utf8 } from "../../../core/base/bytes.ts";
import type { RestoreRequests } from "../../../core/metadata/restores.ts";
import { toOttlaError } from "../../../core/model/errors.ts";
import type { RestoreTarget } from "../../../server/backup/restore/target.ts";
import { targetSettings } from "./target-settings.ts";

/** A frozen broker keeps its connection, so a call is given up after this long and tried again. */
const ATTEMPT_MS = 15_000;

type Asks = {
  readonly [Name in keyof RestoreRequests]: (
    request: RestoreRequests[Name]["request"],
  ) => Promise<RestoreRequests[Name]["reply"]>;
};

/** A call fails if it has not succeeded after `timeoutMs`. */
export function grpcTarget(cluster: ClusterClient, timeoutMs: number): RestoreTarget {
  const retrying = async <Result>(
    attempt: (leftMs: number) => Promise<Result>,
  ): Promise<Result> => {
    const startMs = cluster.nowMs();
    for (;;) {
      try {
        return await attempt(Math.max(1, timeoutMs - (cluster.nowMs() - startMs)));
      } catch (thrown) {
        const { code, retriable } = toOttlaError(thrown);
        const spentMs = cluster.nowMs() - startMs;
        const isWrongAddress =
          code === "NO_BROKER_REACHABLE" && cluster.cache.brokers().length === 0;
        if (!retriable || isWrongAddress || spentMs >= timeoutMs) throw thrown;
        cluster.rotateBroker();
        await cluster.environment.timers.sleep(retryDelayMs(spentMs, RETRY_LIMITS));
      }
    }
  };
  const call = <Name extends UnaryName>(name: Name, request: UnaryCalls[Name]["request"]) =>
    retrying((leftMs) =>
      cluster.find(name, request, { timeoutMs: Math.min(leftMs, ATTEMPT_MS), hedge: false }),
    );
  const asks: Asks = {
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
  return {
    ...targetSettings(cluster, (attempt) =>
      retrying((leftMs) => attempt({ timeoutMs: Math.min(leftMs, ATTEMPT_MS) })),
    ),
    ask: (name, request) => asks[name](request),
    async metadataVersion() {
      try {
        return (await call("DescribeCluster", {})).metadataVersion;
      } catch (thrown) {
        if (toOttlaError(thrown).code === "CLUSTER_AUTHORIZATION_FAILED") return 0;
        throw thrown;
      }
    },
    async append(request) {
      const { topic, partition } = request;
      const [result] = await retrying((leftMs) =>
        callLeaders(
          cluster,
          {
            items: [request],
            attemptMs: ATTEMPT_MS,
            async send(connection, _items, options) {
              const { error, isAppended, endOffset } = await connection.call(
                "RestoreBatches",
                request,
                options,
              );
              return [{ topic, partition, leader: null, error, isAppended, endOffset }];
            },
          },
          { timeoutMs: leftMs },
        ),
      );
      return result!;
    },
  };
}
