/**
 * The state of one Raft node, and the operations on it that elections, replication, snapshots and
 * membership share. Each of those is a module of functions over this state.
 */
import { assert } from "../base/assert.ts";
import type { LogIndex, Term } from "../model/ids.ts";
import { LIMITS } from "../model/limits.ts";
import { type EntryId, entryBytes, LogView } from "./log-view.ts";
import { includesNode, VoterHistory } from "./membership.ts";
import {
  type RaftEntry,
  type RaftMessage,
  type RaftNode,
  type SnapshotHead,
  sameNode,
} from "./messages.ts";
import { nodeKey } from "./node.ts";
import { Progress } from "./progress.ts";
import type { SnapshotAssembly } from "./snapshot-assembly.ts";

export interface HardState {
  readonly term: Term;
  readonly votedFor: RaftNode | undefined;
  /** A hint for the next start. It may lag the real commit index. */
  readonly commitIndex: LogIndex;
}

/** What a node finds on its disk when it starts. */
export interface PersistedState {
  readonly hardState: HardState;
  /** The snapshot that the state machine is loaded from, or undefined if it starts empty. */
  readonly snapshot: SnapshotHead | undefined;
  /** The entry before `entries[0]`: at most the snapshot's index. */
  readonly base: EntryId;
  readonly entries: readonly RaftEntry[];
}

export type RaftLimits = {
  readonly [Name in
    | "raftAppendBytes"
    | "raftInflightAppendsCount"
    | "raftInflightBytes"
    | "raftUncommittedBytes"
    | "raftApplyBytes"
    | "raftSnapshotBytes"
    | "raftObserversCount"
    | "snapshotChunkBytes"]: number;
};

export interface RaftOptions {
  readonly self: RaftNode;
  /** A follower campaigns after one to two times this many ticks without hearing from a leader. */
  readonly electionTicks: number;
  readonly heartbeatTicks: number;
  /** Returns an integer in `[0, bound)`. Used to randomize election timeouts. */
  readonly random: (bound: number) => number;
  /** Default: `LIMITS`. */
  readonly limits?: Partial<RaftLimits>;
}

export type Role =
  | { readonly name: "follower" }
  | {
      readonly name: "candidate";
      readonly preVote: boolean;
      readonly transfer: boolean;
      readonly startedTick: number;
      /** Votes by node key. In a real election, the node's own vote is added once it is durable. */
      readonly votes: Map<string, boolean>;
    }
  | {
      readonly name: "leader";
      /** Index of the no-op that opened the term. */
      readonly openedAtIndex: LogIndex;
      /** Progress by node key, for every other voter and for observers that asked for the log. */
      readonly progress: Map<string, Progress>;
      transfer: { readonly to: RaftNode; readonly startedTick: number; sent: boolean } | undefined;
      uncommittedBytes: number;
    };

/** Tells the host to send a chunk of its snapshot. The core knows the range but not the bytes. */
export interface SnapshotChunk {
  readonly to: RaftNode;
  readonly term: Term;
  readonly head: SnapshotHead;
  readonly offset: number;
  readonly sizeBytes: number;
}

export interface SnapshotInstall {
  readonly head: SnapshotHead;
  readonly bytes: Uint8Array;
}

/**
 * One durable write. First `snapshot` replaces the whole log. Then `entries` replace
 * everything stored at or above `entries[0].index`. The hard state is part of the same write.
 */
export interface RaftWrite {
  readonly hardState: HardState | undefined;
  readonly snapshot: SnapshotInstall | undefined;
  readonly entries: readonly RaftEntry[];
  /** Messages that depend on this write. `advance` returns those that can be sent after it. */
  readonly messagesAfterAppend: readonly RaftMessage[];
}

export class RaftState {
  readonly self: RaftNode;
  readonly electionTicks: number;
  readonly heartbeatTicks: number;
  readonly random: (bound: number) => number;
  readonly limits: RaftLimits;

