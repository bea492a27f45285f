import type { VNode } from "preact";
import type { Gap } from "../../lib/contract.ts";
import { count, number } from "../../lib/format.ts";
import { Notice } from "../../ui/status.tsx";

const SHOWN_COUNT = 5;

/** Names the offsets that were deleted before a read reached them. */
export function Gaps({ gaps }: { gaps: readonly Gap[] }): VNode | null {
  if (gaps.length === 0) return null;
  const ranges = gaps
    .slice(-SHOWN_COUNT)
    .map(
      ({ fromOffset, partition, toOffset }) =>
        `${number(fromOffset)} to ${number(toOffset - 1)} of partition ${partition}`,
    );
  const others = gaps.length - ranges.length;
  return (
    <Notice tone="warn">
      Records were deleted before they could be shown: offsets {ranges.join(", ")}
      {others > 0 && `, and ${count(others, "other range")}`}.
    </Notice>
  );
}
