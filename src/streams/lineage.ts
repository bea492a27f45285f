/** Where the state of a compiled topology comes from, for the checks that it can continue. */

import type { Entry } from "../ports/key-value-store.ts";

/** Rejects unless the topology's codecs read these current rows of one changelog partition. */
export type RowCheck = (rows: readonly Entry[]) => Promise<void>;

export interface Lineage {
  /** For each source, the internal topics in which a record would count twice if it were read again. */
  readonly fed: ReadonlyMap<string, readonly string[]>;
  /** For each internal topic whose content depends on event time, the sources that share that time. */
  readonly timelines: ReadonlyMap<string, readonly string[]>;
  /** For each internal topic, the inputs and global tables whose values can reach it. */
  readonly reachedBy: ReadonlyMap<string, readonly string[]>;
  /** By the changelog's name. */
  readonly rowChecks: ReadonlyMap<string, RowCheck>;
  /** By the store's name. */
  readonly origins: ReadonlyMap<string, StoreOrigin>;
  /** By the changelog's name. */
  readonly pending: ReadonlyMap<string, PendingRules>;
  /**
   * Raises each `holdsMs` to that of an earlier deployment, whose pending results would otherwise be
   * late for the steps after it. Call it before creating a processor.
   */
  keepHolds(earlierMs: (changelog: string) => number): void;
}

/** What a store's pending results rely on, so that a deployment must keep it. */
export interface PendingRules {
  /** For a join of streams, the topics and stores that feed only its left side or only its right side. */
  readonly sides?: Readonly<Record<"left" | "right", readonly string[]>> | undefined;
  /** For a join of streams, the steps before each side. */
  readonly paths?: Readonly<Record<"left" | "right", string>> | undefined;
  /** How long it can hold a result, if the time of a later step allows for that. */
  readonly holdsMs?: number | undefined;
}

/** A store copies a topic, joins tables, or accumulates the records of a stream. */
export type StoreOrigin =
  | { readonly type: "topic"; readonly topic: string }
  | {
      readonly type: "tables";
      /** Names the kind of join and both tables. */
      readonly definition: string;
      readonly tables: readonly string[];
      /** A key needs a row in each. */
      readonly required: readonly string[];
    }
  | { readonly type: "records" };
