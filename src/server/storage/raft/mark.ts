/**
 * The durable mark of the metadata log records the directory's identity, its vote and its last
 * entry. It is written after the log's fsync and before any message that depends on it is sent.
 * LevelDB can silently lose synced writes, because a deleted or damaged write-ahead log opens
 * without an error. A voter that forgets a vote or an acknowledged entry breaks Raft, and the mark
 * detects that.
 */
import { assert } from "../../../core/base/assert.ts";
import { text, utf8 } from "../../../core/base/bytes.ts";
import type { BrokerId, DirectoryId, LogIndex, Term } from "../../../core/model/ids.ts";
import type { EntryId, LogView } from "../../../core/raft/log-view.ts";
import { type RaftNode, sameNode } from "../../../core/raft/messages.ts";
import type { HardState } from "../../../core/raft/state.ts";
import type { SlotFile } from "../../../ports/files.ts";

/** The file is next to `raft/` and `snapshots/`. */
export const MARK_NAME = "raft-mark";

export interface RaftMark {
  readonly brokerId: BrokerId;
  readonly directoryId: DirectoryId;
  /** An earlier log in this directory lost its tail, so this node has already been in a cluster. */
  readonly renewed: boolean;
  readonly term: Term;
  readonly votedFor: RaftNode | undefined;
  readonly lastIndex: LogIndex;
  /** Undefined while the mark is lowered. The term of that entry is then not checked. */
  readonly lastTerm: Term | undefined;
}

export function readMark(file: SlotFile): RaftMark | undefined {
  const value = file.read();
  if (value === undefined) return undefined;
  const mark: unknown = JSON.parse(text(value));
  assert(typeof mark === "object" && mark !== null, "a mark is an object");
  // JSON omits undefined fields.
  const { votedFor, lastTerm, ...rest } = mark as RaftMark;
  return { ...rest, votedFor, lastTerm };
}

export function encodeMark(mark: RaftMark): Uint8Array {
  return utf8(JSON.stringify(mark));
}

/** Describes what the log is missing compared with its mark. Undefined if nothing is missing. */
export function missingFromLog(
  mark: RaftMark,
  hardState: HardState,
  log: LogView,
): string | undefined {
  if (hardState.term < mark.term) {
    return `the stored term ${hardState.term} is behind the marked term ${mark.term}`;
  }
  const forgotVote =
    hardState.term === mark.term &&
    mark.votedFor !== undefined &&
    (hardState.votedFor === undefined || !sameNode(hardState.votedFor, mark.votedFor));
  if (forgotVote) return `the vote of term ${mark.term} is gone`;
  if (log.lastIndex < mark.lastIndex) {
    return `the log ends at ${log.lastIndex}, below its mark ${mark.lastIndex}`;
  }
  const term = log.termAt(mark.lastIndex);
  if (mark.lastTerm !== undefined && term !== undefined && term !== mark.lastTerm) {
    return `entry ${mark.lastIndex} is of term ${term}, the mark says ${mark.lastTerm}`;
  }
  return undefined;
}

export function sameMark(left: RaftMark, right: RaftMark): boolean {
  return (
    left.brokerId === right.brokerId &&
    left.directoryId === right.directoryId &&
    left.renewed === right.renewed &&
    left.term === right.term &&
    sameVote(left.votedFor, right.votedFor) &&
    left.lastIndex === right.lastIndex &&
    left.lastTerm === right.lastTerm
  );
}

function sameVote(left: RaftNode | undefined, right: RaftNode | undefined): boolean {
  return left === undefined || right === undefined ? left === right : sameNode(left, right);
}

/** Returns the mark for a log that is durable up to `last`. */
export function raisedMark(mark: RaftMark, hardState: HardState, last: EntryId): RaftMark {
  const { term, votedFor } = hardState;
  return { ...mark, term, votedFor, lastIndex: last.index, lastTerm: last.term };
}
