/**
 * Gets the commit index of the metadata log from a controller that is confirmed to still be the
 * leader (ReadIndex, section 6.4 of Ongaro's thesis). The reader queries the majority itself, since
 * it has a stream to every voter. If a newer leader had committed anything, a voter in that
 * majority would report a higher term.
 */
import type { QuorumDescription } from "../../core/metadata/commands.ts";
import type { BrokerId, LogIndex, Term } from "../../core/model/ids.ts";
import type { VoterLink } from "./voter-link.ts";

/**
 * Returns an index that covers everything committed before the call, or undefined if no majority
 * confirms the leader within `timeoutMs`.
 */
export function readIndex(
  links: readonly VoterLink[],
  timeoutMs: number,
  votersCount: number = links.length,
): Promise<LogIndex | undefined> {
  return new Promise((resolve, reject) => {
    const terms = new Map<BrokerId, Term | undefined>();
    const claims: QuorumDescription[] = [];
    // After a recovery, the quorum has fewer voters than the configuration lists. Once the voters
    // are stored, the configuration may list only former ones.
    const hasMajority = ({ areVotersStored, term, voters }: QuorumDescription): boolean =>
      (!areVotersStored &&
        2 * [...terms.values()].filter((each) => each === term).length > votersCount) ||
      2 * voters.filter(({ id }) => terms.get(id) === term).length > voters.length;
    const ask = async (link: VoterLink): Promise<void> => {
      // The heartbeat response carries the voter's term. It arrives before the response to the
      // request, whether or not the request is refused.
      link.sendHeartbeat();
      const outcome = await link.request("describe-quorum", {}, timeoutMs);
      if (outcome.kind === "broken" || outcome.kind === "timeout") return;
      terms.set(link.voter.id, link.status?.term);
      if (outcome.kind === "reply") claims.push(outcome.body as QuorumDescription);
      const vouched = claims.find(hasMajority);
      if (vouched !== undefined) resolve(vouched.commitIndex);
    };
    Promise.all(links.map(ask)).then(() => resolve(undefined), reject);
  });
}
