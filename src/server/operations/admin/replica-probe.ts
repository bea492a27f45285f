/** Reports the offsets of this broker's replicas, and operates the taps of those that lead. */
import type { BrokerId } from "../../../core/model/ids.ts";
import type { Clock } from "../../../ports/clock.ts";
import type { ProbedReplica, ReplicaProbe } from "../../../ports/replica-probe.ts";
import { LeaderTap } from "../../replication/leader-tap.ts";
import type { ReplicaManager } from "../../replication/replica-manager.ts";

export function probeReplicas(
  broker: { readonly self: BrokerId; readonly clock: Clock },
  replicas: Pick<ReplicaManager, "get">,
  { partitions, stepsOf, tap, topicId }: ReplicaProbe,
): readonly ProbedReplica[] {
  return partitions.flatMap((partition) => {
    const { follower, leader, log } = replicas.get(topicId, partition) ?? {};
    const role = leader ?? follower;
    if (log === undefined || role === undefined) return [];
    if (tap && leader !== undefined) {
      leader.tap ??= new LeaderTap(broker.self, broker.clock, () => {
        leader.tap = undefined;
      });
      leader.tap.renew();
    }
    const { logEndOffset, logStartOffset } = log;
    // A follower that lags may know a high watermark beyond its own log.
    const highWatermark = Math.min(role.highWatermark, logEndOffset);
    const steps = stepsOf === undefined ? undefined : leader?.tap?.stepsOf(stepsOf);
    return [{ partition, logStartOffset, logEndOffset, highWatermark, ...(steps && { steps }) }];
  });
}
