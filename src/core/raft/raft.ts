/**
 * One Raft node as a pure state machine, with no clock, disk or network. `step`, `tick` and
 * `propose` are its inputs. `ready` returns the work to do, and `advance` reports that a write is
 * durable.
 *
 * After every input, the host calls `ready` and then:
 * - sends `messages` and `chunks`;
 * - applies `committed` to the state machine, in order and at once;
 * - makes `write` durable, loads its snapshot if it has one, calls `advance` and sends the messages
 *   that it returns.
 *
 * The host may call `ready` while a write is in flight. It returns no second write until the first
 * is done, so everything that arrives in between shares the next write (group commit).
 */
import { assert } from "../base/assert.ts";
import type { LogIndex, Term } from "../model/ids.ts";
import {
  becomeFollower,
  checkQuorum,
  countOwnVote,
  isActive,
  mostAdvancedVoter,
  onTimeoutNow,
  onVoteRequest,
  onVoteResponse,
  startPreVote,
  startTransfer,
  tickElection,
} from "./election.ts";
import { encodeVoters, includesNode, isSingleStep, nextReplacementStep } from "./membership.ts";
import {
  type AppendRequest,
  type RaftEntry,
  type RaftMessage,
  type RaftNode,
  type SnapshotHead,
  type SnapshotRequest,
  sameNode,
} from "./messages.ts";
import { nodeKey } from "./node.ts";
import type { ProgressState } from "./progress.ts";
import {
  dropSilentObservers,
  isCaughtUp,
  maybeCommit,
  onAppendRequest,
  onAppendResponse,
  onObserveRequest,
  replicate,
  replicates,
  sendHeartbeats,
} from "./replication.ts";
import { onSnapshotRequest, onSnapshotResponse } from "./snapshot.ts";
import {
  type HardState,
  type PersistedState,
  type RaftOptions,
  RaftState,
  type RaftWrite,
  type SnapshotChunk,
} from "./state.ts";

export interface Ready {
  /** Messages that can be sent immediately. */
  readonly messages: readonly RaftMessage[];
  readonly chunks: readonly SnapshotChunk[];
  /** Undefined if there is nothing to store, or if a write is in flight. */
  readonly write: RaftWrite | undefined;
  /** Entries to apply now. Each is committed, durable on this node, and returned exactly once. */
  readonly committed: readonly RaftEntry[];
}

/** `full`: too many bytes are uncommitted. `transferring`: a leadership transfer is in progress. */
export type ProposalRefusal = "not-leader" | "transferring" | "full";

/** `pending`: an earlier change, or the term's first entry, is not committed yet. */
export type VotersRefusal = ProposalRefusal | "pending" | "not-single-step";

export interface FollowerStatus {
  readonly node: RaftNode;
  readonly voter: boolean;
  readonly state: ProgressState;
  readonly matchIndex: LogIndex;
  readonly lastContactTicksAgo: number;
}

export class Raft {
  readonly #state: RaftState;

  constructor(options: RaftOptions, persisted: PersistedState) {
    this.#state = new RaftState(options, persisted);
  }

  get self(): RaftNode {
    return this.#state.self;
  }

  get role(): "observer" | "follower" | "candidate" | "leader" {
    const { role, isVoter } = this.#state;
    return role.name === "follower" && !isVoter ? "observer" : role.name;
  }

  get term(): Term {
    return this.#state.term;
  }

  get votedFor(): RaftNode | undefined {
    return this.#state.votedFor;
  }

  get leader(): RaftNode | undefined {
    return this.#state.leader;
  }

  /** Whether this node leads and has applied its term's no-op. Only then may it make decisions. */
  get hasOpenedTerm(): boolean {
    const { role, appliedIndex } = this.#state;
    return role.name === "leader" && appliedIndex >= role.openedAtIndex;
  }

  get commitIndex(): LogIndex {
    return this.#state.commitIndex;
  }

  get appliedIndex(): LogIndex {
    return this.#state.appliedIndex;
  }

  get durableIndex(): LogIndex {
    return this.#state.durableIndex;
  }

  get lastIndex(): LogIndex {
    return this.#state.log.lastIndex;
  }

  /** The index of the last compacted entry. */
  get baseIndex(): LogIndex {
    return this.#state.log.base.index;
  }

