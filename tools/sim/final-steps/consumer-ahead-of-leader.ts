/**
 * A consumer has its position from a new leader, but older metadata. A commit without a leader
 * epoch causes this. The deposed leader lacks that offset, and must not answer that it is out of
 * range: the consumer would then skip records or read them all again. KIP-320 protects only
 * consumers that know an epoch.
 */

import type { ItemError } from "../../../src/core/metadata/commands.ts";
import { NONE } from "../../../src/core/model/ids.ts";
import type { ListenerApi } from "../../../src/server/access/broker-api.ts";
import type { SimBroker } from "../../../src/simulation/cluster/sim-cluster.ts";
import type { Cluster } from "../cluster/cluster.ts";

const MAX_BYTES = 1_024;

/** To be called once others lead for `fallen`. Asks it in both ways of fetching. */
export function fetchAheadOfLeader(cluster: Cluster, fallen: SimBroker): void {
  const api = fallen.running?.api;
  if (api === undefined) return;
  const now = cluster.newestImage();
  for (const [topicId, { name: topic, partitions }] of api.image().topics) {
    for (const [partition, { leader, leaderEpoch }] of partitions.entries()) {
      const epochNow = now.topics.get(topicId)?.partitions[partition]?.leaderEpoch ?? NONE;
      if (leader !== fallen.id || epochNow <= leaderEpoch) continue;
      const judge = (error: ItemError | undefined): void => {
        if (error?.code !== "OFFSET_OUT_OF_RANGE") return;
        const detail = `broker ${leader}, of ${topic}-${partition}: ${error.message}`;
        cluster.fail("a fallen leader calls no offset beyond its log out of range", detail);
      };
      // With its own epoch, so that it is refused if it has caught up and leads again.
      const place = { topic, partition, currentLeaderEpoch: leaderEpoch };
      fallen.node.incarnation?.later(0, "network", "early reader", () => ask(api, place, judge));
    }
  }
}

function ask(
  api: ListenerApi,
  place: {
    readonly topic: string;
    readonly partition: number;
    readonly currentLeaderEpoch: number;
  },
  judge: (error: ItemError | undefined) => void,
): void {
  const one = { ...place, offset: 2 ** 40, lastFetchedEpoch: NONE, maxBytes: MAX_BYTES };
  const { done } = api.fetchOnce([one], { maxBytes: MAX_BYTES, minBytes: 1, maxWaitMs: 0 });
  void done.then(([result]) => judge(result?.error));
  const session = api.openFetch(([fetched]) => {
    judge(fetched?.error);
    session.close();
  });
  session.credit(MAX_BYTES);
  session.start({ ...one, handle: 1 });
}
