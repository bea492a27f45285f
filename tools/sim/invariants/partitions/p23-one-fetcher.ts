/**
 * P23, one fetcher: a broker has at most one open fetch per partition across all its streams, so two
 * fetchers cannot append to one log. The store's lock excludes other writers. Source: KAFKA-3410 and
 * related bugs (overlapping fetchers).
 */
import type { Fetching, Invariant, RunContext } from "../../observers/run-context.ts";

export function oneFetcher(context: RunContext): Invariant {
  const open = new Map<string, Fetching>();
  const idOf = ({ follower, key }: Fetching): string => `${follower.node} ${key}`;
  const end = (fetching: Fetching): void => {
    if (open.get(idOf(fetching)) === fetching) open.delete(idOf(fetching));
  };
  return {
    onFetchStart(fetching) {
      const other = open.get(idOf(fetching));
      if (other !== undefined && other.follower.boot === fetching.follower.boot) {
        context.fail(
          "P23 one fetch of a partition",
          `${fetching.follower.node} fetches ${fetching.key} from ${fetching.leader} while it fetches from ${other.leader}`,
        );
      }
      open.set(idOf(fetching), fetching);
    },
    onFetchStop: end,
    onRefusal: end,
    onStreamEnd({ incarnation, channel, stream }) {
      if (channel !== "replication") return;
      for (const fetching of [...open.values()]) {
        if (fetching.stream === stream && fetching.follower.node === incarnation.node.name) {
          end(fetching);
        }
      }
    },
  };
}
