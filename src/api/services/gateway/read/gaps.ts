/** Offsets that were deleted before a read reached them. */
import { OttlaError } from "../../../../core/model/errors.ts";

export interface Gap {
  readonly partition: number;
  readonly fromOffset: number;
  /** The offset after the last one that is gone. */
  readonly toOffset: number;
}

const SHOWN_COUNT = 3;

/** For a client that has not said that it looks at gaps. */
export function gapsError(topic: string, gaps: readonly Gap[], field: string): OttlaError {
  const ranges = gaps
    .slice(0, SHOWN_COUNT)
    .map((gap) => `${gap.fromOffset} to ${gap.toOffset - 1} of ${topic}-${gap.partition}`);
  if (gaps.length > SHOWN_COUNT) ranges.push(`others in ${gaps.length - SHOWN_COUNT} more`);
  const oldest = gaps.length === 1 ? `offset ${gaps[0]?.toOffset}` : "the beginning";
  const message = `offsets ${ranges.join(", ")} were deleted before they were read; to continue without them, read from ${oldest}, or set allowGaps=true in /api/v1 or allow_gaps in gRPC`;
  return new OttlaError("OFFSET_OUT_OF_RANGE", message, { field });
}
