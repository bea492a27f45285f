/**
 * Elections (thesis 3.4) with pre-vote (9.6), check-quorum and leadership transfer (3.10).
 *
 * A node that hears from a live leader refuses pre-votes. Otherwise one voter behind a bad link
 * could depose healthy leaders repeatedly. However, this lease lasts an election timeout, while a
 * killed leader is gone at once. The host therefore reports a broken connection
 * (`leaderUnreachable`), and the node ignores the lease until it hears from that leader again. In a
 * cluster of three, both survivors lose their connection at the same time, so the first pre-vote is
 * granted and failover does not wait for an election timeout. If only one link to a live leader
 * broke, the other voters still hear the leader and refuse.
 */
import { assert } from "../base/assert.ts";
import { EMPTY_BYTES } from "../base/bytes.ts";
import type { Term } from "../model/ids.ts";
import { majorityCount } from "../model/majority.ts";
import { includesNode } from "./membership.ts";
import {
  type RaftNode,
  sameNode,
  type TimeoutNow,
  type VoteRequest,
  type VoteResponse,
} from "./messages.ts";
import { nodeKey } from "./node.ts";
import type { Progress } from "./progress.ts";
import { tally } from "./quorum.ts";
import type { RaftState } from "./state.ts";

export function becomeFollower(state: RaftState, term: Term, leader: RaftNode | undefined): void {
  assert(term >= state.term, "the term never decreases");
  if (term > state.term) {
    state.term = term;
    state.votedFor = undefined;
  }
  state.role = { name: "follower" };
  state.leader = leader;
  state.leaderUnreachable = false;
  state.resetElectionTimer();
}

/** Records a message from the leader of the current term. */
export function heardFromLeader(state: RaftState, leader: RaftNode): void {
  assert(state.role.name !== "leader", "a term has only one leader");
  const known = state.leader !== undefined && sameNode(state.leader, leader);
  if (state.role.name !== "follower" || !known) becomeFollower(state, state.term, leader);
  state.leaderUnreachable = false;
  state.electionElapsed = 0;
}

/**
 * Starts a pre-vote, which checks whether an election could be won. It changes no durable state.
 */
export function startPreVote(state: RaftState): void {
  if (!state.mayCampaign || state.role.name === "leader") return;
  beginCampaign(state, { preVote: true, transfer: false });
}

function beginCampaign(
  state: RaftState,
  kind: { readonly preVote: boolean; readonly transfer: boolean },
): void {
  const votes = new Map<string, boolean>();
  if (kind.preVote) {
    votes.set(nodeKey(state.self), true);
  } else {
    // The node's own vote counts only once it is durable, like any other (see `countOwnVote`).
    state.term += 1;
    state.votedFor = state.self;
  }
  state.role = { name: "candidate", ...kind, startedTick: state.tickCount, votes };
  state.leader = undefined;
  state.leaderUnreachable = false;
  state.resetElectionTimer();
  requestVotes(state);
  maybeConclude(state);
}

/** Asks the voters that have not answered this candidate. */
function requestVotes(state: RaftState): void {
  const { role } = state;
  if (role.name !== "candidate") return;
  const last = state.log.last;
  for (const voter of state.voters.current) {
    if (sameNode(voter, state.self) || role.votes.has(nodeKey(voter))) continue;
    state.send({
      type: "vote-request",
      from: state.self,
      to: voter,
      term: state.term,
      preVote: role.preVote,
      transfer: role.transfer,
      lastIndex: last.index,
      lastTerm: last.term,
    });
  }
}

/** Called when a write has become durable. */
export function countOwnVote(state: RaftState): void {
  const { role } = state;
  if (role.name !== "candidate" || role.preVote || !state.ownVoteIsDurable) return;
  role.votes.set(nodeKey(state.self), true);
  maybeConclude(state);
}

function maybeConclude(state: RaftState): void {
  const { role } = state;
  if (role.name !== "candidate") return;
  switch (tally(state.voters.current, role.votes)) {
    case "won":
      if (role.preVote) beginCampaign(state, { preVote: false, transfer: false });
      else becomeLeader(state);
      return;
    case "lost":
      // The vote was split, or some voters still hear a leader. Another pre-vote is not disruptive,
      // so it need not wait a full timeout. The random delay separates two candidates.
      becomeFollower(state, state.term, undefined);
      state.electionTimeout = state.heartbeatTicks + state.random(state.leaseTicks >> 1);
      return;
    case "pending":
      return;
  }
}

function becomeLeader(state: RaftState): void {
  assert(state.mayCampaign, "only a voter leads");
  const openedAtIndex = state.log.lastIndex + 1;
  const progress = new Map<string, Progress>();
  state.role = {
    name: "leader",
    openedAtIndex,
    progress,
    transfer: undefined,
    uncommittedBytes: 0,
  };
  state.leader = state.self;
  state.heartbeatElapsed = 0;
  state.syncProgress();
  // Entries of earlier terms commit only together with an entry of this term (thesis 3.6.2).
  state.appendOwn("no-op", EMPTY_BYTES);
}

export function onVoteRequest(state: RaftState, message: VoteRequest): void {
  if (message.preVote) onPreVoteRequest(state, message);
  else onRealVoteRequest(state, message);
}

function onPreVoteRequest(state: RaftState, message: VoteRequest): void {
  const granted =
    message.term >= state.term &&
    !hearsLeader(state) &&
    state.log.isUpToDate({ index: message.lastIndex, term: message.lastTerm }) &&
    !isBetterCandidate(state, message);
  // Of two simultaneous pre-candidates only one may continue, or the vote would be split.
  const yields = granted && state.role.name === "candidate" && state.role.preVote;
  if (yields) becomeFollower(state, state.term, undefined);
  respondToVote(state, message, granted);
}