  entryAt(index: LogIndex): RaftEntry | undefined {
    return this.#state.log.entryAt(index);
  }

  /** Undefined if the entry was compacted away or does not exist. */
  termAt(index: LogIndex): Term | undefined {
    return this.#state.log.termAt(index);
  }

  /** The current voter set, from the newest `config` entry, whether or not that is committed. */
  get voters(): readonly RaftNode[] {
    return this.#state.voters.current;
  }

  /** No other node can be elected in place of a sole voter. */
  get isSoleVoter(): boolean {
    return this.#state.isVoter && this.voters.length === 1;
  }

  /** The nodes that the leader replicates to. Empty on any other node. */
  get followers(): readonly FollowerStatus[] {
    const { role, tickCount } = this.#state;
    if (role.name !== "leader") return [];
    return [...role.progress.values()].map((progress) => ({
      node: progress.node,
      voter: progress.voter,
      state: progress.state,
      matchIndex: progress.matchIndex,
      lastContactTicksAgo: tickCount - progress.lastContactTick,
    }));
  }

  tick(): void {
    const state = this.#state;
    state.tickCount++;
    if (state.role.name !== "leader") {
      tickElection(state);
      return;
    }
    checkQuorum(state);
    dropSilentObservers(state);
    if (state.role.name !== "leader") return;
    const { transfer } = state.role;
    if (transfer !== undefined && state.tickCount - transfer.startedTick >= state.electionTicks) {
      state.role.transfer = undefined;
    }
    state.heartbeatElapsed++;
    if (state.heartbeatElapsed >= state.heartbeatTicks) {
      state.heartbeatElapsed = 0;
      sendHeartbeats(state);
    }
  }

