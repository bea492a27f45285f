/** Puts the facts about an application's inputs together as tasks. */
import type { GroupMemberDescription, GroupOffset } from "../../../client/admin/group-admin.ts";
import { keyOf } from "../../../client/admin/log-offsets.ts";
import type { TopicDescription } from "../../../client/admin/types.ts";
import type { TopicPartition } from "../../../client/consumer/types.ts";
import { compareText } from "../../../core/base/text.ts";
import { decodeNote } from "../../core/time/stamps.ts";
import { decodeStoreNotes, timeNoteOf } from "../core/commit-notes.ts";
import { taskId } from "../core/task-assignor.ts";
import { type WaitRow, waitKey } from "../core/wait-rows.ts";
import type { MemberReport } from "./member-reports.ts";
import type { TaskDescription } from "./operations-types.ts";

const BEHIND_MS = 30_000;

export interface TaskPlace {
  /** Sorted. */
  readonly sources: readonly string[];
  readonly partition: number;
  readonly owner: GroupMemberDescription | undefined;
}

export interface GroupFacts {
  readonly members: readonly GroupMemberDescription[];
  readonly reports: ReadonlyMap<string, MemberReport | undefined>;
  readonly offsets: readonly GroupOffset[];
  readonly topics: ReadonlyMap<string, TopicDescription>;
}

export interface TaskFacts {
  /** These three are by `keyOf`. */
  readonly offsets: ReadonlyMap<string, GroupOffset>;
  readonly lags: ReadonlyMap<string, number>;
  /** The inputs whose next record is behind a transaction that has been open for long. */
  readonly blocked: ReadonlySet<string>;
  /** Null if unknown. */
  readonly waits: ReadonlyMap<string, WaitRow | undefined> | null;
  readonly isRebalancing: boolean;
  readonly nowMs: number;
}

/** Without instances, inputs belong together if their commits name the same store. */
export function taskPlaces({ members, offsets, reports, topics }: GroupFacts): TaskPlace[] {
  const byStore = Map.groupBy(
    offsets,
    ({ metadata, topic }) => decodeStoreNotes(metadata)[0]?.store ?? ` ${topic}`,
  );
  const committed = [...byStore.values()].map((all) =>
    [...new Set(all.map(({ topic }) => topic))].sort(compareText),
  );
  const outlinesOf = ({ memberId }: GroupMemberDescription) =>
    reports.get(memberId)?.outlines.map(({ sources }) => sources) ?? [];
  const running = members.flatMap(outlinesOf);
  const known = running.length > 0 ? running : committed;
  const places = new Map<string, TaskPlace>();
  const placed = new Set<string>();
  const add = (
    { partition, topic }: TopicPartition,
    outlines: typeof known,
    owner?: GroupMemberDescription,
  ): void => {
    if (placed.has(keyOf({ topic, partition }))) return;
    const sources = outlines.find((each) => each.includes(topic)) ?? [topic];
    for (const each of sources) placed.add(keyOf({ topic: each, partition }));
    places.set(taskId(sources, partition), { sources, partition, owner });
  };
  // During a deployment, the owner's version decides which inputs a task has.
  for (const member of members)
    for (const each of member.assignment) add(each, outlinesOf(member), member);
  for (const topic of new Set(known.flat()))
    for (const { partition } of topics.get(topic)?.partitions ?? [])
      add({ topic, partition }, known);
  return [...places.values()].sort(
    (left, right) =>
      compareText(left.sources[0] ?? "", right.sources[0] ?? "") ||
      left.partition - right.partition,
  );
}

export function describeTask(
  { owner, partition, sources }: TaskPlace,
  facts: TaskFacts,
): TaskDescription {
  const commits = sources.map((topic) => facts.offsets.get(keyOf({ topic, partition })));
  const inputs = sources.map((topic, at) => {
    const { clockMs } = decodeNote(timeNoteOf(commits[at]?.metadata ?? ""));
    const lag = facts.lags.get(keyOf({ topic, partition })) ?? null;
    return { topic, lag, eventTimeMs: clockMs < 0 ? null : clockMs };
  });
  const row = facts.waits?.get(waitKey(sources, partition));
  const wait = row?.memberId === owner?.memberId ? row : undefined;
  const committedMs = Math.max(...commits.map((each) => each?.commitTimestampMs ?? -1));
  const stateOf = (): TaskDescription["state"] => {
    if (owner === undefined) return facts.isRebalancing ? "unknown" : "stopped";
    if (wait !== undefined) return wait.waitingFor === null ? "restoring" : "waiting";
    if (facts.waits === null || inputs.some(({ lag }) => lag === null)) return "unknown";
    // Such a task still commits whenever event time passes.
    if (sources.some((topic) => facts.blocked.has(keyOf({ topic, partition })))) return "behind";
    const hasLag = inputs.some(({ lag }) => lag !== 0);
    return hasLag && facts.nowMs - committedMs > BEHIND_MS ? "behind" : "running";
  };
  return {
    id: taskId(sources, partition),
    partition,
    instanceId: owner === undefined ? null : instanceIdOf(owner),
    state: stateOf(),
    inputs,
    waitingFor: wait?.waitingFor ? { ...wait.waitingFor, sinceMs: wait.sinceMs } : null,
  };
}

export function instanceIdOf({ groupInstanceId, memberId }: GroupMemberDescription): string {
  return groupInstanceId ?? memberId;
}
