/** Which object supplies which offsets of a partition, and what is left of a damaged one. */
import { assert } from "../../../../core/base/assert.ts";
import type { LeaderEpoch, Offset } from "../../../../core/model/ids.ts";
import type { Batch } from "../../../../core/record/batch.ts";
import type { Footer } from "../../../../core/tier/log-object.ts";
import type { ObjectEntry } from "../../../../core/tier/manifest.ts";

/** The offsets `[from, to)`. */
export interface Range {
  readonly from: Offset;
  readonly to: Offset;
}

export interface Piece extends Range {
  /** Undefined if no object has the offsets. */
  readonly object?: ObjectEntry | undefined;
  /** A manifest lists the object, so all its transactions had ended when its footer was written. */
  readonly isDecided?: boolean;
  /** If a manifest lists the object, the epoch of the leader that uploaded it. */
  readonly uploadEpoch?: LeaderEpoch | undefined;
  /** What is known to be wrong before the object is read. */
  readonly damage?: string | undefined;
}

/** The result of one read. */
export interface Chunk extends Pick<Piece, "isDecided" | "uploadEpoch"> {
  readonly batches: readonly Batch[];
  readonly footer?: Footer | undefined;
  /** If set, batches may be missing, and no checksum covers the leader epochs of the others. */
  readonly damage?: string | undefined;
}

export function overlap(
  { baseOffset, endOffset }: Pick<ObjectEntry, "baseOffset" | "endOffset">,
  range: Range,
): Range | undefined {
  const [from, to] = [Math.max(baseOffset, range.from), Math.min(endOffset, range.to)];
  return from < to ? { from, to } : undefined;
}

/** Gives each offset to the first of `objects` that has it. The other offsets get `damage`. */
export function cover(range: Range, objects: readonly ObjectEntry[], damage: string): Piece[] {
  const pieces: Piece[] = [];
  let open = range.from < range.to ? [range] : [];
  for (const object of objects) {
    open = open.flatMap((rest) => {
      const taken = overlap(object, rest);
      if (taken === undefined) return [rest];
      pieces.push({ object, ...taken });
      const sides = [
        { from: rest.from, to: taken.from },
        { from: taken.to, to: rest.to },
      ];
      return sides.filter(({ from, to }) => from < to);
    });
  }
  const lost = open.map((rest) => ({ damage, ...rest }));
  const all = [...pieces, ...lost].sort((left, right) => left.from - right.from);
  const isJoined = all.every(({ from }, at) => from === (all[at - 1]?.to ?? range.from));
  assert(isJoined && (all.at(-1) ?? range).to === range.to, "pieces cover each offset once");
  return all;
}