  step(message: RaftMessage): void {
    const state = this.#state;
    // Ignore messages that were meant for this broker's former directory or were misrouted.
    if (!sameNode(message.to, state.self) || sameNode(message.from, state.self)) return;
    switch (message.type) {
      case "vote-request":
        onVoteRequest(state, message);
        return;
      case "observe-request":
        onObserveRequest(state, message);
        return;
      case "timeout-now":
        onTimeoutNow(state, message);
        return;
      case "append-request":
        if (this.#acceptsLeader(message)) onAppendRequest(state, message);
        return;
      case "snapshot-request":
        if (this.#acceptsLeader(message)) onSnapshotRequest(state, message);
        return;
      case "vote-response":
        if (!this.#deposedBy(message)) onVoteResponse(state, message);
        return;
      case "append-response":
        if (!this.#deposedBy(message) && message.term === state.term) {
          onAppendResponse(state, message);
        }
        return;
      case "snapshot-response":
        if (!this.#deposedBy(message) && message.term === state.term) {
          onSnapshotResponse(state, message);
        }
        return;
    }
  }

  #acceptsLeader(message: AppendRequest | SnapshotRequest): boolean {
    const state = this.#state;
    if (message.term < state.term) {
      // The response tells a stale leader the newer term. Either that leader was deposed, or this
      // voter increased its term alone and can rejoin only after the cluster has passed that term.
      state.send({
        type: "append-response",
        from: state.self,
        to: message.from,
        term: state.term,
        success: false,
        matchIndex: 0,
        conflictTerm: 0,
        previousIndex: 0,
      });
      return false;
    }
    if (message.term > state.term) becomeFollower(state, message.term, message.from);
    return true;
  }

  /**
   * Returns whether a response has a higher term, and steps down if it comes from a voter or from a
   * node that this leader replicates to. Other nodes must not disrupt the cluster (thesis 4.2.3).
   * Observers are included because one that increased its term while it was still a voter could
   * otherwise never accept an entry again. That costs only one election, since an observer does not
   * increase its term.
   */
  #deposedBy(message: RaftMessage): boolean {
    const state = this.#state;
    if (message.term <= state.term) return false;
    const isFollowed =
      state.role.name === "leader" && state.role.progress.has(nodeKey(message.from));
    if (isFollowed || includesNode(state.voters.current, message.from)) {
      becomeFollower(state, message.term, undefined);
    }
    return true;
  }

  /** Starts a pre-vote immediately. Does nothing on a leader or an observer. */
  campaign(): void {
    startPreVote(this.#state);
  }

  /**
   * Reports that the connection to the leader broke, or that the leader is too slow. The node ignores the leader lease, and so can
   * grant votes, until the next message from that leader.
   */
  leaderUnreachable(): void {
    this.#state.leaderUnreachable = true;
  }

  /**
   * Reports that the host stalled for `ticks`, which were not passed to `tick`. A leader that
   * stalled for an election timeout may have been replaced, so it steps down before it sends
   * anything, unless it is the sole voter. Other nodes wait at least two more heartbeats before they
   * time out, because messages from the leader may be waiting to be read.
   */
  stalled(ticks: number): void {
    const state = this.#state;
    if (state.role.name === "leader") {
      if (this.isSoleVoter) return;
      if (ticks >= state.electionTicks) becomeFollower(state, state.term, undefined);
      return;
    }
    const grace = state.electionTimeout - 2 * state.heartbeatTicks;
    state.electionElapsed = Math.max(0, Math.min(state.electionElapsed, grace));
  }

  /** Steps down without a successor, because this node cannot do a leader's work. */
  resign(): void {
    const state = this.#state;
    if (state.role.name === "leader") becomeFollower(state, state.term, undefined);
  }

  /**
   * Transfers leadership to `to`, or to the most up-to-date voter. False if that is not possible.
   */
  transferLeadership(to?: RaftNode): boolean {
    const target = to ?? mostAdvancedVoter(this.#state);
    return target !== undefined && startTransfer(this.#state, target);
  }

  /** Sets the connected nodes, which this node may ask for the log. */
  setContacts(contacts: readonly RaftNode[]): void {
    this.#state.contacts = contacts;
  }

  /** Appends an entry as the leader. The caller must not modify `payload` afterwards. */
  propose(
    payload: Uint8Array,
  ): { readonly index: LogIndex } | { readonly refused: ProposalRefusal } {
    const refused = this.#refusal();
    if (refused !== undefined) return { refused };
    return { index: this.#state.appendOwn("data", payload) };
  }

  /**
   * Appends a new voter set. At most one set may be uncommitted, and the leader must first commit
   * an entry of its own term. Otherwise an earlier leader's set, unknown to this node, could
   * compete with a set whose majorities do not overlap its own (Ongaro, raft-dev 2015).
   */
  proposeVoters(
    voters: readonly RaftNode[],
  ): { readonly index: LogIndex } | { readonly refused: VotersRefusal } {
    const refused = this.#refusal();
    if (refused !== undefined) return { refused };
    const state = this.#state;
    const termIsOpen =
      state.role.name === "leader" && state.commitIndex >= state.role.openedAtIndex;
    if (!termIsOpen || state.voters.currentIndex > state.commitIndex) return { refused: "pending" };
    if (!isSingleStep(state.voters.current, voters)) return { refused: "not-single-step" };
    return { index: state.appendOwn("config", encodeVoters(voters)) };
  }

  #refusal(): ProposalRefusal | undefined {
    const { role, limits } = this.#state;
    if (role.name !== "leader") return "not-leader";
    if (role.transfer !== undefined) return "transferring";
    return role.uncommittedBytes >= limits.raftUncommittedBytes ? "full" : undefined;
  }

  /**
   * On the leader, returns the next step toward a voter set of the brokers in `voterIds` with their
   * current directories, or undefined if there is nothing to do now. See `nextReplacementStep`.
   */
  replacementStep(voterIds: readonly number[]): readonly RaftNode[] | undefined {
    const state = this.#state;
    const { role } = state;
    if (role.name !== "leader" || state.voters.currentIndex > state.commitIndex) return undefined;
    const candidates = [...role.progress.values()].map((progress) => ({
      node: progress.node,
      voter: progress.voter,
      active: isActive(state, progress),
      caughtUp: isCaughtUp(state, progress),
    }));
    return nextReplacementStep(state.voters.current, candidates, voterIds);
  }

  /** Describes a snapshot of the state machine as it is now; undefined if nothing was applied. */
  snapshotHead(): Omit<SnapshotHead, "sizeBytes"> | undefined {
    const { appliedIndex: index, log, voters } = this.#state;
    const term = log.termAt(index);
    if (index === 0 || term === undefined) return undefined;
    return { index, term, voters: voters.at(index) };
  }

  /**
   * Reports that the snapshot is durable, and drops the entries up to `upTo <= head.index`. Does
   * nothing if a newer snapshot has replaced it in the meantime.
   */
  compact(head: SnapshotHead, upTo: LogIndex): void {
    const state = this.#state;
    assert(upTo <= head.index, "only entries in a snapshot are compacted");
    if (state.snapshot !== undefined && head.index <= state.snapshot.index) return;
    if (state.log.base.index > head.index || state.install !== undefined) return;
    state.snapshot = head;
    state.log.compactTo(upTo);
    state.voters.compactTo(upTo);
  }

  /**
   * Whether `ready` would return any work. Most inputs produce none, so the host can skip the call.
   */
  get hasReady(): boolean {
    const state = this.#state;
    return (
      state.messages.length > 0 ||
      state.chunks.length > 0 ||
      this.#hasCommitted() ||
      this.#hasWrite() ||
      replicates(state)
    );
  }

  ready(): Ready {
    const state = this.#state;
    replicate(state);
    const { messages, chunks } = state;
    state.messages = [];
    state.chunks = [];
    return { messages, chunks, committed: this.#takeCommitted(), write: this.#takeWrite() };
  }

  #hasCommitted(): boolean {
    const { appliedIndex, commitIndex, durableIndex, install } = this.#state;
    return install === undefined && Math.min(commitIndex, durableIndex) > appliedIndex;
  }

  #takeCommitted(): readonly RaftEntry[] {
    if (!this.#hasCommitted()) return [];
    const state = this.#state;
    const upTo = Math.min(state.commitIndex, state.durableIndex);
    const entries = state.log.slice(state.appliedIndex + 1, upTo, state.limits.raftApplyBytes);
    state.appliedIndex += entries.length;
    return entries;
  }

  #hasWrite(): boolean {
    const state = this.#state;
    if (state.inFlight !== undefined) return false;
    return state.messagesAfterAppend.length > 0 || this.#isChanged();
  }

  /** Whether there is state that has not been persisted. */
  #isChanged(): boolean {
    const state = this.#state;
    const { durableIndex, install, log } = state;
    return (
      log.lastIndex > Math.max(durableIndex, log.base.index) ||
      install !== undefined ||
      state.term !== state.durableTerm ||
      !this.#voteIsDurable()
    );
  }

  #takeWrite(): RaftWrite | undefined {
    if (!this.#hasWrite()) return undefined;
    const state = this.#state;
    const { install: snapshot, messagesAfterAppend, log } = state;
    const from = Math.max(state.durableIndex, log.base.index) + 1;
    const entries = log.slice(from, log.lastIndex, Number.POSITIVE_INFINITY);
    const hardState = this.#isChanged() ? this.#hardState() : undefined;
    state.messagesAfterAppend = [];
    const write = { hardState, snapshot, entries, messagesAfterAppend };
    state.inFlight = { write, stableTo: entries.length === 0 ? 0 : log.lastIndex };
    return write;
  }

  #voteIsDurable(): boolean {
    const { votedFor, durableVote } = this.#state;
    if (votedFor === undefined || durableVote === undefined) return votedFor === durableVote;
    return sameNode(votedFor, durableVote);
  }

  #hardState(): HardState {
    const { term, votedFor, commitIndex } = this.#state;
    return { term, votedFor, commitIndex };
  }

  /**
   * Reports that `write` is durable and its snapshot is loaded. Returns the write's messages that
   * can now be sent. Messages of an earlier term are dropped, because they could contradict the
   * current log.
   */
  advance(write: RaftWrite): readonly RaftMessage[] {
    const state = this.#state;
    const { inFlight } = state;
    assert(inFlight?.write === write, "advance is called once, with the in-flight write");
    state.inFlight = undefined;
    if (write.hardState !== undefined) {
      state.durableTerm = write.hardState.term;
      state.durableVote = write.hardState.votedFor;
    }
    if (write.snapshot !== undefined) {
      state.snapshot = write.snapshot.head;
      state.appliedIndex = write.snapshot.head.index;
      if (state.install === write.snapshot) {
        state.install = undefined;
        state.durableIndex = write.snapshot.head.index;
      }
    }
    state.durableIndex = Math.max(state.durableIndex, inFlight.stableTo);
    countOwnVote(state);
    maybeCommit(state);
    return write.messagesAfterAppend.filter((message) => message.term === state.term);
  }
}
