/** Applies the rejoin rules to a leader's log, and asks the operator what no stored fact can tell. */

import { NO_REMOTE_LOG } from "../../../core/metadata/remote-logs.ts";
import type { UnknownChanges } from "../../../core/metadata/remote-settings.ts";
import { OttlaError } from "../../../core/model/errors.ts";
import type { Offset } from "../../../core/model/ids.ts";
import {
  needsChoice,
  planRejoin,
  precedesRollback,
  type RejoinFacts,
} from "../../../core/tier/rejoin-rules.ts";
import type { PartitionLog } from "../../storage/log-api.ts";
import { joinsOtherRecords, overlapOf } from "./overlap.ts";
import type { Search } from "./stored-log.ts";

interface Leader {
  readonly log: PartitionLog;
  readonly highWatermark: Offset;
  readonly choice: UnknownChanges;
}

const ROLLBACK_OR_CLONE =
  "If the disks were rolled back, stop the cluster and run `ottla cluster recover`. If a clone has used the store, stop it and run `ottla config alter --cluster --set remote.log.unknown.changes=ignore`";
const WRITTEN_OR_NOT =
  "The stored log would replace local records. If clients may have written to the waiting partitions since any rollback of the disks, run `ottla config alter --cluster --set remote.log.unknown.changes=ignore`, and salvage the stored records. Otherwise run `ottla config alter --cluster --set remote.log.unknown.changes=replace`";

export class ChoiceNeeded extends OttlaError {
  constructor({ committed, local, stored }: RejoinFacts, advice: string) {
    const { startOffset, endOffset } = committed ?? NO_REMOTE_LOG;
    super(
      "LEADER_NOT_AVAILABLE",
      `the log in the object store starts at ${Math.max(stored.startOffset, stored.deletedBelow ?? 0)} and ends at ${stored.endOffset}, but this cluster's starts at ${startOffset} and ends at ${Math.max(endOffset, local.logEndOffset)}. ${advice}`,
    );
  }
}

/** Rejects with `ChoiceNeeded`. It writes nothing. */
export async function decide(
  leader: Leader,
  search: Search,
  given: Omit<RejoinFacts, "committed" | "local" | "mayBeNewRecord" | "overlap">,
): Promise<ReturnType<typeof planRejoin>> {
  const { choice, log } = leader;
  const epoch = log.epochs.epochAt(Math.min(log.logEndOffset, given.stored.endOffset) - 1);
  const facts: RejoinFacts = {
    ...given,
    committed: search.committed,
    local: log,
    overlap: await overlapOf(leader, search, given.stored),
    // `accept` may have been set for another partition, and does not agree to a loss of records.
    mayBeNewRecord: choice !== "replace" && !precedesRollback(epoch, search),
  };
  if (choice === "wait" && needsChoice({ ...facts, mayBeNewRecord: false }, { mayBeOfClone: true }))
    throw new ChoiceNeeded(facts, ROLLBACK_OR_CLONE);
  if (choice !== "ignore" && needsChoice(facts, { mayBeNewRecord: false }))
    throw new ChoiceNeeded(facts, WRITTEN_OR_NOT);
  const plan = planRejoin(facts);
  const isMixed = plan.next !== undefined && (await joinsOtherRecords(log, search, plan.next));
  return isMixed ? { reason: "other-records", next: undefined } : plan;
}
