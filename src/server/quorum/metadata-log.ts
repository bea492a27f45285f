/**
 * The interfaces of the replicated metadata log: what `RaftDriver` offers to the rest of the
 * broker, and what it requires of the state machine.
 */
import type { MetadataImage } from "../../core/metadata/image.ts";
import type { BrokerId, ClusterId, DirectoryId, LogIndex, Term } from "../../core/model/ids.ts";
import type { RaftNode } from "../../core/raft/messages.ts";
import type { RaftHello } from "./cluster-formation.ts";

export interface MetadataLog {
  /**
   * Appends an entry as the leader of `term`. Resolves once the entry is committed *and* applied.
   *
   * Rejects with NOT_CONTROLLER if this node no longer leads that term, or LIMIT_EXCEEDED if too
   * many proposals are pending. In both cases the entry is not in the log. REQUEST_TIMED_OUT means
   * that the entry was appended but the term ended first, so the next leader may still commit it.
   */
  propose(term: Term, payload: Uint8Array): Promise<LogIndex>;
  status(): MetadataLogStatus;
  /** On the leader: the voters that it works toward, sorted. */
  wantedVoterIds(): readonly BrokerId[];
  /** False if no majority has connected to this leader, or if it will hand over. See `reachOf`. */
  isBestConnected(): boolean;
  /** What the connected nodes have said about themselves. */
  hellos(): readonly RaftHello[];
  /** Whether the broker has a Raft stream to this node that it opened after `sinceMs`. */
  hasDialledSince(id: BrokerId, sinceMs: number): boolean;
  /** Transfers leadership to the most up-to-date voter, for a controlled shutdown. Best effort. */
  transferLeadership(): void;
  /** Steps down without a successor. Unlike a transfer, this needs no message to arrive in time. */
  resign(): void;
  close(): Promise<void>;
}

export interface MetadataLogStatus {
  readonly self: RaftNode;
  readonly clusterId: ClusterId | undefined;
  /** `unformed` means that the node is waiting for all voters to report an empty log. */
  readonly role: "unformed" | "observer" | "follower" | "candidate" | "leader";
  readonly leaderId: BrokerId;
  /** This voter has judged its leader to be slow, and votes to replace it. */
  readonly hasSlowLeader?: boolean;
  readonly term: Term;
  /** -1 if the node has not voted in this term. */
  readonly votedForId: BrokerId;
  readonly commitIndex: LogIndex;
  readonly appliedIndex: LogIndex;
  readonly lastIndex: LogIndex;
  readonly voters: readonly RaftNode[];
  /** Only on the leader; empty elsewhere. */
  readonly followers: readonly {
    readonly node: RaftNode;
    readonly voter: boolean;
    readonly matchIndex: LogIndex;
    readonly lastContactMs: number;
    /** The leader cannot connect to it, even if it can connect to the leader. */
    readonly isUnreachable?: boolean;
  }[];
}

export interface CommittedEntry {
  readonly index: LogIndex;
  readonly term: Term;
  /** Empty for Raft's internal entries (no-op and config). */
  readonly payload: Uint8Array;
}

/** The replicated state machine. Calls arrive in log order, and only `save` is asynchronous. */
export interface MetadataStateMachine {
  /** See `lineage.ts`. Only `load` changes them. Default: none. */
  readonly recoveries?: readonly string[];
  /** The stored voters, and the nodes' addresses. Default: none. */
  readonly image?: Pick<MetadataImage, "brokers" | "voters">;
  /** Applies committed entries. Each is applied once per incarnation, after any `load`. */
  apply(entries: readonly CommittedEntry[]): void;
  /** Replaces the state with a snapshot, at startup or when this node has fallen too far behind. */
  load(snapshot: {
    readonly index: LogIndex;
    readonly term: Term;
    readonly bytes: Uint8Array;
  }): void;
  /** Serializes the state as of the call. More entries may be applied before it resolves. */
  save(): Promise<Uint8Array>;
  /**
   * Called when this node leads `term` and has applied all entries up to its own no-op. No
   * `propose` for that term is accepted before this call.
   */
  becomeActive(term: Term): void;
  /** Called when this node stops being the leader. */
  resign(): void;
  /** Called when the leader changes. `leaderId` is -1 if the leader is unknown. */
  leaderChanged(leaderId: BrokerId, term: Term): void;
  /**
   * Reports that a configured voter came back with a new directory and caught up as an observer.
   * The driver has already replaced it in the voter set.
   */
  voterReplaced(id: BrokerId, directoryId: DirectoryId): void;
}
