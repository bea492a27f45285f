/**
 * Chooses the leader by its connections. Raft needs only a majority, and a stream in either
 * direction. The controller, however, fences every broker that cannot connect to it, and a broker
 * without a stream to the leader gets no metadata.
 */

import { majorityCount } from "../model/majority.ts";
import { includesNode } from "./membership.ts";
import type { RaftNode } from "./messages.ts";

/** The Raft streams between a voter and one other node. */
export interface Contact {
  readonly node: RaftNode;
  readonly inbound: boolean;
  readonly outbound: boolean;
}

export interface Successor {
  readonly node: RaftNode;
  readonly reach: number;
}

/**
 * A voter's reach is the number of nodes that have connected to it, plus the voters among them that it
 * has connected to in turn. Without a majority the reach is 0, because the voter could not lead.
 */
export function reachOf(contacts: readonly Contact[], voters: readonly RaftNode[]): number {
  const connected = contacts.filter(({ inbound }) => inbound);
  const others = connected.filter(({ node }) => includesNode(voters, node));
  if (others.length + 1 < majorityCount(voters.length)) return 0;
  return connected.length + others.filter(({ outbound }) => outbound).length;
}

/** Whether no majority has connected to a voter with this reach. A sole voter is its own majority. */
export function isUnreachable(reach: number, voters: readonly RaftNode[]): boolean {
  return reach === 0 && voters.length > 1;
}

/** The leader stays on a tie, so leadership cannot alternate while the links stay as they are. */
export function betterConnected(
  reach: number,
  others: readonly Successor[],
): Successor | undefined {
  const best = Math.max(...others.map((other) => other.reach));
  return best > reach ? others.find((other) => other.reach === best) : undefined;
}
