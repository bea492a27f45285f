/**
 * Checks at-least-once delivery: a partition's next owner resumes at the group's commit (KIP-62).
 * - group-rewind: an owner in a later generation received a record below a definite commit, so a
 *   commit was lost.
 * - group-skip: it started past every possible commit, and the records between were never delivered.
 * - undelivered: the group finished a `drain`, but no member received some acknowledged record.
 *
 * The coordinator refuses commits of an earlier generation once a later one has begun, so generation
 * order is real-time order here. Commits of unknown outcome may replace the last definite one. A
 * group is not judged after its offsets, or the group itself, may have been deleted.
 *
 * With the consumer group protocol (KIP-848), a generation is a member epoch. Members differ in their
 * epochs, but a partition's next owner always has a higher one than its last, whose commits are then
 * refused. So the same order holds for each key.
 */
import type { Findings } from "../findings.ts";
import type { JsonObject } from "../format.ts";
import { type Commit, type GroupKey, mayHold, type Ownership } from "../group-tables.ts";
import { isCommitted } from "../key-order.ts";
import { OK } from "../outcome.ts";
import { FROM_START, type HistoryTables, type KeyTable } from "../tables.ts";
import { type KeyCheck, nameOf } from "./key-check.ts";
import { lineOfPosition } from "./values.ts";

const DELETIONS = new Set(["deleteGroup", "deleteGroupOffsets"]);

export interface GroupCheck {
  readonly tables: HistoryTables;
  readonly findings: Findings;
  /** By key, for those that somebody wrote or read. */
  readonly keys: ReadonlyMap<string, KeyCheck>;
}

export function checkGroups(check: GroupCheck): void {
  for (const group of check.tables.groups.keys.values()) {
    const key = check.keys.get(group.key);
    if (key === undefined) continue;
    const deletedAt = deletionOf(check.tables, group);
    for (const ownership of group.ownerships) {
      // Nothing was given, or offsets may be gone.
      if (ownership.firstOffset < 0 || ownership.firstAt > deletedAt) continue;
      checkBeginning(check, { group, key, ownership });
    }
  }
  for (const drain of check.tables.groups.drains) {
    if (drain.outcome !== OK) continue;
    for (const name of drain.keys) {
      const key = check.keys.get(name);
      if (key !== undefined) checkDrained(check, key, drain);
    }
  }
}

/** The line from which on offsets of the key may be gone. */
function deletionOf({ admin }: HistoryTables, { group, key }: GroupKey): number {
  const found = admin.find(
    ({ args, call, outcome }) =>
      DELETIONS.has(call) && mayHold({ outcome }) && args["group"] === group && isAbout(args, key),
  );
  return found?.invokedAt ?? Number.POSITIVE_INFINITY;
}

function isAbout({ keys }: JsonObject, key: string): boolean {
  return !Array.isArray(keys) || keys.includes(key);
}

function checkBeginning(
  check: GroupCheck,
  on: { readonly group: GroupKey; readonly key: KeyCheck; readonly ownership: Ownership },
): void {
  const { group, key, ownership } = on;
  const { firstAt, firstOffset, generation, process } = ownership;
  const { certain, others } = committedBefore(group, ownership);
  const who = key.processNames[process];
  if (certain !== undefined) {
    const least = Math.min(certain.offset, ...others.map(({ offset }) => offset));
    if (firstOffset < least && !mayHaveReset(key, least, firstAt)) {
      check.findings.add("group-rewind", () => ({
        key: group.key,
        text: `${who} of ${group.group} was given offset ${firstOffset} in generation ${generation}, though ${least} or more was committed in generation ${certain.generation}`,
        lines: [certain.invokedAt, certain.completedAt, ownership.at, firstAt],
      }));
      return;
    }
  }
  // Who never said what it committed may have committed what it was given.
  const auto = group.ownerships.some((each) => each.auto && each.generation <= generation);
  const most = Math.max(
    certain?.offset ?? 0,
    ...others.map(({ offset }) => offset),
    auto ? ownership.givenBefore : 0,
  );
  const missed = firstMissed(key, { from: most, to: firstOffset, at: firstAt });
  if (missed === undefined) return;
  check.findings.add("group-skip", () => ({
    key: group.key,
    text: `${who} of ${group.group} began at offset ${firstOffset} in generation ${generation}, though nothing above ${most} was committed, and missed ${nameOf(key, key.order.values[missed] as number)} at offset ${key.order.offsets[missed]}`,
    lines: [ownership.at, firstAt, lineOfPosition(key, missed)],
  }));
}

