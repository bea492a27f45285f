/** Explains in sentences whether a group is making progress, and if not, why. */

import type { GroupDescription, GroupMemberDescription } from "../../../client/index.ts";
import { formatDuration } from "../../../core/base/quantities.ts";
import { isPlainOnWindows } from "../../../core/base/shell-words.ts";
import { count } from "../../../core/base/text.ts";
import { type GroupFacts, type GroupPartition, STALLED_MS, shownGroup } from "./group-facts.ts";
import {
  advancedAtMs,
  isStalled,
  isUncommitted,
  type Progress,
  progressOf,
} from "./group-progress.ts";
import {
  ago,
  capital,
  type Finding,
  type FindingKind,
  list,
  more,
  NAMED_COUNT,
  named,
  nameOf,
} from "./group-wording.ts";
import { explainQueue } from "./queue-explain.ts";
import { printable } from "./wording.ts";

export type { Finding, FindingKind };

export interface Explanation {
  readonly groupId: string;
  readonly state: string;
  /** Ms since 1970; null if unknown. */
  readonly sinceMs: number | null;
  readonly progress: Progress;
  readonly findings: readonly Finding[];
}

/** The epoch of a static member that has left and keeps its partitions. */
const STATIC_LEAVE_EPOCH = -2;
const WHY_SILENT = "it is not polling, is still processing, or does not commit";
const PARTITIONS_COUNT = 10;

/** `nowMs` is in ms since 1970, from a clock that may differ slightly from the brokers' clocks. */
export function explainGroup(facts: GroupFacts, nowMs: number): Explanation {
  const { group } = facts;
  const { groupId, state, stateTimestampMs } = group;
  const findings =
    group.type === "share"
      ? [...topics(facts), ...partitions(facts), ...explainQueue(facts)]
      : [
          ...membership(group, nowMs),
          ...reconciliation(group),
          ...topics(facts),
          ...partitions(facts),
          ...transactions(facts, nowMs),
          ...pendingOffsets(facts, nowMs),
          ...progress(facts, nowMs),
        ];
  const sinceMs = stateTimestampMs < 0 ? null : stateTimestampMs;
  return { groupId, state, sinceMs, progress: progressOf(facts, nowMs), findings };
}

function membership(group: GroupDescription, nowMs: number): Finding[] {
  const { groupId, leader, members, state, stateTimestampMs } = group;
  const since = stateTimestampMs < 0 ? "" : ` since ${ago(stateTimestampMs, nowMs)}`;
  switch (state) {
    case "Empty":
    case "Dead": {
      const sentence = `Group ${shownGroup(groupId)} has no members${since}: no consumer is running.`;
      return [{ kind: "no-members", sentence }];
    }
    case "PreparingRebalance": {
      const late = members.filter(({ waitsFor }) => waitsFor !== "join");
      const joined = members.length - late.length;
      const sentence = `Group ${shownGroup(groupId)} is rebalancing${since}: ${joined} of ${count(members.length, "member")} rejoined. No records are delivered until all members rejoin.`;
      return [
        { kind: "rebalancing", sentence },
        ...late.slice(0, NAMED_COUNT).map(
          (member): Finding => ({
            kind: "not-joined",
            sentence: `${capital(named(member))} has not rejoined because it has not polled. It will be removed from the group after at most ${formatDuration(member.rebalanceTimeoutMs)}.`,
          }),
        ),
        ...more("not-joined", late.length, "member"),
      ];
    }
    case "CompletingRebalance": {
      const assigning = members.find(({ memberId }) => memberId === leader);
      const sentence = `Group ${shownGroup(groupId)} is rebalancing${since}: the members have joined and are waiting for ${assigning === undefined ? "the group leader" : named(assigning)} to assign the partitions.`;
      const late = members.filter(({ waitsFor }) => waitsFor !== "sync");
      return [
        { kind: "rebalancing", sentence },
        ...late.slice(0, NAMED_COUNT).map(
          (member): Finding => ({
            kind: "not-assigned",
            sentence: `${capital(named(member))} has not requested its assignment yet.`,
          }),
        ),
        ...more("not-assigned", late.length, "member"),
      ];
    }
    case "Assigning":
    case "Reconciling": {
      const doing =
        state === "Assigning"
          ? "the coordinator is computing a new assignment"
          : "members are moving to a new assignment";
      const sentence = `Group ${shownGroup(groupId)} is rebalancing to epoch ${group.generationId}: ${doing}. Partitions that do not move are still consumed.`;
      return [{ kind: "rebalancing", sentence }];
    }
    case "Stable": {
      const idle = members.filter(({ assignment }) => assignment.length === 0);
      if (idle.length === 0 || group.protocolType !== "consumer") return [];
      const sentence = `${count(idle.length, "member")} of ${members.length} ${idle.length === 1 ? "has" : "have"} no partition: ${list(idle.map(named))}.`;
      return [{ kind: "idle-members", sentence }];
    }
  }
}

