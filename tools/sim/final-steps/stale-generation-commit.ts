/**
 * G3: a current member commits with the previous generation. Correct clients rarely do this: a
 * member that misses a rebalance is removed, and is then refused as unknown.
 */
import type { Cluster } from "../cluster/cluster.ts";
import type { CallOf } from "../observers/requests/group-calls.ts";

/** The returned function repeats so the last commit that was taken, if its broker runs. G3 judges. */
export function watchForStaleCommit(cluster: Cluster): () => void {
  let last: CallOf<"commit"> | undefined;
  cluster.watch([
    {
      onGroupAnswer({ call, name, result }) {
        if (name !== "commit" || call.request.generationId <= 0) return;
        if (result.error === undefined) last = call;
      },
    },
  ]);
  return () => {
    if (last === undefined) return;
    const { request } = last;
    const { node, running } = cluster.broker(cluster.brokerIdOf(last.node));
    const generationId = request.generationId - 1;
    cluster.world.note(`${request.memberId} commits in generation ${generationId}`);
    node.incarnation?.later(0, "network", "a late commit", () => {
      void running?.api.offsetCommit({ ...request, generationId });
    });
  };
}
