/** Damage to the journal of a machine that is down. */
import type { Offset } from "../../../src/core/model/ids.ts";
import { parseFileName } from "../../../src/server/storage/journal/file-names.ts";
import { decodeFrames, encodeFrame } from "../../../src/server/storage/journal/frames.ts";
import type { PlainFileNode } from "../../../src/simulation/world/disk/disk-tree.ts";
import type { SimDisk } from "../../../src/simulation/world/disk/sim-disk.ts";
import { crc32c } from "../../../src/simulation/world/sim-codecs.ts";
import { JOURNAL_PATH } from "../observers/logs/observed-journal.ts";

export function journalFiles(disk: SimDisk): readonly PlainFileNode[] {
  return [...disk.below(JOURNAL_PATH)].flatMap(([, node]) => (node.type === "file" ? [node] : []));
}

/** The journal loses one replica's batches from `offset` on, although they were synced. */
export function loseJournaled(disk: SimDisk, replica: string, offset: Offset): void {
  for (const [path, file] of disk.below(JOURNAL_PATH)) {
    if (file.type !== "file") continue;
    const generation = parseFileName(path)?.generation;
    const kept = decodeFrames(file.content, crc32c, generation).entries.filter(
      (entry) => entry.replica !== replica || entry.batch.header.baseOffset < offset,
    );
    file.content = encodeFrame(kept, crc32c, generation);
    file.syncedBytes = undefined;
    file.honestBytes = undefined;
  }
  disk.onAtRest();
}

/** Flips a bit in the last frame of the newest file. */
export function flipLastFrame(disk: SimDisk): void {
  const file = journalFiles(disk).findLast(({ content }) => content.length > 0);
  if (file === undefined) throw new Error("the journal is empty");
  const content = file.content.slice();
  content[content.length - 2] = (content.at(-2) as number) ^ 1;
  file.content = content;
  disk.faultsCount++;
  disk.onAtRest();
}
