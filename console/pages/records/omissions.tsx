/** Says which records a list lacks, and why. */

import type { VNode } from "preact";
import {
  describeHeldBack,
  describeUnchecked,
  type HeldBack,
  type Unchecked,
} from "../../../src/core/record/search-notes.ts";
import type { Gap } from "../../lib/contract.ts";
import { count, number, printable } from "../../lib/format.ts";
import { Notice } from "../../ui/status.tsx";

const SHOWN_COUNT = 5;

export interface Omitted {
  readonly gaps: readonly Gap[];
  readonly heldBack: readonly HeldBack[];
  readonly unchecked: Unchecked | null;
}

export function Omissions({ of: { gaps, heldBack, unchecked } }: { of: Omitted }): VNode {
  return (
    <>
      <Gaps gaps={gaps} />
      {heldBack.length > 0 && <Notice tone="warn">{printable(describeHeldBack(heldBack))}</Notice>}
      {unchecked && <Notice tone="warn">{printable(describeUnchecked(unchecked))}</Notice>}
    </>
  );
}

/** Names the offsets that were deleted before a read reached them. */
function Gaps({ gaps }: { gaps: readonly Gap[] }): VNode | null {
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
