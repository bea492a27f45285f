/**
 * Kafka's `range` assignor: each topic is cut into consecutive ranges, one per subscriber. Topics with
 * the same subscribers and partition count are cut alike, so that a member can join their records.
 */
import type { AssignorMember, ServerAssignor } from "../assignor.ts";
import { AssignmentsBuilder, poolsOf, Slices } from "./pools.ts";

export const RANGE_ASSIGNOR: ServerAssignor = {
  name: "range",

  *assign({ members: unordered, partitionCounts }) {
    const slices = new Slices();
    const members = [...unordered].sort(byIdentity);
    const assignments = new AssignmentsBuilder();
    for (const { subscribers, topics } of yield* poolsOf(members, slices)) {
      for (const topic of topics) {
        const count = partitionCounts.get(topic) ?? 0;
        const least = Math.floor(count / subscribers.length);
        let partition = 0;
        for (let rank = 0; partition < count; rank++) {
          const { memberId } = members[subscribers[rank] as number] as AssignorMember;
          const end = partition + least + (rank < count % subscribers.length ? 1 : 0);
          for (; partition < end; partition++) {
            assignments.add(memberId, topic, partition);
            if (slices.isFull()) yield;
          }
        }
      }
    }
    return assignments.byMember;
  },
};

/** Static members come first, by instance id, so that each keeps its range when it restarts. */
function byIdentity(left: AssignorMember, right: AssignorMember): number {
  if ((left.instanceId === null) !== (right.instanceId === null)) {
    return left.instanceId === null ? 1 : -1;
  }
  return (left.instanceId ?? left.memberId) < (right.instanceId ?? right.memberId) ? -1 : 1;
}
