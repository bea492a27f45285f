/**
 * The versions in `meta.json` from which a directory may hold each kind of data. A broker recovers its
 * logs before it learns the cluster's level. If it then finds that it cannot join, the old release must
 * still be able to read the directory, so the writers follow the directory's version.
 */

/** Transactional batches and their aborts. */
export const TRANSACTIONS_FORMAT: number = 2;

/** The journal that the partitions of a log directory share. */
export const JOURNAL_FORMAT: number = 3;

/** Runs of batches as one entry of a segment. */
export const RUNS_FORMAT: number = 11;

/** Journal files that are reused, with a generation in their names and frames. */
export const REUSED_JOURNAL_FORMAT: number = 11;