/** What holds up the members of a consumer group (KIP-848). */
function reconciliation({ members }: GroupDescription): Finding[] {
  const holding = members.filter(({ revoking = [] }) => revoking.length > 0);
  const findings = holding.slice(0, NAMED_COUNT).map(
    (member): Finding => ({
      kind: "not-revoked",
      sentence: `${capital(named(member))} has not given up ${list((member.revoking ?? []).map(nameOf))}: it is still processing, or its rebalance callback has not returned. It will be removed from the group after at most ${formatDuration(member.rebalanceTimeoutMs)}.`,
    }),
  );
  findings.push(...more("not-revoked", holding.length, "member"));
  const away = members.filter(({ memberEpoch }) => memberEpoch === STATIC_LEAVE_EPOCH);
  if (away.length > 0) {
    const sentence = `${count(away.length, "static member")} left and did not return yet: ${list(away.map(named))}. No other member gets these partitions until the session times out.`;
    findings.push({ kind: "member-away", sentence });
  }
  const classic = members.filter(({ protocol }) => protocol === "classic");
  if (classic.length > 0) {
    const sentence = `${count(classic.length, "member")} of ${members.length} still ${classic.length === 1 ? "uses" : "use"} the classic protocol: ${list(classic.map(named))}.`;
    findings.push({ kind: "migrating", sentence });
  }
  return findings;
}

function topics(facts: GroupFacts): Finding[] {
  const { group, hasHiddenTopics, partitions: known, subscribed, unknownTopics } = facts;
  const findings = unknownTopics.map(
    (topic): Finding => ({
      kind: "unknown-topic",
      sentence: `Members have subscribed to topic ${topic}, which does not exist${hasHiddenTopics ? " or is hidden from you" : ""}.`,
    }),
  );
  if (hasHiddenTopics) {
    const sentence =
      "The group reads topics that you may not describe, so its lag is not known in full.";
    findings.push({ kind: "hidden-topics", sentence });
  }
  if (group.state !== "Stable" || group.type === "share") return findings;
  const taken = new Set(
    known
      .filter(({ member }) => member !== null)
      .map(({ partition, topic }) => `${topic}-${partition}`),
  );
  for (const { name, partitions: all } of subscribed) {
    const free = all.filter(({ partition }) => !taken.has(`${name}-${partition}`));
    if (free.length === 0) continue;
    const names = free.map(({ partition }) => `${name}-${partition}`);
    const sentence = `No member owns ${list(names)}, although members have subscribed to ${name}: ${group.type === "consumer" ? "the coordinator" : "the group leader"} did not assign ${free.length === 1 ? "it" : "them"}.`;
    findings.push({ kind: "nobody-has-it", sentence });
  }
  return findings;
}

