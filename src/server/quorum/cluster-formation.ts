/**
 * Decides when a new cluster forms: only after every configured voter has reported an empty log.
 * All voters then know the same set of brokers and directories, and each writes that set as the
 * first log entry before it sends any Raft message. A voter that missed the formation adopts the
 * set from a peer, provided that the set names its current directory id. A voter whose disk was
 * wiped has a new directory id, so it joins as an observer.
 */
import type { BrokerId } from "../../core/model/ids.ts";
import { includesNode, sortedNodes } from "../../core/raft/membership.ts";
import { type RaftNode, type RaftStreamMessage, sameNode } from "../../core/raft/messages.ts";

export type RaftHello = Extract<RaftStreamMessage, { readonly type: "hello" }>;

export type FormationStep =
  /** Form the cluster with these voters, or adopt the voter set that a peer formed. */
  | { readonly type: "form"; readonly voters: readonly RaftNode[] }
  /** A cluster already exists, and this node is not one of its founders. */
  | { readonly type: "observe" }
  | { readonly type: "wait"; readonly missing: readonly BrokerId[] };

/**
 * `hellos` must come from open connections. An older hello could be from a node that has since been
 * wiped, and name a directory that no longer exists.
 */
export function nextFormationStep(
  self: RaftNode,
  voterIds: readonly BrokerId[],
  hellos: readonly RaftHello[],
): FormationStep {
  const others = hellos.filter(({ node }) => node.id !== self.id && voterIds.includes(node.id));
  for (const { formation } of others) {
    if (includesNode(formation, self)) return { type: "form", voters: sortedNodes(formation) };
  }
  if (others.some((hello) => !hello.empty)) return { type: "observe" };
  // The configured voters may all have been replaced since, and have lost their disks.
  if (hellos.some(({ voters = [] }) => voters.length > 0)) return { type: "observe" };
  const missing = voterIds.filter((id) => id !== self.id && nodeOf(id, others) === undefined);
  if (missing.length > 0) return { type: "wait", missing };
  const nodes = voterIds.map((id) => (id === self.id ? self : (nodeOf(id, others) as RaftNode)));
  return { type: "form", voters: sortedNodes(nodes) };
}

/** Returns the broker's node, or undefined while an old and a new connection disagree about it. */
function nodeOf(id: BrokerId, hellos: readonly RaftHello[]): RaftNode | undefined {
  const nodes = hellos.filter(({ node }) => node.id === id).map(({ node }) => node);
  const first = nodes[0];
  return first !== undefined && nodes.every((node) => sameNode(node, first)) ? first : undefined;
}
