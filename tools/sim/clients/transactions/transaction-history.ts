/** Writes one transaction and its sends into the history, and draws their records. */

import type { TopicPartition } from "../../../../src/client/index.ts";
import type { Prng } from "../../../../src/core/base/prng.ts";
import type { Source } from "../../../history/format.ts";
import { type ClientShared, historyKey, NAME_HEADER } from "../client-shared.ts";
import type { TransactionalRecord } from "../kafka/kafka-transactor.ts";
import { OUTPUT_PARTITIONS, OUTPUT_TOPIC, TRANSFORM_GROUP } from "./transaction-plan.ts";

/** The records that a transaction sends to one partition at once. */
export interface Write extends TopicPartition {
  readonly records: readonly PlannedRecord[];
}

export interface PlannedRecord {
  readonly recordKey?: string;
  readonly tombstone?: boolean;
  readonly source?: Source;
}

export interface RecordedSend {
  readonly record: TransactionalRecord;
  acknowledge(offset: number): void;
  giveUp(error: string): void;
}

/** Errors that no fault explains. */
const NEVER = new Set([
  "CORRUPT_MESSAGE",
  "INVALID_ARGUMENT",
  "INVALID_RECORD",
  "INVALID_REQUEST",
  "INVALID_TRANSACTION_TIMEOUT",
  "TRANSACTIONAL_ID_AUTHORIZATION_FAILED",
  "UNKNOWN_PRODUCER_ID",
  "UNKNOWN_SERVER_ERROR",
  "UNSUPPORTED_VERSION",
]);
const VALUE_BYTES = 60;

export function expectPossible({ cluster }: ClientShared, process: string, error: string): void {
  if (NEVER.has(error)) cluster.fail("a transaction fails for a reason", `${process}: ${error}`);
}

export function drawWrites({ topics }: ClientShared, prng: Prng): readonly Write[] {
  return Array.from({ length: prng.between(1, 4) }, () => {
    const { name: topic, partitionsCount, keysCount } = prng.pick(topics);
    const records = Array.from({ length: prng.between(1, 3) }, () =>
      keysCount === undefined
        ? {}
        : { recordKey: `key-${prng.below(keysCount)}`, tombstone: prng.chance(1, 6) },
    );
    return { topic, partition: prng.below(partitionsCount), records };
  });
}

/** The outputs of a partition's inputs. */
export function outputsOf({ topic, partition }: TopicPartition, offsets: readonly number[]): Write {
  const key = historyKey(topic, partition);
  const records = offsets.map((offset) => ({ source: { group: TRANSFORM_GROUP, key, offset } }));
  return { topic: OUTPUT_TOPIC, partition: partition % OUTPUT_PARTITIONS, records };
}

export class RecordedTransaction {
  readonly #shared: ClientShared;
  readonly #process: string;
  readonly #name: string;
  readonly #invokedAt: number;
  #sendsCount = 0;

  constructor(shared: ClientShared, process: string, excused = false) {
    const { history } = shared;
    this.#shared = shared;
    this.#process = process;
    this.#name = `${process}/t${history.count}`;
    const invoke = { p: process, type: "invoke", f: "txn", txn: this.#name } as const;
    this.#invokedAt = history.write(excused ? { ...invoke, excused } : invoke);
  }

  send({ topic, partition }: TopicPartition, planned: PlannedRecord): RecordedSend {
    const { counts, history } = this.#shared;
    const p = this.#process;
    const value = `${this.#name}/${this.#sendsCount++}`;
    const send = { key: historyKey(topic, partition), value, txn: this.#name, ...planned };
    const of = history.write({
      p,
      type: "invoke",
      f: "send",
      acks: "all",
      idempotent: true,
      ...send,
    });
    counts.sent++;
    const key = planned.recordKey ?? p;
    return {
      record:
        planned.tombstone === true
          ? { key, value: null, headers: { [NAME_HEADER]: value } }
          : { key, value: value.padEnd(VALUE_BYTES, " ") },
      acknowledge: (offset) => {
        counts.acknowledged++;
        history.write({ p, type: "ok", f: "send", of, ...(offset < 0 ? {} : { offset }) });
      },
      giveUp: (error) => {
        expectPossible(this.#shared, p, error);
        history.write({ p, type: "info", f: "send", of, error });
      },
    };
  }

  committing(offsets: readonly (TopicPartition & { readonly offset: number })[] = []): void {
    const entries = offsets.map((each) => [historyKey(each.topic, each.partition), each.offset]);
    const carried =
      entries.length === 0 ? {} : { group: TRANSFORM_GROUP, offsets: Object.fromEntries(entries) };
    const line = { p: this.#process, type: "info", f: "committing", txn: this.#name } as const;
    this.#shared.history.write({ ...line, ...carried });
  }

  committed(): void {
    this.#shared.history.write({ p: this.#process, type: "ok", f: "txn", of: this.#invokedAt });
  }

  /** `fail`: it is aborted, or will be. `info`: unknown. */
  ended(type: "fail" | "info", error: string): void {
    const p = this.#process;
    expectPossible(this.#shared, p, error);
    this.#shared.history.write({ p, type, f: "txn", of: this.#invokedAt, error });
  }
}
