/** The calls of a restore or a copier, all of which can be repeated. */
import { type ClusterClient, RETRY_LIMITS } from "../../../client/cluster/cluster-client.ts";
import { retryDelayMs } from "../../../client/cluster/core/retry-delay.ts";
import type { UnaryCalls, UnaryName } from "../../../client/cluster/messages.ts";
import { toOttlaError } from "../../../core/model/errors.ts";

/** A frozen broker keeps its connection, so a call is given up after this long and tried again. */
export const ATTEMPT_MS = 15_000;

/**
 * What a request with records may take besides. It allows for 8 KiB/s, because several such requests
 * share a slow link. The connection's keepalive finds a dead or frozen broker sooner.
 */
export function sendingMs(bytes: number): number {
  return 8_000 * Math.floor(bytes / (64 * 1024));
}

export type Asks<Requests extends Record<keyof Requests, { request: unknown; reply: unknown }>> = {
  readonly [Name in keyof Requests]: (
    request: Requests[Name]["request"],
  ) => Promise<Requests[Name]["reply"]>;
};

/** A call fails if it has not succeeded after `timeoutMs`. */
export function retryingCalls(cluster: ClusterClient, timeoutMs: number) {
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
  return { call, retrying };
}
