/**
 * A Kafka client may commit any int64 and must get the same value back. A number is exact only up to
 * 2^53, which no log reaches, so larger values are kept beside the number that everything else uses.
 */
import type { Offset } from "../../model/ids.ts";

export interface WideOffset {
  /** Always a safe integer: the nearest one if `exactOffset` is set. */
  readonly offset: Offset;
  /** Set only if the committed value is no safe integer. */
  readonly exactOffset?: bigint | undefined;
}

const { MAX_SAFE_INTEGER, MIN_SAFE_INTEGER } = Number;

/** @param value a bigint only if it is no safe integer. */
export function wideOffset(value: number | bigint): WideOffset {
  if (typeof value === "number") return { offset: value };
  return { offset: value < 0n ? MIN_SAFE_INTEGER : MAX_SAFE_INTEGER, exactOffset: value };
}

/** The value as the client committed it. */
export function committedValue({ exactOffset, offset }: WideOffset): number | bigint {
  return exactOffset ?? offset;
}

/** Adds the field only where it is needed: a coordinator may hold millions of offsets. */
export function withExact<Value extends WideOffset>(
  value: Value,
  { exactOffset }: WideOffset,
): Value {
  return exactOffset === undefined ? value : { ...value, exactOffset };
}
