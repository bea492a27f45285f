/** The groups of one shard by id, and how they are rebuilt from the log. */
import type { ProposingProducer } from "../coordinator/proposal-queue.ts";
import type { TopicId } from "../model/ids.ts";
import { Group } from "./classic/group.ts";
import {
  decodeBeginningValue,
  decodeGroupValue,
  decodeKey,
  decodeOffsetValue,
} from "./offsets-topic/records.ts";
import { TransactionalProducers } from "./transactional-producers.ts";

export class GroupTable {
  readonly producers = new TransactionalProducers();
  readonly #groups = new Map<string, Group>();
  /** Topic ids by name while the log is replayed, so that a topic's offsets share one string. */
  readonly #topicIds = new Map<string, TopicId>();

  get size(): number {
    return this.#groups.size;
  }

  get(groupId: string): Group | undefined {
    return this.#groups.get(groupId);
  }

  values(): IterableIterator<Group> {
    return this.#groups.values();
  }

  ids(): readonly string[] {
    return [...this.#groups.keys()];
  }

  create(groupId: string): Group {
    const group = new Group(groupId);
    this.#groups.set(groupId, group);
    return group;
  }

  /** Does nothing if another group has taken the id. */
  remove(group: Group): void {
    if (this.#groups.get(group.id) === group) this.#groups.delete(group.id);
  }

  removeIfUnused(group: Group): void {
    if (group.isUnused) this.remove(group);
  }

  /** Applies one committed record. Throws if its key or value cannot be decoded. */
  replay(key: Uint8Array, value: Uint8Array | null, producer?: ProposingProducer): void {
    const decoded = decodeKey(key);
    if (decoded === undefined) return;
    const { groupId } = decoded;
    if (decoded.type === "offset") {
      const { topic, partition } = decoded;
      if (value === null) {
        const group = this.#groups.get(groupId);
        group?.offsets.replay({ topic, partition, value: undefined });
        if (group !== undefined) this.removeIfUnused(group);
      } else {
        const group = this.#groups.get(groupId) ?? this.create(groupId);
        const offset = decodeOffsetValue(value, this.#topicIds.get(topic));
        if (offset.topicId !== undefined) this.#topicIds.set(topic, offset.topicId);
        const table = group.offsets;
        table.replay({ topic, partition, value: offset }, producer?.producerId);
        if (producer !== undefined) this.producers.add(producer, { table, topic, partition });
      }
    } else if (decoded.type === "departure") {
      this.#groups.get(groupId)?.replayDeparture(decoded.memberId);
    } else if (decoded.type === "beginning") {
      const beginning = value === null ? undefined : decodeBeginningValue(value);
      const group = this.#groups.get(groupId) ?? this.create(groupId);
      group.beginning = beginning;
      group.isBeginningRecorded = beginning !== undefined;
      this.removeIfUnused(group);
    } else if (value === null) {
      const group = this.#groups.get(groupId);
      group?.replayRemoval();
      if (group !== undefined) this.removeIfUnused(group);
    } else {
      const replayed = decodeGroupValue(value);
      const group = this.#groups.get(groupId) ?? this.create(groupId);
      group.replay(replayed);
    }
  }

  endReplay(): void {
    this.#topicIds.clear();
  }
}
