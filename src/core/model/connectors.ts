/** The names that a connector uses in a cluster, and what it reports about itself. */

/** The name also becomes part of a replication slot's, which has at most 63 characters. */
export const CONNECTOR_NAME = /^[a-z][a-z0-9-]{0,47}$/;

export type ConnectorType = "fromPostgres" | "toPostgres" | "toFiles";

/** Its group and its transactional id. Its own topics start with it, so one prefixed ACL covers them. */
export function connectorId(name: string): string {
  return `connect.${name}`;
}

export function connectorTopic(name: string, kind: "state" | "status" | "dead-letters"): string {
  return `${connectorId(name)}.${kind}`;
}

/** What one running copy of a connector is doing. A figure that it does not know is null. */
export interface ConnectorProgress {
  /** `standby`: another copy does the work. `retrying`: it waits for the end of `error`. */
  state: "starting" | "standby" | "snapshot" | "running" | "retrying" | "stopped";
  /** Why it is retrying, or why it has stopped. */
  error: string | null;
  /** What works, but needs a person's attention. */
  warnings: readonly string[];
  /** Committed since this process started. */
  recordsCount: number;
  /** The records that were refused since this process started. */
  refusedCount: number;
  /** A source: the age of the oldest change that it has yet to commit. */
  lagMs: number | null;
  /** A sink: the offsets that it has yet to store, in its own partitions. */
  lagRecords: number | null;
  /** A source: the WAL that PostgreSQL keeps for its slot. */
  slotBytes: number | null;
  /** The table that a source is reading. `estimatedRows` is the database's estimate. */
  snapshot: {
    readonly table: string;
    readonly rows: number;
    readonly estimatedRows: number | null;
  } | null;
}
