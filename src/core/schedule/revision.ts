/** Names a pending record as it was listed, so that cancelling it leaves a replacement alone. */
import { utf8 } from "../base/bytes.ts";
import { murmur2 } from "../base/murmur2.ts";
import type { PendingRecord } from "./records.ts";

export function revisionOf(record: PendingRecord): string {
  return `${record.offset}-${record.timing.ranMs ?? 0}-${checksumOf(record)}`;
}

/** A lane writes a record again at each run. It is still the listed one if the list would describe it alike. */
export function hasRevision(record: PendingRecord, revision: string): boolean {
  const [offset, ranMs, checksum] = revision.split("-");
  const mayBeSame = offset === `${record.offset}` || (record.timing.ranMs ?? 0) > Number(ranMs);
  return mayBeSame && checksum === checksumOf(record);
}

/** Without the content, which a caller who may only describe the topic could guess from it. */
function checksumOf({ content, dueMs, timing: { cron, owner, timeZone } }: PendingRecord): string {
  const listed = [cron ?? dueMs, timeZone, owner?.principal, content.length];
  return (murmur2(utf8(JSON.stringify(listed))) >>> 0).toString(16);
}
