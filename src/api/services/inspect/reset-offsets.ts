/** Plans an offset reset for a group, and commits it on request. */

import { keyOf, logOffsets, metadataIn } from "../../../client/admin/log-offsets.ts";
import type {
  Admin,
  GroupDescription,
  TopicDescription,
  TopicPartition,
} from "../../../client/index.ts";
import { OttlaError } from "../../../core/model/errors.ts";
import { findGroup, type GroupPosition, groupPositions, shownGroup } from "./group-facts.ts";
import {
  type PlannedOffset,
  planOffset,
  type ResetPartition,
  type ResetTarget,
  type TopicScope,
} from "./reset-plan.ts";

export interface WantedOffset extends TopicPartition {
  readonly offset?: number;
  /** Where the user named the partition, for errors. */
  readonly place?: string;
}

export interface Reset {
  readonly groupId: string;
  /** All topics of the cluster. */
  readonly topics: ReadonlyMap<string, TopicDescription>;
  /** Default: every partition with a committed offset. */
  readonly scopes?: readonly TopicScope[] | undefined;
  /** Replaces `scopes` and `target`. */
  readonly offsets?: readonly WantedOffset[] | undefined;
  readonly target: ResetTarget | undefined;
  readonly execute: boolean;
}

export interface ResetOffset extends PlannedOffset {
  readonly newLag: number;
}

/** Rejects with NON_EMPTY_GROUP, or with INVALID_REQUEST whose field is `to` or `topics`. */
export async function resetOffsets(admin: Admin, reset: Reset): Promise<readonly ResetOffset[]> {
  const { groupId, offsets, scopes, target, topics } = reset;
  const group = await findGroup(admin, groupId);
  checkEmpty(group);
  const type = group?.type ?? "classic";
  const committed = await groupPositions(admin, { groupId, type });
  const wanted =
    offsets ?? (scopes === undefined ? allOf(groupId, committed) : inScope(scopes, topics));
  const plan = await planOf(admin, { wanted, committed, topics, target });
  if (reset.execute && type === "share") {
    await admin.alterShareGroupOffsets(
      groupId,
      plan.map(({ newOffset: startOffset, partition, topic }) => ({
        topic,
        partition,
        startOffset,
      })),
    );
  } else if (reset.execute) {
    await admin.alterGroupOffsets(
      groupId,
      plan.map(({ newOffset: offset, partition, topic }) => ({ topic, partition, offset })),
    );
  }
  return plan;
}

/** Fails before planning, although the broker checks this too. A missing group counts as empty. */
function checkEmpty(group: GroupDescription | undefined): void {
  if (group === undefined || group.state === "Empty") return;
  throw new OttlaError(
    "NON_EMPTY_GROUP",
    `group ${shownGroup(group.groupId)} is ${group.state} and has members (${group.members.length}); its offsets can be reset only while it has none`,
    { field: "group" },
  );
}

function allOf(groupId: string, committed: readonly GroupPosition[]): readonly TopicPartition[] {
  if (committed.length > 0) return committed;
  const message = `group ${shownGroup(groupId)} has no committed offsets`;
  throw new OttlaError("INVALID_REQUEST", message, { field: "topics" });
}

function inScope(
  scopes: readonly TopicScope[],
  topics: ReadonlyMap<string, TopicDescription>,
): readonly TopicPartition[] {
  const wanted = new Map<string, TopicPartition>();
  const whole = new Set<string>();
  for (const { partitions, topic } of scopes) {
    if (partitions === undefined && whole.has(topic)) continue;
    if (partitions === undefined) whole.add(topic);
    const all = topics.get(topic)?.partitions ?? [];
    for (const partition of partitions ?? (all.length > 0 ? all.keys() : [0])) {
      // Planning refuses it, so the rest does not matter.
      if (partition >= all.length) return [{ topic, partition }];
      wanted.set(keyOf({ topic, partition }), { topic, partition });
    }
  }
  return [...wanted.values()];
}

interface Planning {
  readonly wanted: readonly WantedOffset[];
  readonly committed: readonly GroupPosition[];
  readonly topics: ReadonlyMap<string, TopicDescription>;
  readonly target: ResetTarget | undefined;
}

async function planOf(admin: Admin, planning: Planning): Promise<readonly ResetOffset[]> {
  const { committed, target, topics, wanted } = planning;
  const metadataOf = metadataIn(topics);
  for (const one of wanted) {
    const count = topics.get(one.topic)?.partitions.length;
    if (metadataOf(one) !== undefined) continue;
    const where = one.place === undefined ? "" : `${one.place}: `;
    const message =
      count === undefined
        ? `topic ${one.topic} does not exist`
        : `topic ${one.topic} has no partition ${one.partition}; its partitions are 0 to ${count - 1}`;
    throw new OttlaError("UNKNOWN_TOPIC_OR_PARTITION", where + message, { field: "topic" });
  }
  const logs = await logOffsets(admin, wanted, metadataOf);
  const times = await atTimestamp(admin, wanted, target);
  const currents = new Map(committed.map((each) => [keyOf(each), each.offset]));
  return wanted.map((one) => {
    const log = logs.get(keyOf(one));
    if (log === undefined) {
      const message = `the leader of ${one.topic}-${one.partition} is not responding`;
      throw new OttlaError("LEADER_NOT_AVAILABLE", message);
    }
    const current = currents.get(keyOf(one)) ?? -1;
    const partition: ResetPartition = {
      topic: one.topic,
      partition: one.partition,
      committed: current < 0 ? null : current,
      logStart: log.start,
      logEnd: log.end,
      atTimestamp: times.get(keyOf(one)) ?? null,
    };
    const planned = planOffset(partition, target ?? { type: "offset", offset: one.offset ?? 0 });
    return { ...planned, newLag: Math.max(0, log.end - planned.newOffset) };
  });
}

async function atTimestamp(
  admin: Admin,
  partitions: readonly TopicPartition[],
  target: ResetTarget | undefined,
): Promise<ReadonlyMap<string, number>> {
  if (target?.type !== "timestamp") return new Map();
  const { timestampMs } = target;
  const found = await admin.listOffsets(
    partitions.map(({ partition, topic }) => ({ topic, partition, offset: { timestampMs } })),
  );
  return new Map(found.flatMap((each) => (each.offset < 0 ? [] : [[keyOf(each), each.offset]])));
}
