import type {
  PendingFetch,
  StreamedPartition,
} from "../../../../src/server/operations/fetch/fetch-api.ts";
import type { Incarnation } from "../../../../src/simulation/world/sim-node.ts";

/**
 * Tells what a fetch of Kafka's kind answers as if a stream had, so that the same invariants judge both
 * listeners. A partition's place in the request is its handle.
 */
export function observedFetch(
  fetch: PendingFetch,
  incarnation: Incarnation,
  hear: (fetched: StreamedPartition) => void,
): PendingFetch {
  void fetch.done.then((results) => {
    if (!incarnation.alive) return;
    for (const [handle, result] of results.entries()) hear({ handle, ...result });
  });
  return fetch;
}
