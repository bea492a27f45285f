/**
 * Rebuilds consumer groups from their records. Compaction leaves the records in any order, so they are
 * collected first. A replica that missed tombstones may also hold a member that has left. Its partitions
 * then go to the member with the higher epoch, and the repairs are written to the log.
 */
import type { PartitionIndex, TopicId } from "../../model/ids.ts";
import { ConsumerGroup, type ConsumerMember, memberTombstones } from "./group.ts";
import { areEqual, assignmentOf, contains, filter, NO_PARTITIONS, put } from "./partitions.ts";
import { type CurrentAssignment, UNASSIGNED } from "./reconcile.ts";
import {
  type ConsumerKey,
  decodeValue,
  type RecordType,
  type RecordValues,
  tombstone,
} from "./records.ts";

/** The last value of each of a group's keys, by the key's name. */
type Collected = { readonly [Type in RecordType]: Map<string, RecordValues[Type]> };

export class Replay {
  readonly #groups = new Map<string, Collected>();

  apply({ groupId, name, type }: ConsumerKey, value: Uint8Array | null): void {
    const collected = this.#groups.get(groupId) ?? {
      group: new Map(),
      member: new Map(),
      targetEpoch: new Map(),
      target: new Map(),
      current: new Map(),
      pattern: new Map(),
    };
    const values: Map<string, unknown> = collected[type];
    // Deleting first keeps each map in the order of the log.
    values.delete(name);
    if (value !== null) values.set(name, decodeValue(type, value));
    if (Object.values(collected).some(({ size }) => size > 0)) this.#groups.set(groupId, collected);
    else this.#groups.delete(groupId);
  }

  /** Each group has its repairs in `unwritten`. `exists` is false if only stray records are left. */
  *finish(): IterableIterator<{ readonly group: ConsumerGroup; readonly exists: boolean }> {
    for (const [groupId, collected] of this.#groups) {
      const exists = collected.group.size > 0 || collected.member.size > 0;
      yield { group: build(groupId, collected), exists };
    }
    this.#groups.clear();
  }
}

function build(groupId: string, collected: Collected): ConsumerGroup {
  const group = new ConsumerGroup(groupId);
  const currentOf = (id: string): CurrentAssignment => collected.current.get(id) ?? UNASSIGNED;
  // A static member that is away has its last epoch in `previousEpoch`.
  const epochOf = (id: string): number =>
    Math.max(currentOf(id).epoch, currentOf(id).previousEpoch);
  const order = new Map([...collected.current.keys()].map((id, index) => [id, index]));
  const newestFirst = [...collected.member].sort(
    ([a], [b]) => epochOf(b) - epochOf(a) || (order.get(b) ?? 0) - (order.get(a) ?? 0),
  );
  const targeted = new Map<TopicId, Map<PartitionIndex, number>>();
  for (const [id, metadata] of newestFirst) {
    if (group.memberOf(metadata.instanceId) !== undefined) continue;
    const member = group.restore(id, metadata);
    restoreCurrent(group, member, currentOf(id));
    const stored = collected.target.get(id) ?? NO_PARTITIONS;
    member.target = assignmentOf(
      [...stored].map(([topicId, indexes]) => {
        const partitions = [...indexes].filter((index) => !contains(targeted, topicId, index));
        for (const index of partitions) put(targeted, topicId, index, 0);
        return { topicId, partitions };
      }),
    );
    if (!areEqual(member.target, stored)) group.write("target", id, member.target);
  }
  const { current, member, target } = collected;
  for (const id of new Set([...member.keys(), ...current.keys(), ...target.keys()])) {
    if (!group.members.has(id)) group.unwritten.push(...memberTombstones(groupId, id));
  }
  for (const [pattern, { topics }] of collected.pattern) {
    const subscribed = group.patterns.get(pattern);
    if (subscribed === undefined) group.unwritten.push(tombstone("pattern", groupId, pattern));
    else subscribed.topics = topics;
  }
  const stored = collected.group.get("");
  const storedTarget = collected.targetEpoch.get("");
  group.metadataHash = stored?.metadataHash ?? 0;
  group.targetTimestampMs = storedTarget?.timestampMs ?? 0;
  group.targetEpoch = Math.max(storedTarget?.epoch ?? 1, epochOf(newestFirst[0]?.[0] ?? ""));
  group.epoch = Math.max(stored?.epoch ?? 1, group.targetEpoch);
  if (group.unwritten.length > 0 || group.epoch !== stored?.epoch) group.setEpoch(group.epoch + 1);
  return group;
}

function restoreCurrent(
  group: ConsumerGroup,
  member: ConsumerMember,
  stored: CurrentAssignment,
): void {
  const isFree = (id: TopicId, index: PartitionIndex): boolean => !group.ownerOf(id, index);
  const assigned = filter(stored.assigned, isFree);
  const revoking = filter(stored.revoking, isFree);
  if (areEqual(assigned, stored.assigned) && areEqual(revoking, stored.revoking)) {
    group.restoreCurrent(member, stored);
    return;
  }
  const state = revoking.size > 0 ? "unrevoked" : "unreleased";
  group.setCurrent(member, { ...stored, state, assigned, revoking });
}