function partitions({ group, hasHiddenTopics, partitions: all }: GroupFacts): Finding[] {
  const findings: Finding[] = [];
  for (const one of all) {
    const { currentOffset, logEndOffset, logStartOffset, metadata } = one;
    const name = nameOf(one);
    if (metadata === undefined) {
      // The members of a classic group show their partitions of hidden topics too.
      if (hasHiddenTopics) continue;
      const sentence = `Partition ${name} no longer exists.`;
      findings.push({ kind: "unknown-partition", sentence });
    } else if (metadata.leader < 0) {
      const sentence = `Partition ${name} has no leader: nothing can be read from it until one of its replicas on brokers ${metadata.replicas.join(", ")} is back.`;
      findings.push({ kind: "no-leader", sentence });
    } else if (logEndOffset === null || logStartOffset === null) {
      const sentence = `The leader of partition ${name}, broker ${metadata.leader}, is not responding.`;
      findings.push({ kind: "no-leader", sentence });
    } else if (group.type === "share") {
      // The leader moves a start offset that is outside the log.
    } else if (currentOffset !== null && currentOffset < logStartOffset) {
      const sentence = `The committed offset ${currentOffset} of ${name} is below the log start offset ${logStartOffset}: those records were deleted. The consumer will apply auto.offset.reset.`;
      findings.push({ kind: "out-of-range", sentence });
    } else if (currentOffset !== null && currentOffset > logEndOffset) {
      const sentence = `The committed offset ${currentOffset} of ${name} is above the log end offset ${logEndOffset}. The consumer will apply auto.offset.reset.`;
      findings.push({ kind: "out-of-range", sentence });
    }
  }
  if (findings.length <= PARTITIONS_COUNT) return findings;
  const left = findings.length - PARTITIONS_COUNT;
  const kind = findings[PARTITIONS_COUNT]?.kind ?? "no-leader";
  const sentence = `Problems were found in ${count(left, "more partition")}; see ottla group describe.`;
  return [...findings.slice(0, PARTITIONS_COUNT), { kind, sentence }];
}

function transactions({ partitions: all }: GroupFacts, nowMs: number): Finding[] {
  const byProducer = new Map<number, GroupPartition[]>();
  for (const one of all) {
    const id = one.blockedBy?.producerId;
    if (id !== undefined) byProducer.set(id, [...(byProducer.get(id) ?? []), one]);
  }
  const findings = [...byProducer].slice(0, NAMED_COUNT).map(([producerId, held]): Finding => {
    const {
      startedAtMs = null,
      timeoutMs = null,
      transactionalId = null,
    } = held[0]?.blockedBy ?? {};
    const places = list(
      held.map((one) => `${nameOf(one)} at offset ${one.blockedBy?.startOffset}`),
    );
    const waits = `Consumers that read committed are waiting in ${places} for the open transaction of`;
    if (transactionalId === null || startedAtMs === null || timeoutMs === null) {
      const sentence = `${waits} producer ${producerId}, which no coordinator reports: see ottla transaction list --hanging.`;
      return { kind: "open-transaction", sentence };
    }
    const id = printable(transactionalId);
    const sentence = `${waits} ${id}, which began at ${ago(startedAtMs, nowMs)} and times out after ${formatDuration(timeoutMs)}. ${abortAdvice(transactionalId, startedAtMs)}`;
    return { kind: "open-transaction", sentence };
  });
  return [...findings, ...more("open-transaction", byProducer.size, "transaction")];
}

/** A client chooses the id, and the reader's shell is unknown, so the command must suit every shell. */
function abortAdvice(id: string, startedAtMs: number): string {
  const advice = `To end it sooner, run ottla transaction abort --started-at-ms ${startedAtMs}`;
  if (/^[a-z_][\w.:-]*$/i.test(id)) return `${advice} ${id}.`;
  const canBeQuoted = isPlainOnWindows(id) && !/^-|\\/.test(id);
  return canBeQuoted ? `${advice} "${id}".` : `${advice} with that id.`;
}

/** A working pipeline has offsets pending at every commit, for less time than this. */
const PENDING_OFFSETS_MS = 2_000;

function pendingOffsets({ offsetsHolder }: GroupFacts, nowMs: number): Finding[] {
  if (offsetsHolder === undefined) return [];
  const { startTimestampMs: startMs, timeoutMs, transactionalId } = offsetsHolder;
  if (startMs === null || nowMs - startMs < PENDING_OFFSETS_MS) return [];
  const id = printable(transactionalId);
  const sentence = `Offsets of the group are pending in the open transaction of ${id}, which began at ${ago(startMs, nowMs)} and times out after ${formatDuration(timeoutMs)}. A consumer that is assigned one of their partitions waits until it ends. ${abortAdvice(transactionalId, startMs)}`;
  return [{ kind: "open-transaction", sentence }];
}

