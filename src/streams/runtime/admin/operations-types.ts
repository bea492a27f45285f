/** What the operations on a running application return. Times are in ms since the Unix epoch. */
import type { KeptReason } from "../../core/kept-records.ts";

export interface ApplicationListing {
  readonly applicationId: string;
  /** 0 if it is stopped. */
  readonly instances: number;
  /** Null if unknown. */
  readonly hasKeptRecords: boolean | null;
}

export interface ApplicationList {
  /** Those whose group the caller may describe, sorted by id. */
  readonly applications: readonly ApplicationListing[];
  /** False if a coordinator did not answer, so that applications may be missing. */
  readonly complete: boolean;
}

export interface InstanceDescription {
  readonly instanceId: string;
  readonly clientId: string;
  readonly host: string;
  /** Its `advertisedUrl`. Null if it has none, or has not told the group yet. */
  readonly url: string | null;
  /** The ids of its tasks. Null during a rebalance. */
  readonly tasks: readonly string[] | null;
}

export interface TaskDescription {
  /** Its first input and its partition, such as `orders-0`. */
  readonly id: string;
  readonly partition: number;
  /** Null if no instance is known to have the task. */
  readonly instanceId: string | null;
  /** "behind": it has lag, reports no wait, and has not committed for 30 s or is blocked by a transaction. */
  readonly state: "running" | "restoring" | "waiting" | "behind" | "stopped" | "unknown";
  readonly inputs: readonly {
    readonly topic: string;
    /** The offsets from the first unprocessed record on. Null if unknown. */
    readonly lag: number | null;
    /** As of the last commit. Null if the task has committed none. */
    readonly eventTimeMs: number | null;
  }[];
  /** The input that has kept its event time from moving for several seconds. */
  readonly waitingFor: {
    readonly topic: string;
    /** For a repartition topic, the partition of the task before it that is furthest behind. */
    readonly upstreamTask: number | null;
    readonly sinceMs: number;
  } | null;
}

export interface KeptSummary {
  readonly topic: string;
  /** The records that were neither sent back nor discarded. */
  readonly count: number;
  readonly byReason: Readonly<Partial<Record<KeptRecord["reason"], number>>>;
  /** False if only the oldest 100,000 records or 32 MiB were counted. */
  readonly complete: boolean;
  /** `expiresAtMs` is by `retention.ms`: null if that is unknown or unlimited. */
  readonly oldest: {
    readonly offset: number;
    readonly keptAtMs: number;
    readonly expiresAtMs: number | null;
  } | null;
  /** Whether records have left the topic unhandled since the last redrive or discard. */
  readonly hasExpired: boolean;
  /** Empty if nothing was ever kept. Pass it on with offsets, which mean other records after a reset. */
  readonly topicId: string;
  /** Pass it as `before`, to leave out the records that are kept later. */
  readonly endOffset: number;
}

export interface ApplicationDescription {
  readonly applicationId: string;
  /** "running" only if every task is. Otherwise the state of the task that needs most attention. */
  readonly state: TaskDescription["state"] | "rebalancing";
  /** Each of these three is null if an outage or a missing right hides it. `problems` then says which. */
  readonly instances: readonly InstanceDescription[] | null;
  readonly tasks: readonly TaskDescription[] | null;
  readonly kept: KeptSummary | null;
  /** Whether `tasks` leaves out inputs of a stopped application, because the caller may not describe them. */
  readonly hasHiddenInputs: boolean;
  /** What could not be read and what needs attention, in sentences for an operator. */
  readonly problems: readonly string[];
}

export interface KeptRecord {
  /** In the kept topic. */
  readonly offset: number;
  readonly keptAtMs: number;
  /** "other" is a reason that this release does not know. */
  readonly reason: KeptReason | "other";
  readonly message: string;
  /** Null for the result of a timer or a closed window, which cannot be sent back. */
  readonly source: {
    readonly topic: string;
    readonly partition: number;
    readonly offset: number;
  } | null;
  /** The record's own timestamp. */
  readonly timestamp: number | null;
  /** Other steps have processed it, and would do so again. */
  readonly partlyProcessed: boolean;
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
  /** The record's own headers. */
  readonly headers: readonly { readonly key: string; readonly value: Uint8Array | null }[];
}

export interface KeptRecordPage<Shown = KeptRecord> {
  /** Oldest first. A page may be short, or even empty, although more follow. */
  readonly records: readonly Shown[];
  /** Null after the last page. */
  readonly cursor: string | null;
}

/** The result of a redrive or a discard. */
export interface KeptChange {
  /** "partly" and "refused" mean that some or all of the request was not carried out. */
  readonly outcome: "done" | "nothing" | "partly" | "refused";
  /** The records that were sent back or discarded. */
  readonly count: number;
  /** Why records stay, and other warnings. */
  readonly problems: readonly string[];
}
