/** The journal's limit where `log.journal.max.bytes` is not set. */

const MIN_BYTES = 64 * 1024 * 1024;
const MAX_BYTES = 256 * 1024 * 1024;
/** A log leaves the journal with two synced writes, which cost about as much as three batches. */
const BYTES_PER_REPLICA = 96 * 1024;

export function defaultJournalBytes(replicasCount: number): number {
  return Math.min(MAX_BYTES, Math.max(MIN_BYTES, replicasCount * BYTES_PER_REPLICA));
}
