/** Decides which nodes should vote. The leader of the metadata log then changes them one at a time. */
import { count, named } from "../../../base/text.ts";
import { OttlaError } from "../../../model/errors.ts";
import { type BrokerId, sortedIds } from "../../../model/ids.ts";
import { majorityCount } from "../../../model/majority.ts";
import { badlySpreadVoters, loneFounders } from "../../bad-spread.ts";
import type { MetadataImage } from "../../image.ts";
import { chosenNodes } from "../../machines.ts";
import type { MetadataRecord } from "../../records.ts";
import * as is from "../../shapes.ts";
import { NODE_CHOICE, type QuorumFacts, type VotersChange } from "../../voters.ts";
import type { DecideContext, Decision } from "../decision.ts";
import { isRunning, whyCannotVote, withSuccessors } from "./candidates.ts";

/** Older lists are forgotten. A majority of the voters would have to run with one to bring it back. */
const OUTDATED_LISTS_COUNT = 100;

export const CHANGE_VOTERS = is.object({
  /** The new voters. Absent: the current ones. */
  voterIds: is.optional(is.brokerIds),
  /** Each of these nodes hands its vote to another node, if one can take it. */
  leaving: is.optional(NODE_CHOICE),
  /** The request is refused unless these are the current voters. */
  expectedIds: is.optional(is.brokerIds),
  validateOnly: is.boolean,
  /** Refuses to add voters beside a node that lists only itself. Default false. */
  isUnconfirmed: is.optional(is.boolean),
});

export function decideChangeVoters(
  image: MetadataImage,
  { expectedIds, isUnconfirmed, leaving, validateOnly, voterIds }: is.Of<typeof CHANGE_VOTERS>,
  context: Pick<DecideContext, "quorum">,
): Decision<VotersChange> {
  const quorum = context.quorum();
  const from = wantedVoters(image, quorum);
  if (expectedIds !== undefined && sortedIds(expectedIds).join() !== from.join()) {
    const message = `the voters are now ${from}, and no longer ${expectedIds}; plan again`;
    throw new OttlaError("INVALID_REQUEST", message, { field: "expectedIds" });
  }
  const refusal = voterIds && refusalOf(image, quorum, voterIds);
  if (refusal !== undefined) {
    const message = `the voters cannot be ${voterIds?.join() || "none"}: ${refusal}`;
    throw new OttlaError("INVALID_REQUEST", message, { field: "voterIds" });
  }
  const leavingIds = leaving ? chosenNodes(image, leaving) : [];
  const to = withSuccessors(image, sortedIds(voterIds ?? from), leavingIds);
  const founder = loneFounders(image, to).find((id) => !loneFounders(image, from).includes(id));
  if (founder !== undefined && isUnconfirmed && !validateOnly) {
    const message = `controller.quorum.voters of node ${founder} lists only itself, so it would found a second cluster if it ever started first with an empty disk; add the other voters to that list`;
    throw new OttlaError("CONFIRMATION_REQUIRED", message, { field: "confirm" });
  }
  return {
    records: validateOnly ? [] : voterRecords(image, quorum, to),
    reply: { from, to, leavingIds, warnings: warningsOf(image, to, leavingIds) },
  };
}

/** Gives the vote of each of these nodes to another node, if one can take it. */
export function decideHandOverVotes(
  image: MetadataImage,
  quorum: QuorumFacts,
  leavingIds: readonly BrokerId[],
): readonly MetadataRecord[] {
  return voterRecords(
    image,
    quorum,
    withSuccessors(image, wantedVoters(image, quorum), leavingIds),
  );
}

/**
 * Follows an edit of `controller.quorum.voters` once the voters are stored. A list that a majority of
 * the voters runs with is a request for those voters, unless a change has replaced that list. When
 * every voter lists exactly the voters, no list is outdated any more.
 */