/**
 * A commit below the leader's log start makes the consumer reset to the earliest offset. The next
 * leader may have missed the removal, and then its log starts below the commit, as in Kafka.
 * Retention counts only as far as a client saw it, or it would excuse every rewind.
 */
function mayHaveReset({ key, removals }: KeyCheck, committed: number, at: number): boolean {
  if (committed < removals.deletedAt(at)) return true;
  return removals.byRetention && committed < logStartSeen(key, at);
}

/** The highest log start offset that was shown to a request invoked before line `at`. */
function logStartSeen({ deliveries, listed, readOffsets }: KeyTable, at: number): number {
  let seen = 0;
  for (const { invokedAt, offset, which } of listed) {
    if (which === "earliest" && invokedAt < at) seen = Math.max(seen, offset);
  }
  for (const [delivery, start] of deliveries.start.entries()) {
    if ((deliveries.invokedAt[delivery] as number) >= at) continue;
    seen = Math.max(seen, deliveries.reset[delivery] as number);
    if (deliveries.from[delivery] !== FROM_START || deliveries.end[delivery] === start) continue;
    // A group's member reports no reset: it only continues above its position.
    const first = readOffsets[start] as number;
    if (first > (deliveries.next[delivery] as number)) seen = Math.max(seen, first);
  }
  return seen;
}

/**
 * The last commit that is certain before the ownership began, and those that may stand instead.
 * What was committed in the ownership's own generation, before it, may be of a static member whose
 * place the process took, or its own: one that was away may come again in the same generation. And one
 * that has not heard yet that the group went on without it is told what later generations committed.
 */
function committedBefore(
  { commits }: GroupKey,
  { at, firstAt, generation, process }: Ownership,
): { readonly certain: Commit | undefined; readonly others: readonly Commit[] } {
  let certain: Commit | undefined;
  for (const commit of commits) {
    if (commit.outcome !== OK || commit.generation >= generation) continue;
    if (certain === undefined || commit.generation >= certain.generation) certain = commit;
  }
  const since = certain?.generation ?? -1;
  const others = commits.filter(
    (commit) =>
      commit !== certain &&
      commit.invokedAt < firstAt &&
      mayHold(commit) &&
      (commit.generation === generation
        ? commit.process !== process || commit.invokedAt < at
        : commit.generation > generation || (commit.outcome !== OK && commit.generation >= since)),
  );
  return { certain, others };
}

/** Position of a record that lies between and cannot be gone. */
function firstMissed(
  { mayBeGone, order, removals }: KeyCheck,
  { at, from, to }: { readonly from: number; readonly to: number; readonly at: number },
): number | undefined {
  const first = order.lowerBound(Math.max(from, removals.reachAt(at)));
  for (let position = first; position < order.lowerBound(to); position++) {
    const value = order.values[position] as number;
    if (!mayBeGone(value, order.offsets[position] as number)) return position;
  }
  return undefined;
}

function checkDrained(
  { findings, tables }: GroupCheck,
  check: KeyCheck,
  drain: { readonly group: string; readonly invokedAt: number; readonly completedAt: number },
): void {
  const { key, mayBeGone, removals } = check;
  const { sent } = key;
  const { given } = tables.groups.key(drain.group, key.name);
  for (let value = 0; value < sent.count; value++) {
    if (!isCommitted(key, value) || given.has(value)) continue;
    const completedAt = sent.completedAt[value] as number;
    const offset = sent.offset[value] as number;
    if (completedAt > drain.invokedAt || mayBeGone(value, offset)) continue;
    if (offset < removals.reachAt(drain.completedAt)) continue;
    findings.add("undelivered", () => ({
      key: key.name,
      text: `${nameOf(check, value)} was acknowledged at offset ${offset} and given to nobody in ${drain.group}`,
      lines: [sent.invokedAt[value] as number, completedAt, drain.completedAt],
    }));
  }
}
