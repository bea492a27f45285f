/**
 * The messages between Raft nodes. A node is identified by its broker id and directory id
 * (KIP-853). A voter whose disk was wiped is therefore a different node and cannot vote twice in a
 * term.
 */
import type { VoterAddress } from "../config/broker-config.ts";
import type { BrokerId, ClusterId, DirectoryId, LogIndex, Term } from "../model/ids.ts";

export interface RaftNode {
  readonly id: BrokerId;
  readonly directoryId: DirectoryId;
}

export function sameNode(left: RaftNode, right: RaftNode): boolean {
  return left.id === right.id && left.directoryId === right.directoryId;
}

/** `data`: metadata records; `config`: the whole new voter set; `no-op`: opens a leader's term. */
export type EntryKind = "data" | "config" | "no-op";

export interface RaftEntry {
  readonly index: LogIndex;
  readonly term: Term;
  readonly kind: EntryKind;
  readonly payload: Uint8Array;
}

/** The state machine up to and including `index`, and the voter set in force there. */
export interface SnapshotHead {
  readonly index: LogIndex;
  readonly term: Term;
  readonly voters: readonly RaftNode[];
  readonly sizeBytes: number;
}

/** A checksum of the entries above `after`, up to the commit index `upTo`. */
export interface CommittedDigest {
  readonly after: LogIndex;
  readonly upTo: LogIndex;
  readonly crc: number;
}

interface Envelope {
  readonly from: RaftNode;
  readonly to: RaftNode;
  readonly term: Term;
}

export interface VoteRequest extends Envelope {
  readonly type: "vote-request";
  /** A pre-vote (thesis 9.6), which does not increase any node's term. */
  readonly preVote: boolean;
  /** Set in a leadership transfer, where voters grant even if they hear a leader (thesis 3.10). */
  readonly transfer: boolean;
  readonly lastIndex: LogIndex;
  readonly lastTerm: Term;
}

export interface VoteResponse extends Envelope {
  readonly type: "vote-response";
  readonly preVote: boolean;
  readonly granted: boolean;
}

/** Carries entries from `previousIndex + 1`. An empty one is a heartbeat that checks the log. */
export interface AppendRequest extends Envelope {
  readonly type: "append-request";
  readonly previousIndex: LogIndex;
  readonly previousTerm: Term;
  readonly entries: readonly RaftEntry[];
  readonly commitIndex: LogIndex;
}

export interface AppendResponse extends Envelope {
  readonly type: "append-response";
  readonly success: boolean;
  /** On success: the last index known to match and durable. On conflict: where to try next. */
  readonly matchIndex: LogIndex;
  /** On conflict: term at `matchIndex` in the responder's log, to skip whole terms (thesis 5.3). */
  readonly conflictTerm: Term;
  /** The `previousIndex` of the request that this answers. */
  readonly previousIndex: LogIndex;
}

export interface SnapshotRequest extends Envelope {
  readonly type: "snapshot-request";
  readonly head: SnapshotHead;
  readonly offset: number;
  readonly bytes: Uint8Array;
}

export interface SnapshotResponse extends Envelope {
  readonly type: "snapshot-response";
  readonly index: LogIndex;
  /** Bytes received so far; equals `sizeBytes` once the snapshot is durably installed. */
  readonly nextOffset: number;
  readonly installed: boolean;
}

/** The leader asks `to` to campaign at once (thesis 3.10). */
export interface TimeoutNow extends Envelope {
  readonly type: "timeout-now";
}

/** A node that is not a voter asks to be sent the log; repeated until a leader answers. */
export interface ObserveRequest extends Envelope {
  readonly type: "observe-request";
  readonly lastIndex: LogIndex;
  readonly lastTerm: Term;
}

export type RaftMessage =
  | VoteRequest
  | VoteResponse
  | AppendRequest
  | AppendResponse
  | SnapshotRequest
  | SnapshotResponse
  | TimeoutNow
  | ObserveRequest;

/**
 * The messages on a Raft stream. Each side sends `hello` first, and sends it again when its content
 * changes, for example after joining a cluster.
 */
export type RaftStreamMessage =
  | {
      readonly type: "hello";
      readonly node: RaftNode;
      /** Undefined until the node belongs to a cluster. */
      readonly clusterId: ClusterId | undefined;
      /**
       * Whether the node has no log, hard state or cluster id. A cluster forms when all voters are
       * empty.
       */
      readonly empty: boolean;
      /** The voters that founded the node's cluster. Empty if it does not know them. */
      readonly formation: readonly RaftNode[];
      /** Whether the node does not count itself among the voters that the cluster should have. */
      readonly observer: boolean;
      /** The ids of the recoveries that the node's log has been through, oldest first. Default: none. */
      readonly recoveries?: readonly string[];
      /** As of this message. */
      readonly committed?: CommittedDigest;
      /** See `reachOf`. Default 0. Only voters are told of a change. */
      readonly reach?: number;
      /** The voters, once they are stored in the metadata. Default: none. */
      readonly voters?: readonly VoterAddress[];
      /** The lowest `metadata.version` at which the node works. Absent up to release 0.6.0. */
      readonly lowestLevel?: number | undefined;
    }
  | RaftMessage;
