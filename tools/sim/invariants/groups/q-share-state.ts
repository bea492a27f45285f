/** Q5 and Q6, on the coordinators' logs: the stored state of a share partition only moves forward. */
import {
  decodeShareRecord,
  type ShareStateValue,
} from "../../../../src/core/group/share/records.ts";
import { type Offset, partitionKey } from "../../../../src/core/model/ids.ts";
import { OFFSETS_TOPIC } from "../../../../src/core/model/internal-topics.ts";
import type { SharePartitionState } from "../../../../src/core/model/share-state.ts";
import { recordsOfBatch } from "../../observers/logs/offsets-log.ts";
import { wholeLogs } from "../../observers/logs/whole-logs.ts";
import type { Invariant, RunContext } from "../../observers/run-context.ts";

/** Stages that follow all deliveries. They are above any delivery count. */
const [ARCHIVING, FINISHED] = [1_000, 1_001];

export interface StoredShareState extends ShareStateValue {
  /** `<topicId>-<partition>` */
  readonly key: string;
}

/** In the order of the log. */
export function* storedStates(context: RunContext, groupId: string): Iterable<StoredShareState> {
  for (const { batches } of wholeLogs(context, OFFSETS_TOPIC)) {
    for (const { key, value } of batches.flatMap(({ bytes }) => recordsOfBatch(bytes))) {
      const record = key === null ? undefined : decodeShareRecord(key, value);
      if (record?.type !== "state" || record.groupId !== groupId || record.value === null) continue;
      yield { key: partitionKey(record.topicId, record.partition), ...record.value };
    }
  }
}

export function shareState(context: RunContext, groupId: string, limit: number): Invariant {
  return {
    atEnd() {
      const last = new Map<string, StoredShareState>();
      for (const after of storedStates(context, groupId)) {
        const before = last.get(after.key) ?? after;
        last.set(after.key, after);
        if ((after.leaderEpoch - before.leaderEpoch || after.sequence - before.sequence) < 0) {
          const detail = `${JSON.stringify(after)} follows ${JSON.stringify(before)}`;
          context.fail("Q5 no write of an older leader is stored", detail);
        }
        const isOverLimit = after.state.ranges.some(({ deliveryCount }) => deliveryCount > limit);
        const isSame = before.stateEpoch === after.stateEpoch;
        if (isOverLimit || (isSame && fallsBack(before.state, after.state))) {
          const detail = `${JSON.stringify(after)} follows ${JSON.stringify(before)}`;
          context.fail("Q6 stored delivery counts never fall or pass the limit", detail);
        }
      }
    },
  };
}

function fallsBack(before: SharePartitionState, after: SharePartitionState): boolean {
  if (after.startOffset < before.startOffset) return true;
  for (const { firstOffset, lastOffset } of before.ranges) {
    for (let offset = firstOffset; offset <= lastOffset; offset++) {
      if (stageOf(after, offset) < stageOf(before, offset)) return true;
    }
  }
  return false;
}

function stageOf({ ranges, startOffset }: SharePartitionState, offset: Offset): number {
  if (offset < startOffset) return FINISHED;
  const range = ranges.find((one) => one.firstOffset <= offset && offset <= one.lastOffset);
  if (range === undefined || range.state === "available") return range?.deliveryCount ?? 0;
  return range.state === "archiving" ? ARCHIVING : FINISHED;
}
