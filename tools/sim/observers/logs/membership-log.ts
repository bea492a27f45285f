/** The records about the members of classic and consumer groups in a coordinator's log. */
import type { Held } from "../../../../src/core/group/consumer/partitions.ts";
import type { CurrentAssignment } from "../../../../src/core/group/consumer/reconcile.ts";
import {
  decodeConsumerKey,
  decodeValue,
  type RecordType,
  type RecordValues,
} from "../../../../src/core/group/consumer/records.ts";
import {
  decodeGroupValue,
  decodeKey,
  type GroupValue,
} from "../../../../src/core/group/offsets-topic/records.ts";
import { partitionKey } from "../../../../src/core/model/ids.ts";
import type { ObservedBatch } from "./observed-batch.ts";
import type { ObservedLog } from "./observed-logs.ts";
import { recordsOfBatch } from "./offsets-log.ts";

type Values = RecordValues & { readonly classic: GroupValue };

export type MembershipRecord = {
  readonly [Type in RecordType | "classic"]: {
    readonly type: Type;
    readonly groupId: string;
    /** The member id, in a member's record. */
    readonly name: string;
    /** Null for a tombstone. */
    readonly value: Values[Type] | null;
    readonly batch: ObservedBatch;
  };
}[RecordType | "classic"];

const decoded = new WeakMap<ObservedBatch, readonly MembershipRecord[]>();

export function membershipRecords(batch: ObservedBatch): readonly MembershipRecord[] {
  const known = decoded.get(batch);
  if (known !== undefined) return known;
  const records: MembershipRecord[] = [];
  for (const { key, value } of recordsOfBatch(batch.bytes)) {
    if (key === null) continue;
    const consumer = decodeConsumerKey(key);
    if (consumer !== undefined) {
      const read = value && decodeValue(consumer.type, value);
      records.push({ ...consumer, value: read, batch } as MembershipRecord);
      continue;
    }
    const classic = decodeKey(key);
    if (classic?.type !== "group") continue;
    const { groupId } = classic;
    const read = value && decodeGroupValue(value);
    records.push({ type: "classic", groupId, name: "", value: read, batch });
  }
  decoded.set(batch, records);
  return records;
}

export function* newestFirst(
  { batches }: ObservedLog,
  groupId: string,
): Generator<MembershipRecord, void> {
  for (let at = batches.length - 1; at >= 0; at--) {
    const records = membershipRecords(batches[at] as ObservedBatch);
    for (let index = records.length - 1; index >= 0; index--) {
      const record = records[index] as MembershipRecord;
      if (record.groupId === groupId) yield record;
    }
  }
}

/** As `<topicId>-<partition>`. */
export function keysOf(held: Held): readonly string[] {
  return [...held].flatMap(([id, partitions]) =>
    [...partitions.keys()].map((partition) => partitionKey(id, partition)),
  );
}

/** A member owns a partition until it has revoked it. */
export function ownedBy({ assigned, revoking }: CurrentAssignment): readonly string[] {
  return [...keysOf(assigned), ...keysOf(revoking)];
}

/** A group as its records describe it. */
export class LoggedGroup {
  classic: GroupValue | undefined;
  /** Undefined unless it is a consumer group. */
  epoch: number | undefined;
  targetEpoch = 0;
  readonly members = new Set<string>();
  readonly assignments = new Map<string, CurrentAssignment>();

  apply({ type, name, value }: MembershipRecord): void {
    if (type === "classic") this.classic = value ?? undefined;
    else if (type === "group") this.epoch = value?.epoch;
    else if (type === "targetEpoch") this.targetEpoch = value?.epoch ?? 0;
    else if (type === "member") {
      if (value === null) this.members.delete(name);
      else this.members.add(name);
    } else if (type === "current") {
      if (value === null) this.assignments.delete(name);
      else this.assignments.set(name, value);
    }
  }
}

/** Applies a batch to `groups`, and returns the ids of those that it changed. */
export function applyBatch(
  groups: Map<string, LoggedGroup>,
  batch: ObservedBatch,
): ReadonlySet<string> {
  const changed = new Set<string>();
  for (const record of membershipRecords(batch)) {
    const group = groups.get(record.groupId) ?? new LoggedGroup();
    groups.set(record.groupId, group);
    group.apply(record);
    changed.add(record.groupId);
  }
  return changed;
}
