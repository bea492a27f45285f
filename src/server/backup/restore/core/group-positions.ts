/**
 * Folds one partition of `__consumer_offsets` into the records that a restore keeps: committed offsets
 * and the progress of share groups, without members and without open transactions.
 */

import type { ProposedRecord } from "../../../../core/coordinator/proposal-queue.ts";
import {
  decodeGroupValue,
  decodeKey,
  decodeOffsetValue,
  encodeGroupValue,
  encodeOffsetValue,
} from "../../../../core/group/offsets-topic/records.ts";
import {
  decodeShareRecord,
  type ShareRecord,
  stateRecord,
} from "../../../../core/group/share/records.ts";
import { NONE, type ProducerId, type TopicId } from "../../../../core/model/ids.ts";
import type { Marker } from "../../../../core/record/markers.ts";
import type { PlannedTopic } from "./plan.ts";

export interface RestoredTopic extends Pick<PlannedTopic, "name" | "sourceId" | "backups"> {
  readonly topicId: TopicId;
}

interface Entry extends ProposedRecord {
  readonly position: number;
}

export class GroupPositions {
  readonly #byName: ReadonlyMap<string, RestoredTopic>;
  readonly #bySourceId: ReadonlyMap<TopicId, RestoredTopic>;
  /** Tombstones stay, because they also win over an earlier record whose marker comes later. */
  readonly #latest = new Map<string, Entry>();
  readonly #open = new Map<ProducerId, Entry[]>();
  #position = 0;

  constructor(topics: readonly RestoredTopic[]) {
    this.#byName = new Map(topics.map((topic) => [topic.name, topic]));
    this.#bySourceId = new Map(topics.map((topic) => [topic.sourceId, topic]));
  }

  /** `producerId` is given for a record of a transaction. The bytes are copied. */
  add(key: Uint8Array, value: Uint8Array | null, producerId?: ProducerId): void {
    const position = this.#position++;
    const entry = { key: Uint8Array.from(key), value: value && Uint8Array.from(value), position };
    if (producerId === undefined) this.#apply(entry);
    else if (this.#open.get(producerId)?.push(entry) === undefined) {
      this.#open.set(producerId, [entry]);
    }
  }

  addMarker({ producerId, committed }: Marker): void {
    if (committed) for (const entry of this.#open.get(producerId) ?? []) this.#apply(entry);
    this.#open.delete(producerId);
  }

  /** As in the coordinator, the later record wins, whichever marker comes last. */
  #apply(entry: Entry): void {
    const id = entry.key.join();
    if (entry.position > (this.#latest.get(id)?.position ?? NONE)) this.#latest.set(id, entry);
  }

  /** The offsets' retention starts anew at `nowMs`, so that those of an old point do not expire. */
  records(nowMs: number): ProposedRecord[] {
    const kept = [...this.#latest.values()].sort((left, right) => left.position - right.position);
    return kept.flatMap(({ key, value }) => (value && this.#restored(key, value, nowMs)) ?? []);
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
    const topic = this.#byName.get(decoded.topic);
    const end = topic?.backups[decoded.partition]?.endOffset;
    const stored = decodeOffsetValue(value);
    if (topic === undefined || end === undefined) return undefined;
    if ((stored.topicId ?? topic.sourceId) !== topic.sourceId) return undefined;
    const beyond = stored.offset > end && {
      offset: end,
      exactOffset: undefined,
      leaderEpoch: NONE,
    };
    const offset = { ...stored, ...beyond, topicId: topic.topicId, commitTimestampMs: nowMs };
    return { key, value: encodeOffsetValue(offset) };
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
