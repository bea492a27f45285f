/** The log ends that a broker reports after an unclean start (see `src/core/metadata/log-ends.ts`). */
import type { LogEnd } from "../../core/metadata/session-messages.ts";
import { NONE } from "../../core/model/ids.ts";
import type { ReplicaManager } from "./replica-manager.ts";

export function logEndsOf(replicas: Pick<ReplicaManager, "hosts" | "self">): readonly LogEnd[] {
  const ends: LogEnd[] = [];
  for (const { assignment, log, name } of replicas.hosts()) {
    const { elr, leader, leaderEpoch, replicas: ids } = assignment.state;
    if (log === undefined || ids.length === 1) continue;
    if (leader !== NONE && !elr.includes(replicas.self)) continue;
    const { topicId, partition } = name;
    const lastEpoch = log.epochs.latest;
    ends.push({ topicId, partition, leaderEpoch, lastEpoch, endOffset: log.logEndOffset });
  }
  return ends;
}
