/** Walks a backup's manifest without the broker's reader, so that checks do not share its bugs. */
import type { ObjectEntry } from "../../src/core/tier/manifest.ts";
import type { PartitionBackup } from "../../src/core/tier/restore-point.ts";
import type { Bucket } from "../../src/server/tiering/bucket.ts";

/** The objects that overlap the backup's offsets, in order. */
export async function* objectsOf(
  bucket: Bucket,
  backup: PartitionBackup,
): AsyncGenerator<ObjectEntry> {
  const overlaps = (span: Pick<ObjectEntry, "baseOffset" | "endOffset">): boolean =>
    Math.max(span.baseOffset, backup.startOffset) < Math.min(span.endOffset, backup.endOffset);
  if (backup.manifest !== null) {
    const { pages, objects } = await bucket.readManifest(backup, backup.manifest);
    for (const { name } of pages.filter(overlaps)) {
      yield* (await bucket.readPage(backup, name)).objects.filter(overlaps);
    }
    yield* objects.filter(overlaps);
  }
  yield* backup.tail.filter(overlaps);
}
