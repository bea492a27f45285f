/** Finds the leader changes that nothing but a fault explains. */
import type { TopicDescription } from "../../src/client/index.ts";

export type Leadership = Pick<
  TopicDescription["partitions"][number],
  "partition" | "leader" | "leaderEpoch" | "replicas"
>;

/**
 * Compares epochs, which also shows a leader that left and came back. One move to the preferred
 * replica is allowed, because the controller makes it by itself after earlier faults.
 */
export function needlessMoves(
  before: readonly Leadership[],
  after: readonly Leadership[],
): readonly string[] {
  return after.flatMap(({ leader, leaderEpoch, partition, replicas }) => {
    const earlier = before.find((each) => each.partition === partition);
    if (earlier === undefined) return [];
    const changes = leaderEpoch - earlier.leaderEpoch;
    const allowed = leader === replicas[0] && leader !== earlier.leader ? 1 : 0;
    if (changes <= allowed) return [];
    return [
      `partition ${partition} had ${changes} elections (leader ${earlier.leader} to ${leader})`,
    ];
  });
}
