/** What the two sinks give to the code that they share, and what they get from it. */
import type { RawRecord, TopicPartition } from "../../client/index.ts";
import type { Fields, Types } from "./core/json-values.ts";

export interface Position {
  /** The topic's id, and a number that rises when it loses records. An offset means nothing under another origin. */
  readonly origin: string;
  /** The first offset that is not stored yet. */
  readonly offset: number;
  /** The partition's records from before this time are stored. In a first copy, it is the time of its start. */
  readonly currentMs: number;
}

/** A partition of this copy. The target advances `offset` when it has stored the records before it. */
export interface Lane extends TopicPartition, Position {
  offset: number;
  currentMs: number;
}

/** A decoded record. */
export interface Entry {
  readonly raw: RawRecord;
  /** The text, or the JSON of a registry's format. Undefined if the key is absent or neither. */
  key: string | undefined;
  /** JSON. Null for a tombstone. */
  value: string | null;
  /** Set if the value is an object. */
  fields: Fields | undefined;
  types: Types | undefined;
  /** Set by the decoder or the target if the record becomes a dead letter. */
  refusal: Error | undefined;
}

/** For each lane whose position has changed, its next records and the offset after them and their markers. */
export type Chunk = ReadonlyMap<Lane, { readonly entries: Entry[]; end: number }>;

/** It lasts for one assignment, and ends with the signal of its context. */
export interface Target {
  /** A chunk is written when it has about this size in memory, or its first record this age. */
  readonly chunkBytes: number;
  readonly waitMs: number;
  /** Returns the stored positions. A lane that has none stores the one that it comes with. */
  load(lanes: readonly Lane[]): Promise<Position[]>;
  /** What a person does to make the sink forget the position. */
  howToForget(lane: Lane, scope: "topic" | "partition"): string;
  /**
   * Stores the chunk, unless another copy has taken over. It must call `settle` after it has marked
   * its refusals and before it advances a position. An idle sink writes an empty chunk now and then.
   */
  write(chunk: Chunk, settle: () => Promise<void>): Promise<void>;
}
