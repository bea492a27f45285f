/**
 * Log replication (thesis 3.5) with batching and pipelining (10.2). The leader keeps no queue of
 * appends. `replicate` checks each node's progress and sends what its window allows, so all
 * proposals since the last call share an append.
 */
import { assert } from "../base/assert.ts";
import type { LogIndex } from "../model/ids.ts";
import { becomeFollower, heardFromLeader, isActive } from "./election.ts";
import { entryBytes } from "./log-view.ts";
import { includesNode } from "./membership.ts";
import {
  type AppendRequest,
  type AppendResponse,
  type ObserveRequest,
  type RaftEntry,
  sameNode,
} from "./messages.ts";
import { nodeKey } from "./node.ts";
import { Progress } from "./progress.ts";
import { majorityIndex } from "./quorum.ts";
import { maybeSendChunk } from "./snapshot.ts";
import type { RaftState } from "./state.ts";

/** Sends each node as much as its window allows. Does nothing unless this node is the leader. */
export function replicate(state: RaftState): void {
  if (state.role.name !== "leader") return;
  for (const progress of state.role.progress.values()) replicateTo(state, progress);
  maybeHandOver(state);
}

/** Whether `replicate` has work to do. The conditions must mirror those of `replicateTo`. */
export function replicates(state: RaftState): boolean {
  if (state.role.name !== "leader") return false;
  if (handsOver(state)) return true;
  const { progress } = state.role;
  for (const each of progress.values()) if (replicatesTo(state, each)) return true;
  return false;
}

function replicatesTo(state: RaftState, progress: Progress): boolean {
  if (progress.state !== "snapshot" && state.log.termAt(progress.nextIndex - 1) === undefined) {
    return true;
  }
  switch (progress.state) {
    case "probe":
      return !progress.probeSent;
    case "replicate":
      return canSendEntries(state, progress) || progress.sentCommitIndex < state.commitIndex;
    case "snapshot":
      return progress.chunkSentTick < 0 || progress.snapshotIndex !== state.snapshot?.index;
  }
}

/** Whether there is an unsent entry and the node's window has space for it. */
function canSendEntries(state: RaftState, progress: Progress): boolean {
  const { raftInflightAppendsCount, raftInflightBytes } = state.limits;
  return (
    progress.nextIndex <= state.log.lastIndex &&
    progress.inflightCount < raftInflightAppendsCount &&
    progress.inflightBytes < raftInflightBytes
  );
}

function replicateTo(state: RaftState, progress: Progress): void {
  if (progress.state !== "snapshot" && state.log.termAt(progress.nextIndex - 1) === undefined) {
    assert(state.snapshot !== undefined, "compacted entries are in a snapshot");
    progress.becomeSnapshot(state.snapshot.index);
  }
  switch (progress.state) {
    case "probe":
      if (progress.probeSent) return;
      progress.probeSent = true;
      sendAppend(state, progress, nextEntries(state, progress));
      return;
    case "replicate":
      pipeline(state, progress);
      return;
    case "snapshot":
      maybeSendChunk(state, progress);
      return;
  }
}

function pipeline(state: RaftState, progress: Progress): void {
  while (canSendEntries(state, progress)) {
    const entries = nextEntries(state, progress);
    sendAppend(state, progress, entries);
    let bytes = 0;
    for (const entry of entries) bytes += entryBytes(entry);
    progress.appended((entries[entries.length - 1] as RaftEntry).index, bytes);
  }
  if (progress.sentCommitIndex < state.commitIndex) sendAppend(state, progress, []);
}

function nextEntries(state: RaftState, progress: Progress): readonly RaftEntry[] {
  return state.log.slice(progress.nextIndex, state.log.lastIndex, state.limits.raftAppendBytes);
}

function sendAppend(state: RaftState, progress: Progress, entries: readonly RaftEntry[]): void {
  const previousIndex = progress.nextIndex - 1;
  const previousTerm = state.log.termAt(previousIndex);
  assert(previousTerm !== undefined, "an append follows an entry that is still known");
  progress.sentCommitIndex = state.commitIndex;
  state.send({
    type: "append-request",
    from: state.self,
    to: progress.node,
    term: state.term,
    previousIndex,
    previousTerm,
    entries,
    commitIndex: state.commitIndex,
  });
}

