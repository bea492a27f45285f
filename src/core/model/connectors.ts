/** The names that a connector uses in a cluster, and what it reports about itself. */

/** The name also becomes part of a replication slot's, which has at most 63 characters. */
export const CONNECTOR_NAME = /^[a-z][a-z0-9-]{0,47}$/;

export const CONNECTOR_TYPES = ["fromPostgres", "toPostgres", "toFiles"] as const;
export type ConnectorType = (typeof CONNECTOR_TYPES)[number];

/** A connector has the first of these that one of its copies has. */
export const COPY_STATES = [
  "retrying",
  "snapshot",
  "running",
  "starting",
  "standby",
  "stopped",
] as const;

/** Its group and its transactional id. Its own topics start with it, so one prefixed ACL covers them. */
export function connectorId(name: string): string {
  return `connect.${name}`;
}

export function connectorTopic(name: string, kind: "state" | "status" | "dead-letters"): string {
  return `${connectorId(name)}.${kind}`;
}

/** Undefined unless `topic` is a status topic. */
export function connectorOfStatusTopic(topic: string): string | undefined {
  const [, name = ""] = topic.split(".", 2);
  return CONNECTOR_NAME.test(name) && topic === connectorTopic(name, "status") ? name : undefined;
}

/** What one running copy of a connector is doing. A figure that it does not know is null. */
export interface ConnectorProgress {
  /** `standby`: another copy does the work. `retrying`: it waits for the end of `error`. */
  state: (typeof COPY_STATES)[number];
  /** Why it is retrying, or why it has stopped. */
  error: string | null;
  /** What works, but needs a person's attention. */
  warnings: readonly string[];
  /** Committed since this process started. */
  recordsCount: number;
  /** The records that were refused since this process started. */
  refusedCount: number;
  /** The attempts that failed since this process started. */
  errorsCount: number;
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
