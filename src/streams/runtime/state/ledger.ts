/** Reads and writes the topic that holds an application's `LedgerEntries`. */
import { abortable } from "../../../client/abort.ts";
import type { NewTopic, TopicDescription } from "../../../client/admin/types.ts";
import type { Output } from "../../../client/consumer/transaction-loop.ts";
import { Producer } from "../../../client/producer/producer.ts";
import { OttlaError } from "../../../core/model/errors.ts";
import type { Clients } from "../clients.ts";
import { LEDGER_SUFFIX, LedgerEntries, type LedgerRow } from "../core/ledger-entries.ts";
import { committedRecords } from "./committed-records.ts";

/** Transactions have a partition of their own, so that an open one hides no other entry. */
const PLAIN = 0;
const TRANSACTIONAL = 1;
/** Every instance reads the topic when it starts, and only closed segments are compacted. */
const CONFIGS = {
  "cleanup.policy": "compact",
  "segment.bytes": 1024 * 1024,
  "min.compaction.lag.ms": 0,
  // Compaction keeps transaction markers this long. A day of them would slow every start.
  // Never write a tombstone here: a mirror of a ledger may fall further behind than this.
  "delete.retention.ms": 300_000,
};

export class Ledger {
  readonly name: string;
  readonly entries = new LedgerEntries();
  readonly #clients: Clients;
  readonly #positions = new Map<number, number>();

  constructor(clients: Clients, applicationId: string) {
    this.#clients = clients;
    this.name = `${applicationId}${LEDGER_SUFFIX}`;
  }

  newTopic(replicationFactor?: number): NewTopic {
    return { name: this.name, partitions: 2, replicationFactor, configs: CONFIGS };
  }

  /** Reads what is new, without waiting for open transactions. Calls must not overlap. */
  async read(
    topic: TopicDescription,
    signal: AbortSignal,
    { withCommits = true } = {},
  ): Promise<void> {
    if (topic.partitions.length <= TRANSACTIONAL) throw this.#foreign("has only one partition");
    const ends = await this.#clients.admin.listOffsets(
      (withCommits ? [PLAIN, TRANSACTIONAL] : [PLAIN]).map((partition) => ({
        topic: this.name,
        partition,
        offset: "end" as const,
      })),
      { isolationLevel: "read_committed", signal },
    );
    for (const { offset: end, partition } of ends) {
      const start = this.#positions.get(partition);
      for await (const records of committedRecords(
        this.#clients,
        { topic, partition, start, end },
        signal,
      )) {
        for (const { key, offset, value } of records) {
          try {
            this.entries.apply([String(key), JSON.parse(String(value))]);
          } catch {
            throw this.#foreign(`has no JSON at offset ${offset} of partition ${partition}`);
          }
        }
      }
      this.#positions.set(partition, Math.max(start ?? 0, end));
    }
  }

  /** Writes the rows that change something, outside any transaction. */
  async write(rows: readonly LedgerRow[], signal: AbortSignal): Promise<void> {
    const changed = rows.filter((row) => !this.entries.includes(row));
    if (changed.length === 0) return;
    const producer = new Producer({ ...this.#clients.options, allowAutoTopicCreation: false });
    try {
      await abortable(producer.sendBatch(this.name, recordsOf(changed, PLAIN)), signal);
    } finally {
      await producer.close({ timeoutMs: 0 });
    }
    for (const row of changed) this.entries.apply(row);
  }

  /** The commit waits for the send, and the transaction reports its failure. */
  send(rows: readonly LedgerRow[], output: Pick<Output, "sendBatch">): void {
    if (rows.length > 0)
      output.sendBatch(this.name, recordsOf(rows, TRANSACTIONAL)).catch(() => undefined);
  }

  #foreign(problem: string): OttlaError {
    return new OttlaError(
      "INVALID_CONFIG",
      `${this.name} ${problem}; delete it, and the application creates it again`,
    );
  }
}

function recordsOf(
  rows: readonly LedgerRow[],
  partition: number,
): { partition: number; key: string; value: string }[] {
  return rows.map(([key, value]) => ({ partition, key, value: JSON.stringify(value) }));
}
