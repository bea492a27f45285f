/** The cut that a standby's copier asks for. Any broker takes it, and nothing is stored. */
import type { SourceCut, TakeCut } from "../../core/metadata/mirror-cuts.ts";
import { OttlaError } from "../../core/model/errors.ts";
import {
  describeProblems,
  holdMsOf,
  offlinePartitions,
  offlineProblem,
} from "../../core/tier/backup-cut.ts";
import type { Clock } from "../../ports/clock.ts";
import type { BackupCluster } from "./backup-cluster.ts";
import { readCut } from "./cut.ts";

/** One attempt. Rejects with LEADER_NOT_AVAILABLE if the cut is not complete and consistent. */
export async function takeStandbyCut(
  clock: Pick<Clock, "monotonicMs">,
  cluster: BackupCluster,
  { attempt, excluded }: TakeCut,
): Promise<SourceCut[]> {
  const before = cluster.image();
  // An attempt that cannot succeed delays no commit.
  const offline = offlinePartitions(before, excluded).map(offlineProblem);
  if (offline.length > 0) throw noCut(describeProblems(offline));
  const [startMs, holdMs] = [clock.monotonicMs(), holdMsOf(attempt)];
  const { ends, problems, snapshot } = await readCut(cluster, {
    before,
    excluded,
    holdMs,
    call: "stable-ends",
  });
  if (problems.length > 0) throw noCut(describeProblems(problems));
  // Scheduled records may have been delivered after the hold ended.
  if (clock.monotonicMs() - startMs >= holdMs)
    throw noCut(`the brokers took more than ${holdMs} ms`);
  return [...Map.groupBy(ends, ({ topicId }) => topicId)].map(([topicId, own]) => {
    own.sort((left, right) => left.partition - right.partition);
    return {
      topicId,
      name: snapshot.topics.get(topicId)?.name ?? "",
      endOffsets: own.map(({ endOffset }) => endOffset ?? 0),
      stableOffsets: own.map(({ stableOffset }) => stableOffset ?? 0),
    };
  });
}

function noCut(reason: string): OttlaError {
  return new OttlaError("LEADER_NOT_AVAILABLE", `no consistent cut: ${reason}`);
}
