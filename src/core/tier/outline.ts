/** What a replica remembers of a manifest, to answer without the store. Its samples are limited. */
import { NONE, type Offset } from "../model/ids.ts";
import type { EpochStart } from "../replica/leader-epochs.ts";
import type { Manifest, Span } from "./manifest.ts";

const SAMPLES_COUNT = 64;

export interface Outline {
  /** The manifest's end. The outline says nothing of later offsets. */
  readonly endOffset: Offset;
  readonly epochs: readonly EpochStart[];
  /** The largest timestamp below each of some offsets, in order. The last one is at the end. */
  readonly samples: readonly Pick<Span, "endOffset" | "maxTimestamp">[];
}

/** `oldest` are the objects of the first page, where a stopped consumer usually waits. */
export function outlineOf(manifest: Manifest, oldest: readonly Span[] = []): Outline {
  const spans = [...oldest.slice(0, -1), ...manifest.pages, ...manifest.objects];
  const step = Math.ceil(spans.length / SAMPLES_COUNT);
  const samples: Outline["samples"][number][] = [];
  let maxTimestamp: number = NONE;
  for (const [index, span] of spans.entries()) {
    maxTimestamp = Math.max(maxTimestamp, span.maxTimestamp);
    if (index % step === 0 || index === spans.length - 1) {
      samples.push({ endOffset: span.endOffset, maxTimestamp });
    }
  }
  return { endOffset: spans.at(-1)?.endOffset ?? 0, epochs: manifest.epochs, samples };
}

/** Interpolates a record's timestamp. -1 if it is unknown. */
export function estimatedTimestamp({ samples }: Outline, offset: Offset): number {
  const index = samples.findIndex(({ endOffset }) => endOffset > offset);
  const after = samples[index];
  const before = samples[index - 1];
  if (after === undefined) return NONE;
  if (before === undefined || before.maxTimestamp < 0) return after.maxTimestamp;
  const share = (offset + 1 - before.endOffset) / (after.endOffset - before.endOffset);
  return Math.round(before.maxTimestamp + (after.maxTimestamp - before.maxTimestamp) * share);
}