function hearsLeader(state: RaftState): boolean {
  if (state.role.name === "leader") return true;
  return (
    state.leader !== undefined &&
    !state.leaderUnreachable &&
    state.electionElapsed < state.leaseTicks
  );
}

/**
 * Whether this node is also a pre-candidate and wins the tie: the logs are equal and its id is
 * lower. This holds for only two heartbeats, so that a node whose requests are lost does not block
 * the election.
 */
function isBetterCandidate(state: RaftState, message: VoteRequest): boolean {
  const { role } = state;
  if (role.name !== "candidate" || !role.preVote) return false;
  if (state.tickCount - role.startedTick > 2 * state.heartbeatTicks) return false;
  const last = state.log.last;
  return (
    message.lastTerm === last.term &&
    message.lastIndex === last.index &&
    state.self.id < message.from.id
  );
}

function onRealVoteRequest(state: RaftState, message: VoteRequest): void {
  if (message.term > state.term) {
    if (hearsLeader(state) && !message.transfer) return;
    becomeFollower(state, message.term, undefined);
  }
  const free =
    state.votedFor === undefined
      ? state.leader === undefined
      : sameNode(state.votedFor, message.from);
  const granted =
    message.term === state.term &&
    free &&
    state.log.isUpToDate({ index: message.lastIndex, term: message.lastTerm });
  if (granted) {
    state.votedFor = message.from;
    state.resetElectionTimer();
  }
  respondToVote(state, message, granted);
}

function respondToVote(state: RaftState, message: VoteRequest, granted: boolean): void {
  state.send({
    type: "vote-response",
    from: state.self,
    to: message.from,
    term: state.term,
    preVote: message.preVote,
    granted,
  });
}

export function onVoteResponse(state: RaftState, message: VoteResponse): void {
  const { role } = state;
  if (role.name !== "candidate" || role.preVote !== message.preVote) return;
  // A node of a lower term may grant a pre-vote. A real vote counts only in its own term.
  if (!message.preVote && message.term !== state.term) return;
  role.votes.set(nodeKey(message.from), message.granted);
  maybeConclude(state);
}

/**
 * Handles a leadership transfer. The campaign skips the pre-vote and overrides the leader lease.
 */
export function onTimeoutNow(state: RaftState, message: TimeoutNow): void {
  if (message.term !== state.term || !state.isVoter) return;
  if (state.leader === undefined || !sameNode(state.leader, message.from)) return;
  beginCampaign(state, { preVote: false, transfer: true });
}

/** Starts a leadership transfer to `to`. Returns false if it cannot be started. */
export function startTransfer(state: RaftState, to: RaftNode): boolean {
  if (state.role.name !== "leader" || state.role.transfer !== undefined) return false;
  const target = state.role.progress.get(nodeKey(to));
  if (target === undefined || !target.voter) return false;
  state.role.transfer = { to, startedTick: state.tickCount, sent: false };
  return true;
}

/** Returns the active voter, other than this node, with the highest match index. */
export function mostAdvancedVoter(state: RaftState): RaftNode | undefined {
  if (state.role.name !== "leader") return undefined;
  let best: Progress | undefined;
  for (const progress of state.role.progress.values()) {
    if (!progress.voter || !isActive(state, progress)) continue;
    if (best === undefined || progress.matchIndex > best.matchIndex) best = progress;
  }
  return best?.node;
}

export function isActive(state: RaftState, progress: Progress): boolean {
  return state.tickCount - progress.lastContactTick <= state.electionTicks;
}

/** A follower's or candidate's tick. */
export function tickElection(state: RaftState): void {
  // With slow disks, an election would time out before its first message is sent. The timeout
  // therefore waits for this node's vote, and allows the other voters twice as long for theirs.
  const isWritingVote = state.term > state.durableTerm && state.votedFor !== undefined;
  if (!isWritingVote) state.electionElapsed++;
  else if (state.role.name === "candidate") state.electionTimeout += 2;
  if (state.electionElapsed >= state.electionTimeout) {
    if (state.mayCampaign) startPreVote(state);
    else {
      state.leader = undefined;
      state.resetElectionTimer();
    }
  } else if (!isWritingVote && state.electionElapsed % state.electionTicks === 0) {
    // That wait can be long, and must not be spent on a request that was lost.
    requestVotes(state);
  }
  tickObserve(state);
}

/**
 * A node that hears no leader asks to be sent the log. Voters do so too, because a voter may have
 * been removed while it was offline, and no leader would contact it then.
 */
function tickObserve(state: RaftState): void {
  state.observeElapsed++;
  const seeks =
    state.leader === undefined ||
    state.leaderUnreachable ||
    state.electionElapsed >= state.leaseTicks;
  if (!seeks || state.observeElapsed < state.heartbeatTicks) return;
  state.observeElapsed = 0;
  const last = state.log.last;
  for (const contact of state.contacts) {
    if (sameNode(contact, state.self)) continue;
    state.send({
      type: "observe-request",
      from: state.self,
      to: contact,
      term: state.term,
      lastIndex: last.index,
      lastTerm: last.term,
    });
  }
}

/** Check-quorum: a leader steps down if a majority has stopped responding (thesis 6.2). */
export function checkQuorum(state: RaftState): void {
  if (state.role.name !== "leader") return;
  let active = includesNode(state.voters.current, state.self) ? 1 : 0;
  for (const progress of state.role.progress.values()) {
    if (progress.voter && isActive(state, progress)) active++;
  }
  if (active < majorityCount(state.voters.current.length)) {
    becomeFollower(state, state.term, undefined);
  }
}