function progress(facts: GroupFacts, nowMs: number): Finding[] {
  const { group, hasHiddenTopics, partitions: known } = facts;
  // A member cannot commit while it waits for a transaction, so it is not at fault there.
  const all = known.filter(({ blockedBy }) => blockedBy === undefined || group.state !== "Stable");
  const behind = all.filter(({ lag }) => lag !== null && lag > 0);
  const records = behind.reduce((sum, { lag }) => sum + (lag ?? 0), 0);
  const isWhole = !hasHiddenTopics && all.every(({ lag }) => lag !== null);
  const lagText = `${isWhole ? "" : "at least "}${count(records, "record")} in ${count(behind.length, "partition")}`;
  const unread = all.filter(isUncommitted);
  if (group.state !== "Stable") {
    const waiting: Finding = { kind: "waiting", sentence: `The lag is ${lagText}.` };
    return [...(records === 0 ? [] : [waiting]), ...notStarted(unread)];
  }
  const stalled = (one: GroupPartition): boolean => isStalled(facts, one, nowMs);
  const findings: Finding[] = [];
  for (const [member, held] of byMember(behind.filter(stalled))) {
    const waiting = held.reduce((sum, { lag }) => sum + (lag ?? 0), 0);
    const committedMs = Math.max(...held.map(({ committedAtMs }) => committedAtMs ?? 0));
    const movedMs = Math.max(...held.map((one) => one.unchangedSinceMs ?? one.committedAtMs ?? 0));
    const since = movedMs === 0 ? "" : ` since ${ago(movedMs, nowMs)}`;
    const symptom =
      nowMs - committedMs <= STALLED_MS
        ? `has committed the same offset there${since}: it is stuck on a record, or has paused`
        : `has not committed there${committedMs === 0 ? "" : ` since ${ago(committedMs, nowMs)}`}: ${WHY_SILENT}`;
    const sentence = `${capital(named(member))} owns ${list(held.map(nameOf))}, with a lag of ${count(waiting, "record")}, and ${symptom}.`;
    findings.push({ kind: "not-committing", sentence });
  }
  for (const [member, held] of byMember(unread.filter(stalled))) {
    const sentence = `${capital(named(member))} has owned ${list(held.map(nameOf))} since ${ago(group.stateTimestampMs, nowMs)} or earlier. There are records, but no offset was ever committed: ${WHY_SILENT}.`;
    findings.push({ kind: "not-committing", sentence });
  }
  findings.push(...notStarted(unread.filter((one) => !stalled(one))));
  if (findings.length > 0 || (records === 0 && all.length < known.length)) return findings;
  // A partition that is hidden, or whose leader did not respond, may still have lag.
  if (records === 0 && !isWhole) return [];
  if (all.length === 0) {
    const sentence = `Group ${shownGroup(group.groupId)} is Stable but has no known partitions.`;
    return [{ kind: "no-partitions", sentence }];
  }
  if (records === 0) {
    const sentence = `No lag: group ${shownGroup(group.groupId)} has processed every record in its ${count(all.length, "partition")}.`;
    return [{ kind: "done", sentence }];
  }
  const lastMs = advancedAtMs(facts, nowMs);
  const sentence =
    lastMs !== undefined && progressOf(facts, nowMs) === "advancing"
      ? `The group is making progress: the lag is ${lagText}, and an offset there last rose at ${ago(lastMs, nowMs)}.`
      : `The lag is ${lagText}. It is not known yet whether the group keeps up.`;
  return [{ kind: "waiting", sentence }];
}

function notStarted(unread: readonly GroupPartition[]): Finding[] {
  if (unread.length === 0) return [];
  const sentence = `There are records but no committed offset yet for ${list(unread.map(nameOf))}, so the lag there is unknown: consumers start at the position set by auto.offset.reset.`;
  return [{ kind: "not-committing", sentence }];
}

function byMember(
  partitionsHeld: readonly GroupPartition[],
): ReadonlyMap<GroupMemberDescription, readonly GroupPartition[]> {
  const out = new Map<GroupMemberDescription, GroupPartition[]>();
  for (const one of partitionsHeld) {
    if (one.member === null) continue;
    out.set(one.member, [...(out.get(one.member) ?? []), one]);
  }
  return out;
}
