/**
 * Sends unary calls to group coordinators. A group is retried until the deadline if its coordinator
 * has moved, is still loading, or does not answer.
 */
import { OttlaError, toOttlaError } from "../../core/model/errors.ts";
import type { BrokerId } from "../../core/model/ids.ts";
import { type ClusterClient, RETRY_LIMITS } from "../cluster/cluster-client.ts";
import { retryDelayMs } from "../cluster/core/retry-delay.ts";
import type { ErrorMessage } from "../cluster/messages.ts";
import { attemptOf, type CallOptions, type Connection } from "../cluster/transport.ts";
import { errorFrom } from "../errors.ts";

export interface GroupResult {
  readonly groupId: string;
  readonly error: ErrorMessage | null;
}

export interface CoordinatorCall<Result extends GroupResult> {
  readonly groupIds: readonly string[];
  /** How long to wait for a silent coordinator before looking it up again. */
  readonly attemptMs: number;
  readonly send: (
    connection: Connection,
    groupIds: readonly string[],
    options: CallOptions,
    coordinator: BrokerId,
  ) => Promise<readonly Result[]>;
  /**
   * Turns a non-retriable error into a result, or returns undefined to reject with the error.
   * `unknown` is true if an earlier attempt may have succeeded without a response.
   */
  readonly settle?: (
    groupId: string,
    error: OttlaError,
    earlier: { readonly unknown: boolean },
  ) => Result | undefined;
}

/** A description lists every member of a group, and a response has a size limit. */
const GROUPS_PER_CALL_COUNT = 100;

/**
 * Returns results in the order of the groups. Rejects with the first non-retriable error, or with
 * the last error at the deadline.
 */
export async function callCoordinators<Result extends GroupResult>(
  cluster: ClusterClient,
  call: CoordinatorCall<Result>,
  options: CallOptions,
): Promise<Result[]> {
  const { timers } = cluster.environment;
  const startMs = cluster.nowMs();
  const results = new Map<string, Result>();
  const unknown = new Set<string>();
  let lastError: OttlaError | undefined;
  for (let round = 0; ; round++) {
    const missing = [...new Set(call.groupIds)].filter((groupId) => !results.has(groupId));
    if (missing.length === 0) return call.groupIds.map((id) => results.get(id) as Result);
    const spentMs = cluster.nowMs() - startMs;
    if (round > 0) await timers.sleep(retryDelayMs(spentMs, RETRY_LIMITS), options.signal);
    const leftMs = options.timeoutMs - (cluster.nowMs() - startMs);
    if (leftMs <= 0) throw lastError ?? timedOut(missing);
    const refused = (groupId: string, error: OttlaError): void => {
      const settled = error.retriable
        ? undefined
        : call.settle?.(groupId, error, { unknown: unknown.has(groupId) });
      if (settled !== undefined) results.set(groupId, settled);
      else {
        lastError = error;
        if (!error.retriable) throw error;
      }
    };
    if (round > 0) cluster.rotateBroker();
    const found = await findCoordinators(cluster, missing, refused, {
      ...options,
      timeoutMs: leftMs,
    });
    const attempts = [...found].flatMap(([brokerId, groupIds]) =>
      chunks(groupIds).map(async (some) => {
        const connection = cluster.connection(brokerId);
        if (connection === undefined) return;
        const timeoutMs = Math.min(leftMs, cluster.options.requestTimeoutMs);
        const attempt = attemptOf({ ...options, timeoutMs }, call.attemptMs, spentMs);
        try {
          const answers = await call.send(connection, some, attempt, brokerId);
          for (const answer of answers) {
            if (answer.error === null) results.set(answer.groupId, answer);
            else refused(answer.groupId, errorFrom(answer.error));
          }
        } catch (thrown) {
          lastError = toOttlaError(thrown);
          if (!lastError.retriable) throw lastError;
          for (const groupId of some) unknown.add(groupId);
        }
      }),
    );
    await Promise.all(attempts);
  }
}

/**
 * Groups the ids by coordinator and looks up its address. Omits groups that have no coordinator.
 */
async function findCoordinators(
  cluster: ClusterClient,
  groupIds: readonly string[],
  refused: (groupId: string, error: OttlaError) => void,
  options: CallOptions,
): Promise<ReadonlyMap<BrokerId, readonly string[]>> {
  const byBroker = new Map<BrokerId, string[]>();
  const asked = await Promise.all(
    chunks(groupIds).map((some) =>
      cluster.find("FindCoordinator", { groupIds: some }, { ...options, hedge: true }),
    ),
  );
  for (const { coordinator, error, groupId } of asked.flatMap(({ coordinators }) => coordinators)) {
    if (error !== null) refused(groupId, errorFrom(error));
    if (coordinator === null) continue;
    const groups = byBroker.get(coordinator.brokerId) ?? [];
    groups.push(groupId);
    byBroker.set(coordinator.brokerId, groups);
  }
  if ([...byBroker.keys()].some((id) => cluster.connection(id) === undefined)) {
    await cluster.refresh([], { ...options, allowAutoTopicCreation: false });
  }
  return byBroker;
}

function chunks(groupIds: readonly string[]): readonly (readonly string[])[] {
  const out: (readonly string[])[] = [];
  for (let at = 0; at < groupIds.length; at += GROUPS_PER_CALL_COUNT) {
    out.push(groupIds.slice(at, at + GROUPS_PER_CALL_COUNT));
  }
  return out;
}

function timedOut(groupIds: readonly string[]): OttlaError {
  const names = groupIds.slice(0, 10).join(", ");
  return new OttlaError("REQUEST_TIMED_OUT", `the coordinators of ${names} did not answer in time`);
}
