/** Offsets from before an unclean election or a recovery, which may be beyond the offsets that are used again. */
import {
  type LeaderEpoch,
  NONE,
  type Offset,
  type PartitionIndex,
  type TopicId,
} from "../../model/ids.ts";
import type { OffsetValue } from "../offsets-topic/records.ts";
import { isStable, type OffsetChange, type OffsetTable } from "./offset-table.ts";

/** A partition's `lossEpoch`, and its first offset if the leader has told it. */
export type LossOf = (
  topicId: TopicId,
  partition: PartitionIndex,
) => { readonly epoch: LeaderEpoch; readonly offset?: Offset | undefined } | undefined;

export type OnUnknownLoss = (
  topicId: TopicId,
  partition: PartitionIndex,
  epoch: LeaderEpoch,
) => void;

/** A commit with a leader epoch needs no help: its client finds the truncation. */
export function isBeforeLoss(
  { leaderEpoch, lossEpoch = NONE }: Pick<OffsetValue, "leaderEpoch" | "lossEpoch">,
  epoch: LeaderEpoch,
): boolean {
  return leaderEpoch === NONE && lossEpoch < epoch;
}

/** The changes that move a group's offsets back. `onUnknown` gets each partition whose loss has no offset yet. */
export function movesBack(
  offsets: OffsetTable,
  lossOf: LossOf,
  onUnknown: OnUnknownLoss,
): OffsetChange[] {
  const changes: OffsetChange[] = [];
  for (const [topic, partition, entry] of offsets.entries()) {
    const { value } = entry;
    if (value?.topicId === undefined || !isStable(entry)) continue;
    const loss = lossOf(value.topicId, partition);
    if (loss === undefined || !isBeforeLoss(value, loss.epoch)) continue;
    const { epoch: lossEpoch, offset } = loss;
    if (offset === undefined) onUnknown(value.topicId, partition, lossEpoch);
    else if (offset < value.offset)
      changes.push({
        topic,
        partition,
        value: { ...value, offset, exactOffset: undefined, lossEpoch, isMovedBack: true },
      });
  }
  return changes;
}