  term: Term;
  votedFor: RaftNode | undefined;
  role: Role = { name: "follower" };
  leader: RaftNode | undefined = undefined;

  readonly log: LogView;
  readonly voters: VoterHistory;
  /** The newest durable snapshot: `log.base.index <= snapshot.index`. */
  snapshot: SnapshotHead | undefined;
  /** `appliedIndex <= min(commitIndex, durableIndex)`. */
  commitIndex: LogIndex;
  appliedIndex: LogIndex;

  /**
   * The state that survives power loss. The in-memory log equals the stored one up to
   * `durableIndex`.
   */
  durableTerm: Term;
  durableVote: RaftNode | undefined;
  durableIndex: LogIndex;
  /**
   * The in-flight write. A truncation lowers `stableTo`, so that the completion of a write of
   * replaced entries does not mark their replacements as durable.
   */
  inFlight: { readonly write: RaftWrite; stableTo: LogIndex } | undefined = undefined;
  /** The snapshot that is being received in chunks. */
  assembly: SnapshotAssembly | undefined = undefined;
  /** A snapshot that is complete but not yet durable. No entry is applied until it is. */
  install: SnapshotInstall | undefined = undefined;

  tickCount = 0;
  electionElapsed = 0;
  electionTimeout = 0;
  heartbeatElapsed = 0;
  /**
   * Ticks since the last observe request. It starts at Infinity so that the first tick sends one.
   */
  observeElapsed = Number.POSITIVE_INFINITY;
  /** The connection to the leader is down, so the leader lease does not apply (see election.ts). */
  leaderUnreachable = false;
  /** Nodes that an observer may ask for the log. */
  contacts: readonly RaftNode[] = [];

  messages: RaftMessage[] = [];
  messagesAfterAppend: RaftMessage[] = [];
  chunks: SnapshotChunk[] = [];

  constructor(options: RaftOptions, persisted: PersistedState) {
    const { hardState, snapshot, base, entries } = persisted;
    assert(options.heartbeatTicks > 0, "heartbeatTicks is positive");
    assert(
      options.electionTicks >= 3 * options.heartbeatTicks,
      "an election timeout spans several heartbeats, so that one late heartbeat cannot depose a leader",
    );
    this.self = options.self;
    this.electionTicks = options.electionTicks;
    this.heartbeatTicks = options.heartbeatTicks;
    this.random = options.random;
    this.limits = { ...LIMITS, ...options.limits };
    this.term = hardState.term;
    this.votedFor = hardState.votedFor;
    this.log = new LogView(base, entries);
    const snapshotIndex = snapshot?.index ?? 0;
    assert(base.index <= snapshotIndex, "the log is compacted only up to a snapshot");
    assert(
      snapshot === undefined || this.log.matches(snapshot),
      "the log agrees with its snapshot",
    );
    this.voters = new VoterHistory(
      { index: snapshotIndex, voters: snapshot?.voters ?? [] },
      entries.filter((entry) => entry.index > snapshotIndex),
    );
    this.snapshot = snapshot;
    this.commitIndex = Math.max(snapshotIndex, Math.min(hardState.commitIndex, this.log.lastIndex));
    this.appliedIndex = snapshotIndex;
    this.durableTerm = this.term;
    this.durableVote = this.votedFor;
    this.durableIndex = this.log.lastIndex;
    this.resetElectionTimer();
  }

  get isVoter(): boolean {
    return includesNode(this.voters.current, this.self);
  }

  /**
   * A voter that was removed by an uncommitted entry may still campaign, because it may have the
   * longest log (thesis 4.2.2). Its own vote does not count then.
   */
  get mayCampaign(): boolean {
    return this.isVoter || includesNode(this.voters.at(this.commitIndex), this.self);
  }

  /**
   * The leader lease: a node refuses candidates for this long after it has heard from the leader.
   */
  get leaseTicks(): number {
    return this.electionTicks - this.heartbeatTicks;
  }

