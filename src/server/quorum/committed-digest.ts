/**
 * Raft assumes that no voter forgets an entry. Voters that were restored from old copies have, and
 * as a majority they commit other entries at the same indexes, even in the same terms. So each hello
 * has a digest of the sender's last committed entries, which a peer compares with its own.
 */
import { concatBytes, utf8 } from "../../core/base/bytes.ts";
import type { LogIndex } from "../../core/model/ids.ts";
import type { CommittedDigest } from "../../core/raft/messages.ts";
import type { Raft } from "../../core/raft/raft.ts";
import type { Crc32c } from "../../ports/codecs.ts";

const ENTRIES_COUNT = 64;
/** An entry can have megabytes. Its random ids, which tell logs apart, are near its start. */
const ENTRY_BYTES = 256;

type Log = Pick<Raft, "baseIndex" | "commitIndex" | "entryAt">;

export function committedDigest(log: Log, crc32c: Crc32c): CommittedDigest {
  const { baseIndex, commitIndex: upTo } = log;
  const after = Math.min(upTo, Math.max(baseIndex, upTo - ENTRIES_COUNT));
  return { after, upTo, crc: crcOf(log, { after, upTo }, crc32c) };
}

/** False also if this log has not committed those entries yet, or has compacted them. */
export function contradicts(log: Log, digest: CommittedDigest, crc32c: Crc32c): boolean {
  const { after, upTo, crc } = digest;
  if (after < log.baseIndex || upTo > log.commitIndex || upTo - after > ENTRIES_COUNT) return false;
  return crcOf(log, digest, crc32c) !== crc;
}

function crcOf(
  log: Log,
  { after, upTo }: { readonly after: LogIndex; readonly upTo: LogIndex },
  crc32c: Crc32c,
): number {
  const parts: Uint8Array[] = [];
  for (let index = after + 1; index <= upTo; index++) {
    const { term, payload } = log.entryAt(index) ?? {};
    parts.push(utf8(`${term},${payload?.length},`));
    if (payload !== undefined) parts.push(payload.subarray(0, ENTRY_BYTES));
  }
  return crc32c(concatBytes(parts)) >>> 0;
}
