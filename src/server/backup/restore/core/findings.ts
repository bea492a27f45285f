/** The offsets that a restore reports, as its JSON output has them. */

import { compareText } from "../../../../core/base/text.ts";
import type { RestoreGap } from "../../../../core/metadata/restores.ts";
import type { PartitionIndex } from "../../../../core/model/ids.ts";
import type { Gap } from "./log-mender.ts";

export interface Finding extends Omit<RestoreGap, "aborted"> {
  readonly topic: string;
  readonly reason: string;
}

export function findingOf(
  topic: string,
  partition: PartitionIndex,
  { from, reason, to }: Gap,
): Finding {
  return { topic, partition, firstOffset: from, lastOffset: to - 1, reason };
}

/** Sorts the findings, and joins those that touch. */
export function joined(findings: readonly Finding[]): Finding[] {
  const byPartition = (left: Finding, right: Finding): number =>
    compareText(left.topic, right.topic) || left.partition - right.partition;
  const result: Finding[] = [];
  for (const next of findings.toSorted(
    (left, right) => byPartition(left, right) || left.firstOffset - right.firstOffset,
  )) {
    const last = result.at(-1);
    if (
      last === undefined ||
      byPartition(last, next) !== 0 ||
      next.firstOffset > last.lastOffset + 1
    )
      result.push(next);
    else if (next.lastOffset > last.lastOffset)
      result[result.length - 1] = { ...next, firstOffset: last.firstOffset };
  }
  return result;
}

export function describeOffsets({ firstOffset, lastOffset, partition, topic }: Finding): string {
  return `${topic}-${partition} offsets ${firstOffset} to ${lastOffset}`;
}
