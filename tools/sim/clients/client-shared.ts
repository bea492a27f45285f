/** What all clients of one run share. */

import type { MessageHeader } from "../../../src/client/index.ts";
import { text } from "../../../src/core/base/bytes.ts";
import { toOttlaError } from "../../../src/core/model/errors.ts";
import type { HistoryWriter } from "../../history/format.ts";

/** A topic that lives from the run's beginning to its end. Partitions may be added. */
export interface PermanentTopic {
  readonly name: string;
  partitionsCount: number;
  /** Of a compacted topic: its records have one of so many keys, again and again. */
  readonly keysCount: number | undefined;
}

/** What clients need of the cluster that they run against: the simulated one, or a real one. */
export interface ClientTarget {
  readonly world: {
    readonly nowMs: number;
    note(text: string): void;
  };
  /** Something that must not happen was seen. */
  fail(invariant: string, detail: string): void;
}

export interface ClientShared {
  readonly cluster: ClientTarget;
  readonly history: HistoryWriter;
  readonly bootstrapServers: readonly string[];
  /** Where Kafka's protocol is spoken. */
  readonly kafkaServers: readonly string[];
  readonly topics: readonly PermanentTopic[];
  readonly counts: ClientCounts;
  /** The run has transactions, so Kafka clients read committed too unless their plan says otherwise. */
  readonly hasTransactions?: boolean;
}

export interface ClientCounts {
  sent: number;
  acknowledged: number;
  /** Sends without an outcome, by what shall be said if one never comes. */
  readonly unsettled: Map<object, UnsettledSend>;
  polled: number;
}

export interface UnsettledSend {
  readonly process: string;
  readonly value: string;
  readonly key: string;
  readonly dueMs: number;
}

/** What a record without value is called in the history. */
export const NAME_HEADER = "name";

const BLANK = 0x20;

/** What a record is called in the history. */
export function recordName({
  headers,
  value,
}: {
  readonly value: Uint8Array | null;
  readonly headers: readonly MessageHeader[];
}): string {
  const named = value ?? headers.find(({ key }) => key === NAME_HEADER)?.value;
  if (named === undefined || named === null) return "";
  // Values are padded with blanks. A part of a string would keep all of it in the history's memory.
  let end = named.length;
  while (named[end - 1] === BLANK) end--;
  return text(named.subarray(0, end));
}

export function historyKey(topic: string, partition: number): string {
  return `${topic}-${partition}`;
}

export function errorCode(thrown: unknown): string {
  return toOttlaError(thrown).code;
}