export function decideListedVoters(
  image: MetadataImage,
  quorum: QuorumFacts,
): readonly MetadataRecord[] {
  const { voters } = image;
  if (voters === undefined) return [];
  const lists = quorum.voterIds.map((id) => image.brokers.get(id)?.profile?.listedVoters ?? []);
  const listed = lists.find(
    (list) => 2 * lists.filter((other) => other.join() === list.join()).length > lists.length,
  );
  if (listed === undefined || voters.outdatedLists.includes(listed.join())) return [];
  if (listed.join() !== voters.ids.join()) {
    return refusalOf(image, quorum, listed) ? [] : voterRecords(image, quorum, listed);
  }
  const isSettled = [quorum.voterIds, ...lists].every((list) => list.join() === listed.join());
  return isSettled && voters.outdatedLists.length > 0
    ? [{ type: "voters", ...voters, outdatedLists: [] }]
    : [];
}

/** The image may hold a change that the leader has not applied yet. */
export function wantedVoters(image: MetadataImage, quorum: QuorumFacts): readonly BrokerId[] {
  return image.voters?.ids ?? quorum.wantedIds;
}

function refusalOf(
  image: MetadataImage,
  quorum: QuorumFacts,
  to: readonly BrokerId[],
): string | undefined {
  if (to.length === 0) return "at least one is needed";
  if (new Set(to).size !== to.length) return "a node is listed more than once";
  const current = [...wantedVoters(image, quorum), ...quorum.voterIds];
  for (const id of to.filter((each) => !current.includes(each))) {
    const why = whyCannotVote(image, id);
    if (why !== undefined) return `node ${id} ${why}`;
  }
  const down = to.filter((id) => !isRunning(image, quorum, id));
  const needed = majorityCount(to.length);
  if (to.length - down.length >= needed) return undefined;
  return `a majority is ${needed} of them, and ${named("node", down)} ${down.length === 1 ? "is" : "are"} down`;
}

function voterRecords(
  image: MetadataImage,
  quorum: QuorumFacts,
  ids: readonly BrokerId[],
): readonly MetadataRecord[] {
  const from = wantedVoters(image, quorum);
  if (ids.join() === from.join()) return [];
  const lists = [from, ...[...image.brokers.values()].map((node) => node.profile?.listedVoters)];
  const outdated = new Set([
    ...(image.voters?.outdatedLists ?? []),
    ...lists.map((l) => l?.join()),
  ]);
  const outdatedLists = [...outdated]
    .flatMap((list) => (list && list !== ids.join() ? [list] : []))
    .slice(-OUTDATED_LISTS_COUNT);
  return [{ type: "voters", ids, outdatedLists }];
}

function warningsOf(
  image: MetadataImage,
  to: readonly BrokerId[],
  leavingIds: readonly BrokerId[],
): readonly string[] {
  const warnings: string[] = [];
  const staying = to.filter((id) => leavingIds.includes(id));
  if (staying.length > 0) {
    warnings.push(
      `No running node on a machine without a voter can take the vote of ${named("node", staying)}, so a voter will be missing. Add a machine first, or afterwards run "ottla cluster voters".`,
    );
  }
  const spareCount = to.length - majorityCount(to.length);
  if (leavingIds.length === 0 && (spareCount === 0 || to.length % 2 === 0)) {
    warnings.push(
      `A quorum of ${count(to.length, "voter")} survives the loss of ${spareCount || "none"}. Three voters survive one loss, and five survive two.`,
    );
  }
  const crowded = badlySpreadVoters(image, to);
  if (crowded.length > 0) {
    warnings.push(`Voters ${crowded.join(", ")} share a rack or a machine without need.`);
  }
  const astray = [...image.brokers.values()].filter(({ id, profile }) => {
    const others = to.filter((voter) => voter !== id);
    const { listedVoters = [] } = profile ?? {};
    const isAffected = !leavingIds.includes(id) && others.length > 0 && listedVoters.length > 0;
    return isAffected && !others.some((voter) => listedVoters.includes(voter));
  });
  if (astray.length > 0) {
    const nodes = named(
      "node",
      astray.map(({ id }) => id),
    );
    warnings.push(
      `controller.quorum.voters of ${nodes} names no other voter. Correct it before such a node starts with an empty disk, or it may found a new cluster.`,
    );
  }
  return warnings;
}
