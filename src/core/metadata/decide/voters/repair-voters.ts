/** Automatic repair of the quorum: a voter that did not return hands its vote to another node. */
import type { MetadataImage } from "../../image.ts";
import type { MetadataRecord } from "../../records.ts";
import type { QuorumFacts } from "../../voters.ts";
import type { RepairFacts } from "../repair/facts.ts";
import { decideHandOverVotes, wantedVoters } from "./change-voters.ts";

export function decideRepairVoters(
  image: MetadataImage,
  quorum: QuorumFacts,
  { afterMs, unchangedMs }: Pick<RepairFacts, "afterMs" | "unchangedMs">,
): readonly MetadataRecord[] {
  const gone = wantedVoters(image, quorum).filter((id) => {
    // A node that is only listed has yet to start for the first time.
    const isDown = image.brokers.get(id)?.fenced ?? quorum.voterIds.includes(id);
    return isDown && !quorum.heardIds.includes(id) && unchangedMs(id) >= afterMs;
  });
  return afterMs < 0 || gone.length === 0 ? [] : decideHandOverVotes(image, quorum, gone);
}