/**
 * Sends a heartbeat to every node. It is an empty append after the last entry sent, so a node that
 * missed an append detects the gap. A lost probe is retried without its entries, which would
 * otherwise be resent again and again to a node that does not respond.
 */
export function sendHeartbeats(state: RaftState): void {
  if (state.role.name !== "leader") return;
  for (const progress of state.role.progress.values()) {
    if (state.log.termAt(progress.nextIndex - 1) !== undefined && progress.state !== "snapshot") {
      progress.probeSent = true;
      sendAppend(state, progress, []);
      continue;
    }
    // No matching index is known, but an empty append after index 0 always matches.
    state.send({
      type: "append-request",
      from: state.self,
      to: progress.node,
      term: state.term,
      previousIndex: 0,
      previousTerm: 0,
      entries: [],
      commitIndex: Math.min(state.commitIndex, progress.matchIndex),
    });
    const { chunkSentTick } = progress;
    const lost = chunkSentTick >= 0 && state.tickCount - chunkSentTick >= state.electionTicks;
    if (lost) progress.chunkSentTick = -1;
  }
}

/** Tells the target of a leadership transfer to campaign once it has the whole log. */
function maybeHandOver(state: RaftState): void {
  if (state.role.name !== "leader" || !handsOver(state)) return;
  const { transfer } = state.role;
  if (transfer === undefined) return;
  transfer.sent = true;
  state.send({ type: "timeout-now", from: state.self, to: transfer.to, term: state.term });
}

function handsOver(state: RaftState): boolean {
  if (state.role.name !== "leader") return false;
  const { transfer, progress } = state.role;
  if (transfer === undefined || transfer.sent) return false;
  return progress.get(nodeKey(transfer.to))?.matchIndex === state.log.lastIndex;
}

export function onAppendRequest(state: RaftState, message: AppendRequest): void {
  heardFromLeader(state, message.from);
  if (message.previousIndex < state.commitIndex) {
    // Committed entries are also in the leader's log, so the logs match up to the commit index.
    confirm(state, message, state.commitIndex);
    return;
  }
  if (!state.log.matches({ index: message.previousIndex, term: message.previousTerm })) {
    const hint = state.log.findByTerm(message.previousIndex, message.previousTerm);
    respond(state, message, {
      success: false,
      matchIndex: hint.index,
      conflictTerm: hint.term,
    });
    return;
  }
  const fresh = message.entries.findIndex((entry) => !state.log.matches(entry));
  if (fresh >= 0) state.replaceFrom(message.entries.slice(fresh).map(ownCopy));
  const matchIndex = message.previousIndex + message.entries.length;
  state.commitUpTo(Math.min(message.commitIndex, matchIndex));
  confirm(state, message, matchIndex);
}

/**
 * The confirmation waits until the log is durable up to `matchIndex`. A heartbeat is also answered
 * at once with the durable index, or check-quorum would take a slow disk for a dead node.
 */
function confirm(state: RaftState, message: AppendRequest, matchIndex: LogIndex): void {
  if (message.entries.length === 0 && matchIndex > state.durableIndex) {
    respond(state, message, { success: true, matchIndex: state.durableIndex, conflictTerm: 0 });
  }
  respond(state, message, { success: true, matchIndex, conflictTerm: 0 });
}

/**
 * Copies the payload. An entry stays in memory until the next snapshot, and a view would keep the
 * much larger receive buffer alive for that long.
 */
function ownCopy(entry: RaftEntry): RaftEntry {
  return { ...entry, payload: new Uint8Array(entry.payload) };
}

function respond(
  state: RaftState,
  message: AppendRequest,
  result: Pick<AppendResponse, "success" | "matchIndex" | "conflictTerm">,
): void {
  state.send({
    type: "append-response",
    from: state.self,
    to: message.from,
    term: state.term,
    previousIndex: message.previousIndex,
    ...result,
  });
}

export function onAppendResponse(state: RaftState, message: AppendResponse): void {
  if (state.role.name !== "leader") return;
  const progress = state.role.progress.get(nodeKey(message.from));
  if (progress === undefined) return;
  progress.lastContactTick = state.tickCount;
  if (message.success) onMatch(state, progress, message);
  else onConflict(state, progress, message);
}

