/** Changes between two snapshots of a cluster. */

import type { ClusterDescription, TopicDescription } from "../../client/index.ts";
import { LeaderTracker } from "../dev/leader-watch.ts";
import { shownState } from "./print-cluster.ts";

/** Leader changes beyond this number are counted instead of listed. */
const LEADERS_LISTED = 8;

export class ClusterChanges {
  readonly #leaders = new LeaderTracker();
  #states: ReadonlyMap<number, string> | undefined;
  #controllerId: number | undefined;

  /** Describes the changes, causes before effects. The first snapshot reports none. */
  update(cluster: ClusterDescription, topics: readonly TopicDescription[]): readonly string[] {
    return [...this.#brokers(cluster), ...this.#controller(cluster), ...this.#moved(topics)];
  }

  #brokers(cluster: ClusterDescription): readonly string[] {
    const before = this.#states;
    this.#states = new Map(
      cluster.brokers.map((broker) => [broker.id, shownState(broker, cluster)]),
    );
    if (before === undefined) return [];
    return [...this.#states].flatMap(([id, state]) => {
      const earlier = before.get(id);
      if (earlier === state) return [];
      return [earlier === undefined ? `broker ${id} is new` : `broker ${id} is ${state}`];
    });
  }

  #controller({ controllerId }: ClusterDescription): readonly string[] {
    const before = this.#controllerId;
    this.#controllerId = controllerId;
    if (before === undefined || before === controllerId) return [];
    if (controllerId < 0) return [`there is no active controller (before: broker ${before})`];
    const earlier = before < 0 ? "none" : `broker ${before}`;
    return [`broker ${controllerId} is the active controller (before: ${earlier})`];
  }

  #moved(topics: readonly TopicDescription[]): readonly string[] {
    const changes = this.#leaders.update(topics);
    const listed = changes.slice(0, LEADERS_LISTED).map((change) => {
      const { leader, leaderEpoch, partition, previousLeader, topic } = change;
      const now = leader < 0 ? "has no leader" : `is led by broker ${leader}`;
      const earlier = previousLeader < 0 ? "none" : `broker ${previousLeader}`;
      return `${topic}-${partition} ${now} (before: ${earlier}; leader epoch ${leaderEpoch})`;
    });
    const more = changes.length - listed.length;
    return more > 0 ? [...listed, `${more} more partitions changed leader`] : listed;
  }
}
