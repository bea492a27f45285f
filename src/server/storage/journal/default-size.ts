/** The journal's limit where `log.journal.max.bytes` is not set. */

const MIN_BYTES = 64 * 1024 * 1024;
const MAX_BYTES = 256 * 1024 * 1024;
/** About 60 small batches. A log opens its database to leave the journal, so that must be rare. */
const BYTES_PER_REPLICA = 64 * 1024;

export function defaultJournalBytes(replicasCount: number): number {
  return Math.min(MAX_BYTES, Math.max(MIN_BYTES, replicasCount * BYTES_PER_REPLICA));
}