function onMatch(state: RaftState, progress: Progress, message: AppendResponse): void {
  assert(
    message.matchIndex <= state.log.lastIndex,
    "a follower's match index is within the leader's log",
  );
  const rose = progress.matchedUpTo(message.matchIndex);
  if (progress.state === "probe") progress.becomeReplicate();
  const reached = state.log.termAt(progress.matchIndex) !== undefined;
  if (progress.state === "snapshot" && reached) progress.becomeReplicate();
  if (rose) maybeCommit(state);
}

function onConflict(state: RaftState, progress: Progress, message: AppendResponse): void {
  switch (progress.state) {
    case "snapshot":
      return;
    case "replicate":
      // A conflict above `matchIndex` means that an append was lost. Any other is a stale response.
      if (message.previousIndex <= progress.matchIndex) return;
      break;
    case "probe":
      if (message.previousIndex !== progress.nextIndex - 1) return;
      // The node lacks an entry that it had acknowledged: it was restored from an old copy.
      if (message.previousIndex <= progress.matchIndex) progress.matchIndex = 0;
      break;
  }
  const meet = state.log.findByTerm(message.matchIndex, message.conflictTerm);
  progress.becomeProbe(Math.min(message.previousIndex, meet.index + 1));
}

/** Commits what a majority holds durably, if its last entry is of this term (thesis 3.6.2). */
export function maybeCommit(state: RaftState): void {
  if (state.role.name !== "leader") return;
  const { progress } = state.role;
  const reached = state.voters.current.map((voter) =>
    sameNode(voter, state.self)
      ? state.durableIndex
      : (progress.get(nodeKey(voter))?.matchIndex ?? 0),
  );
  const index = majorityIndex(reached);
  if (index <= state.commitIndex || state.log.termAt(index) !== state.term) return;
  for (let at = state.commitIndex + 1; at <= index; at++) {
    const entry = state.log.entryAt(at) as RaftEntry;
    // `uncommittedBytes` counts only the entries that this leader appended, not inherited ones.
    if (entry.term === state.term) state.role.uncommittedBytes -= entryBytes(entry);
  }
  state.commitUpTo(index);
  const removed = !includesNode(state.voters.current, state.self);
  if (removed && state.voters.currentIndex <= state.commitIndex) {
    // A removed leader leads until its removal is committed (thesis 4.2.2). It sends the new commit
    // index before it steps down.
    replicate(state);
    becomeFollower(state, state.term, undefined);
  }
}

/** Handles a request for the log from a node that hears no leader. */
export function onObserveRequest(state: RaftState, message: ObserveRequest): void {
  if (state.role.name !== "leader") return;
  const { progress } = state.role;
  const known = progress.get(nodeKey(message.from));
  if (known !== undefined) {
    // A voter that asks has not heard this leader, so its request must not count for check-quorum
    // (thesis 6.2 counts responses). For an observer, the request only shows that it is alive.
    if (!known.voter) known.lastContactTick = state.tickCount;
    if (known.state === "snapshot" || state.log.termAt(known.nextIndex - 1) === undefined) return;
    // On a thin link the appends are still on their way, so a heartbeat checks whether any was lost.
    // Only a node that lacks what it has acknowledged is probed again.
    const last = { index: message.lastIndex, term: message.lastTerm };
    const isIntact = last.index >= known.matchIndex && state.log.matches(last);
    if (isIntact) sendAppend(state, known, []);
    else known.becomeProbe(known.matchIndex + 1);
    return;
  }
  let observers = 0;
  for (const other of progress.values()) if (!other.voter) observers++;
  if (observers >= state.limits.raftObserversCount) return;
  const nextIndex = Math.min(message.lastIndex, state.log.lastIndex) + 1;
  progress.set(
    nodeKey(message.from),
    new Progress({ node: message.from, voter: false, nextIndex, tick: state.tickCount }),
  );
}

/**
 * Drops observers after ten silent election timeouts. The delay lets progress survive a restart.
 */
export function dropSilentObservers(state: RaftState): void {
  if (state.role.name !== "leader") return;
  for (const [key, progress] of state.role.progress) {
    const silent = state.tickCount - progress.lastContactTick > 10 * state.electionTicks;
    if (!progress.voter && silent) state.role.progress.delete(key);
  }
}

/** Whether a node is active and has all committed entries. */
export function isCaughtUp(state: RaftState, progress: Progress): boolean {
  return isActive(state, progress) && progress.matchIndex >= state.commitIndex;
}
