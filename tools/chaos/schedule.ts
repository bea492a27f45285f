/** Which fault comes next: every chosen kind once, in an order that the seed draws, then again. */
import type { Prng } from "../../src/core/base/prng.ts";
import type { FaultKind } from "./faults/fault-kind.ts";

export function* scheduleOf(
  kinds: readonly FaultKind[],
  prng: Prng,
): Generator<FaultKind, never, undefined> {
  if (kinds.length === 0) throw new RangeError("no kind of fault is chosen");
  // A lasting fault takes as long as several others, so a short run should not spend its time on one.
  const lasting = kinds.filter(({ group }) => group === "lasting");
  const brief = kinds.filter(({ group }) => group !== "lasting");
  for (;;) yield* [...prng.shuffle(brief), ...lasting];
}
