/**
 * Folds one partition of `__consumer_offsets` into the records that a restore keeps: committed offsets
 * and the progress of share groups, without members and without open transactions.
 */

import type { ProposedRecord } from "../../../../core/coordinator/proposal-queue.ts";
import { CommittedRecords } from "../../../../core/group/offsets-topic/committed-records.ts";
import {
  decodeGroupValue,
  decodeKey,
  decodeOffsetValue,
  encodeGroupValue,
  encodeOffsetKey,
  encodeOffsetValue,
} from "../../../../core/group/offsets-topic/records.ts";
import {
  decodeShareRecord,
  type ShareRecord,
  stateRecord,
} from "../../../../core/group/share/records.ts";
import { currentName } from "../../../../core/metadata/migration.ts";
import { NONE, type TopicId } from "../../../../core/model/ids.ts";
import type { PlannedTopic } from "./plan.ts";

export interface RestoredTopic extends Pick<PlannedTopic, "name" | "sourceId" | "backups"> {
  readonly topicId: TopicId;
}

export class GroupPositions extends CommittedRecords {
  readonly #byName: ReadonlyMap<string, RestoredTopic>;
  readonly #bySourceId: ReadonlyMap<TopicId, RestoredTopic>;

  constructor(topics: readonly RestoredTopic[]) {
    super();
    this.#byName = new Map(topics.map((topic) => [topic.name, topic]));
    this.#bySourceId = new Map(topics.map((topic) => [topic.sourceId, topic]));
  }

  /** The offsets' retention starts anew at `nowMs`, so that those of an old point do not expire. */
  records(nowMs: number): ProposedRecord[] {
    return this.values().flatMap(({ key, value }) => this.#restored(key, value, nowMs) ?? []);
  }

  #restored(key: Uint8Array, value: Uint8Array, nowMs: number): ProposedRecord | undefined {
    const share = decodeShareRecord(key, value);
    if (share?.type === "state") return this.#shareState(share);
    if (share !== undefined) return share.type === "member" ? undefined : { key, value };
    const decoded = decodeKey(key);
    if (decoded?.type === "group") {
      const empty = { protocol: null, leader: null, completing: false, members: [] };
      const group = { ...decodeGroupValue(value), ...empty, stateTimestampMs: nowMs };
      return { key, value: encodeGroupValue(group) };
    }
    if (decoded?.type !== "offset") return undefined;
    const stored = decodeOffsetValue(value);
    // The key has an old name if the migration has renamed the topic.
    const topic =
      stored.topicId === undefined
        ? this.#byName.get(currentName(decoded.topic, this.#byName))
        : this.#bySourceId.get(stored.topicId);
    const end = topic?.backups[decoded.partition]?.endOffset;
    if (topic === undefined || end === undefined) return undefined;
    const beyond = stored.offset > end && {
      offset: end,
      exactOffset: undefined,
      leaderEpoch: NONE,
    };
    const offset = { ...stored, ...beyond, topicId: topic.topicId, commitTimestampMs: nowMs };
    return {
      key: encodeOffsetKey(decoded.groupId, topic.name, decoded.partition),
      value: encodeOffsetValue(offset),
    };
  }

  #shareState(record: ShareRecord & { readonly type: "state" }): ProposedRecord | undefined {
    const { groupId, partition, value } = record;
    const topic = this.#bySourceId.get(record.topicId);
    const end = topic?.backups[partition]?.endOffset;
    if (topic === undefined || end === undefined || value === null) return undefined;
    const state = {
      startOffset: Math.min(value.state.startOffset, end),
      ranges: value.state.ranges
        .filter(({ firstOffset }) => firstOffset < end)
        // The source's workers do not follow their jobs.
        .map(({ lock: _lock, ...range }) => ({
          ...range,
          lastOffset: Math.min(range.lastOffset, end - 1),
        })),
    };
    const id = { groupId, topicId: topic.topicId, partition };
    return stateRecord(id, { ...value, leaderEpoch: NONE, sequence: NONE, state });
  }
}
