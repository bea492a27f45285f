/** Reads a manifest with its pages. Damage is part of the result. */
import { OttlaError } from "../../core/model/errors.ts";
import type { TopicPartition } from "../../core/model/ids.ts";
import type { Manifest, ObjectEntry, Span } from "../../core/tier/manifest.ts";
import { inParallel } from "../storage/in-parallel.ts";
import type { Bucket } from "./bucket.ts";
import { orDamage } from "./unless-damaged.ts";

export type NamedRange = Pick<Span, "name" | "baseOffset" | "endOffset">;

/** The arrays are in offset order. */
export interface Listed {
  /** Undefined if it is lost. */
  readonly manifest: Manifest | undefined;
  /** The readable pages, by name. */
  readonly pages: ReadonlyMap<string, readonly ObjectEntry[]>;
  readonly objects: readonly ObjectEntry[];
  /** The manifest or the pages that are missing or damaged. */
  readonly lost: readonly (NamedRange & { readonly damage: string })[];
}

const PAGES_AT_ONCE_COUNT = 16;

/** Only what overlaps the offsets `[from, to)`. Rejects if the store does not answer. */
export async function readListed(
  bucket: Bucket,
  at: TopicPartition,
  name: string | null,
  { from = 0, to = Number.POSITIVE_INFINITY } = {},
): Promise<Listed> {
  const pages = new Map<string, readonly ObjectEntry[]>();
  const none = { manifest: undefined, pages, objects: [], lost: [] };
  if (name === null || from >= to) return none;
  const manifest = await orDamage(bucket.readManifest(at, name));
  if (manifest instanceof OttlaError)
    return { ...none, lost: [{ name, baseOffset: from, endOffset: to, damage: manifest.message }] };
  const isWanted = (span: Span): boolean => span.endOffset > from && span.baseOffset < to;
  const lost: Listed["lost"][number][] = [];
  await inParallel(manifest.pages.filter(isWanted), PAGES_AT_ONCE_COUNT, async (span) => {
    const page = await orDamage(bucket.readPage(at, span.name));
    if (page instanceof OttlaError) lost.push({ ...span, damage: page.message });
    else pages.set(span.name, page.objects);
  });
  const objects = [...pages.values(), manifest.objects].flat().filter(isWanted);
  return { manifest, pages, objects: objects.sort(byOffset), lost: lost.sort(byOffset) };
}

export function byOffset(left: NamedRange, right: NamedRange): number {
  return left.baseOffset - right.baseOffset;
}
