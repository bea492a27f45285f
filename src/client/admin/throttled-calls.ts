/** Retries what `controller_mutation_rate` refused until the call's timeout, as Java's client does. */
import { toOttlaError } from "../../core/model/errors.ts";
import type { ClusterClient } from "../cluster/cluster-client.ts";
import type { ErrorMessage } from "../cluster/messages.ts";
import type { CallOptions } from "../cluster/transport.ts";

const THROTTLED = "THROTTLING_QUOTA_EXCEEDED";
/** No longer than the shortest burst, so that waiting wastes none of the quota. */
const RETRY_MS = 1_000;

/** `send` gives one result for each item. An item that is still throttled at the end keeps that error. */
export async function retryThrottled<Item, Result extends { readonly error: ErrorMessage | null }>(
  cluster: ClusterClient,
  items: readonly Item[],
  call: CallOptions,
  send: (
    items: readonly Item[],
    call: CallOptions & { readonly hedge: false },
  ) => Promise<{ readonly topics?: readonly Result[] }>,
): Promise<readonly Result[]> {
  const deadlineMs = cluster.nowMs() + call.timeoutMs;
  // The last attempt needs time for its answer, or its outcome would be unknown.
  const mayRetry = (): boolean => deadlineMs - cluster.nowMs() >= 2 * RETRY_MS;
  const results: Result[] = [];
  let open = [...items.keys()];
  let { timeoutMs } = call;
  for (;;) {
    try {
      const some = open.map((at) => items[at] as Item);
      const { topics = [] } = await send(some, { ...call, timeoutMs, hedge: false });
      for (const [index, result] of topics.entries()) results[open[index] as number] = result;
      open = open.filter((at) => results[at]?.error?.code === THROTTLED);
      if (open.length === 0 || !mayRetry()) return results;
    } catch (thrown) {
      if (toOttlaError(thrown).code !== THROTTLED || !mayRetry()) throw thrown;
    }
    await cluster.environment.timers.sleep(RETRY_MS, call.signal);
    timeoutMs = Math.max(1, Math.floor(deadlineMs - cluster.nowMs()));
  }
}
