/** The limits of one broker's gateway. docs/http-api.md states them. */
const MIB = 1024 * 1024;

/** Roughly the memory of a decoded record and of a header, besides their bytes. */
export const RECORD_BYTES = 100;
export const HEADER_BYTES = 150;

export const GATEWAY_LIMITS = {
  /** Pooled producers, admin clients and clients of reads. */
  clientsCount: 256,
  clientIdleMs: 60_000,
  /** How long a record may take to be acknowledged, including retries. */
  deliveryMs: 25_000,
  /** Paged reads in progress. */
  readsCount: 32,
  /** Partitions in one read, so that its cursor fits into a header. */
  partitionsCount: 1_000,
  /** A page ends with the record that takes it to this size. */
  pageBytes: 4 * MIB,
  /** The next records that one read holds while it merges partitions. */
  readMemoryBytes: 32 * MIB,
  /** Headers of a record that is read. */
  headersCount: 100_000,
  /** Records that all readers hold. Above this, a reader waits before it opens another batch. */
  readersBytes: 128 * MIB,
  /** Above this, a reader that receives more is refused. */
  readersMostBytes: 192 * MIB,
  /** A reader that holds no more than this never waits, and is never refused. */
  smallReaderBytes: MIB / 2,
  /** A read keeps this much of its fetched batches, even if the readers hold half of their limit. */
  leastKeptBytes: 8 * MIB,
  /** How long the rest of a page's batches waits for the next page, and for how many reads. */
  keptMs: 10_000,
  keptCount: 1_000,
  /** Older batches are fetched again, because nothing tells a reader what compaction has removed. */
  keptAgeMs: 60_000,
  memoryWaitMs: 30_000,
  /** A client is stalled once it is this far behind the least speed. */
  stalledMs: 2_000,
  leastBytesPerSecond: MIB / 4,
  /** How long a read waits for a leader that delivers nothing. */
  leaderWaitMs: 10_000,
  /** The scan budget of one page. */
  scanCount: 100_000,
  scanBytes: 64 * MIB,
  scanMs: 3_000,
  /** How long a read searches backwards for the start of `last`. */
  lastMs: 20_000,
  /** The records that a filter gets at once. Copying them to its process blocks the event loop. */
  chunkBytes: MIB / 2,
  /** The CPU time that a filter may take for one chunk of records. */
  filterMs: 2_000,
  filterHeapMb: 256,
} as const;