  resetElectionTimer(): void {
    this.electionElapsed = 0;
    this.electionTimeout = this.electionTicks + this.random(this.electionTicks);
  }

  /**
   * Queues a message. A message that depends on a term, vote or index that is not yet durable waits
   * for the write that persists it.
   */
  send(message: RaftMessage): void {
    if (this.#promisesMoreThanDurable(message)) this.messagesAfterAppend.push(message);
    else this.messages.push(message);
  }

  #promisesMoreThanDurable(message: RaftMessage): boolean {
    if (message.term > this.durableTerm) return true;
    switch (message.type) {
      case "append-response":
        return message.success && message.matchIndex > this.durableIndex;
      case "snapshot-response":
        return message.installed && message.index > this.durableIndex;
      case "vote-response":
        return message.granted && !message.preVote && !this.#hasDurableVote(message.to);
      default:
        return false;
    }
  }

  #hasDurableVote(candidate: RaftNode): boolean {
    return (
      this.durableTerm === this.term &&
      this.durableVote !== undefined &&
      sameNode(this.durableVote, candidate)
    );
  }

  get ownVoteIsDurable(): boolean {
    return this.#hasDurableVote(this.self);
  }

  /** Appends an entry to the leader's log. The next `ready` replicates it. */
  appendOwn(kind: RaftEntry["kind"], payload: Uint8Array): LogIndex {
    const index = this.log.lastIndex + 1;
    const entry: RaftEntry = { index, term: this.term, kind, payload };
    assert(this.role.name === "leader", "only a leader creates entries");
    this.role.uncommittedBytes += entryBytes(entry);
    this.log.append([entry]);
    if (this.voters.append([entry])) this.syncProgress();
    return index;
  }

  /** Replaces the log from `entries[0].index` on, as a follower does on conflict. */
  replaceFrom(entries: readonly RaftEntry[]): void {
    const first = entries[0] as RaftEntry;
    assert(first.index > this.commitIndex, "committed entries are never replaced");
    if (first.index <= this.log.lastIndex) {
      this.log.truncateFrom(first.index);
      this.voters.truncateFrom(first.index);
      this.durableIndex = Math.min(this.durableIndex, first.index - 1);
      if (this.inFlight !== undefined) {
        this.inFlight.stableTo = Math.min(this.inFlight.stableTo, first.index - 1);
      }
    }
    this.log.append(entries);
    this.voters.append(entries);
  }

  /**
   * Restarts the log after a completely received snapshot. From here on no uncommitted entry of the
   * old log counts as durable, because the write that stores the snapshot removes it.
   */
  installSnapshot(install: SnapshotInstall): void {
    const { head } = install;
    assert(head.index > this.commitIndex, "a snapshot never moves backwards");
    this.durableIndex = Math.min(this.durableIndex, this.commitIndex);
    if (this.inFlight !== undefined) this.inFlight.stableTo = 0;
    this.install = install;
    this.log.restart({ index: head.index, term: head.term });
    this.voters.restart({ index: head.index, voters: head.voters });
    this.commitIndex = head.index;
  }

  commitUpTo(index: LogIndex): void {
    assert(index <= this.log.lastIndex, "the commit index is within the log");
    this.commitIndex = Math.max(this.commitIndex, index);
  }

  /** Tracks every current voter. A removed voter is kept as an observer until it falls silent. */
  syncProgress(): void {
    if (this.role.name !== "leader") return;
    const { progress } = this.role;
    for (const tracked of progress.values()) {
      tracked.voter = includesNode(this.voters.current, tracked.node);
    }
    for (const voter of this.voters.current) {
      if (sameNode(voter, this.self) || progress.has(nodeKey(voter))) continue;
      const nextIndex = this.log.lastIndex + 1;
      progress.set(
        nodeKey(voter),
        new Progress({ node: voter, voter: true, nextIndex, tick: this.tickCount }),
      );
    }
  }
}
