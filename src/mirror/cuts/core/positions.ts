/** The groups' positions in a cut, as the text that each mirror stores. */
import type { MirroredGroup } from "../../../core/group/mirrored.ts";
import { decodeKey, decodeOffsetValue } from "../../../core/group/offsets-topic/records.ts";
import { decodeShareRecord } from "../../../core/group/share/records.ts";
import type { SourceCut, TopicCut } from "../../../core/metadata/mirror-cuts.ts";
import {
  type LeaderEpoch,
  NONE,
  type Offset,
  type PartitionIndex,
  type TopicId,
} from "../../../core/model/ids.ts";
import type { StoredRange } from "../../../core/model/share-state.ts";
import { onMirror } from "../../groups/core/positions.ts";

/** A stored format. Only a queue's position has ranges. */
type Position = readonly [
  PartitionIndex,
  Offset,
  LeaderEpoch,
  metadata: string,
  ranges?: readonly StoredRange[],
];
type Group = readonly [groupId: string, readonly Position[]];

/** From the committed records of `__consumer_offsets`. The result is by the topics' ids in the source. */
export function encodePositions(
  records: Iterable<{ readonly key: Uint8Array; readonly value: Uint8Array }>,
  topics: readonly SourceCut[],
  matches: (groupId: string) => boolean,
): Map<TopicId, string> {
  const ids = new Map(topics.map(({ name, topicId }) => [name, topicId]));
  const found = new Map(topics.map(({ topicId }) => [topicId, new Map<string, Position[]>()]));
  const add = (topicId: TopicId | undefined, groupId: string, position: Position): void => {
    const groups = found.get(topicId ?? "");
    if (matches(groupId) && groups?.get(groupId)?.push(position) === undefined)
      groups?.set(groupId, [position]);
  };
  for (const { key, value } of records) {
    const share = decodeShareRecord(key, value);
    const decoded = share === undefined ? decodeKey(key) : undefined;
    if (share?.type === "state" && share.value !== null) {
      const { ranges, startOffset } = share.value.state;
      // The source's workers do not follow their jobs.
      const unlocked = ranges.map(({ lock: _lock, ...range }) => range);
      add(share.topicId, share.groupId, [share.partition, startOffset, NONE, "", unlocked]);
    } else if (decoded?.type === "offset") {
      const { leaderEpoch, metadata, offset, topicId } = decodeOffsetValue(value);
      if (offset >= 0)
        add(topicId ?? ids.get(decoded.topic), decoded.groupId, [
          decoded.partition,
          offset,
          leaderEpoch,
          metadata,
        ]);
    }
  }
  return new Map(
    [...found].map(([topicId, groups]) => [topicId, JSON.stringify([...groups] satisfies Group[])]),
  );
}

export function decodePositions(cuts: readonly TopicCut[], readAtMs: number): MirroredGroup[] {
  const all = cuts.flatMap((cut) =>
    (JSON.parse(cut.positions || "[]") as Group[]).flatMap(([groupId, positions]) =>
      positions.flatMap(([partition, offset, leaderEpoch, metadata, ranges]) => {
        const position = onMirror(
          { topic: "", partition, offset, leaderEpoch, metadata, ranges: ranges ?? [] },
          cut,
        );
        // A capped position would not replace a stored one past the cut.
        return position
          ? { groupId, isShare: ranges !== undefined, position: { ...position, isCapped: false } }
          : [];
      }),
    ),
  );
  return [...Map.groupBy(all, ({ groupId }) => groupId)].map(([groupId, some]) => ({
    groupId,
    readAtMs,
    isShare: some.some(({ isShare }) => isShare),
    positions: some.map(({ position }) => position),
    settings: null,
  }));
}
