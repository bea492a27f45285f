/** Records what a cluster stored, acknowledged and deleted, and when its backups ran. */
import { backupsOf } from "../../../src/core/metadata/backups.ts";
import type { MetadataImage } from "../../../src/core/metadata/image.ts";
import { remoteLogOf } from "../../../src/core/metadata/remote-logs.ts";
import { partitionKey } from "../../../src/core/model/ids.ts";
import type { HistoryLine } from "../../history/format.ts";
import { historyKey } from "../clients/client-shared.ts";
import type { ObservedBatch } from "../observers/logs/observed-batch.ts";
import { isTransactionalBatch, markerOf } from "../observers/logs/observed-transactions.ts";
import { recordsOfBatch } from "../observers/logs/offsets-log.ts";
import { parsePartitionKey } from "../observers/partition-keys.ts";
import { entryOf, newMap } from "../observers/position-map.ts";
import type { GroupCalled } from "../observers/requests/group-calls.ts";
import { type Invariant, isCompacted, type RunContext } from "../observers/run-context.ts";
import type { Commit, SourceEntry, SourcePartition, SourceTransaction } from "./check-restore.ts";
import { type StoredBatches, storedBatches } from "./point-objects.ts";

export interface Moment {
  readonly atMs: number;
  readonly image: MetadataImage;
}

export interface CompletePoint {
  readonly id: string;
  readonly began: Moment & { readonly stored: StoredBatches };
  readonly ended: Moment;
}

interface RecordFields {
  readonly timestamp: number;
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
  readonly headers: readonly { readonly key: string; readonly value: Uint8Array | null }[];
}

const NEVER = Number.POSITIVE_INFINITY;
const NS_PER_MS = 1_000_000;

export class SourceLedger {
  readonly points: CompletePoint[] = [];
  readonly commits: Commit[] = [];
  readonly #context: RunContext;
  readonly #partitions = new Map<string, SourcePartition>();
  /** By partition, then by leader epoch and offset. */
  readonly #batches = new Map<string, Map<string, ObservedBatch>>();

  constructor(context: RunContext) {
    this.#context = context;
  }

  observers(): Invariant[] {
    return [this.#watchBackups(), this.#watchRecords(), this.#watchStarts(), this.#watchCommits()];
  }

  partition(key: string): SourcePartition {
    return entryOf(this.#partitions, key, () => ({
      isCompacted: isCompacted(this.#context.newestImage(), parsePartitionKey(key).topicId),
      acknowledged: [],
      starts: [],
      deletions: [],
      missed: new Set(),
    }));
  }

  /** What the source first wrote at the offsets of these batches, in their leader epochs. */
  entriesAt(key: string, restored: readonly ObservedBatch[]): SourceEntry[] {
    const originals = [...(this.#batches.get(key)?.values() ?? [])];
    return originals
      .filter(({ baseOffset, endOffset, leaderEpoch }) =>
        restored.some(
          (one) =>
            one.leaderEpoch === leaderEpoch &&
            one.baseOffset < endOffset &&
            baseOffset < one.endOffset,
        ),
      )
      .sort((left, right) => left.baseOffset - right.baseOffset)
      .flatMap(entriesOf);
  }

  get #nowMs(): number {
    return this.#context.world.nowMs;
  }

  #watchBackups(): Invariant {
    let began: CompletePoint["began"] | undefined;
    return {
      onMetadata: ({ after, before }) => {
        const [was, { last, running }] = [backupsOf(before), backupsOf(after)];
        const now = { atMs: this.#nowMs, image: after };
        if (last?.point.incomplete === null && last.point.id !== was.last?.point.id) {
          this.points.push({ id: last.point.id, began: began!, ended: now });
        }
        if (running === null || running.id === was.running?.id) return;
        began = { ...now, stored: storedBatches(this.#context.logs) };
      },
    };
  }

  #watchRecords(): Invariant {
    return {
      onWritten: ({ key }, batch) => {
        const id = `${batch.leaderEpoch} ${batch.baseOffset}`;
        entryOf(entryOf(this.#batches, key, newMap), id, () => batch);
      },
      onAcknowledged: ({ acks, baseOffset: offset, crc, key }) => {
        if (acks === -1) this.partition(key).acknowledged.push({ atMs: this.#nowMs, offset, crc });
      },
      onCompacted: ({ key }, { batch, before, covered }) => {
        const copied = covered.filter(({ baseOffset }) => !before.has(baseOffset));
        if (copied.length === 0) return;
        const kept = new Set(recordsOfBatch(batch.bytes).map(({ offset }) => offset));
        for (const { offset } of copied.flatMap(({ bytes }) => recordsOfBatch(bytes))) {
          if (!kept.has(offset)) this.partition(key).missed.add(offset);
        }
      },
    };
  }

  #watchStarts(): Invariant {
    const onStart = (key: string, offset: number): void => {
      if (offset > 0) this.partition(key).starts.push({ atMs: this.#nowMs, offset });
    };
    return {
      onHead: (_node, key, { logStartOffset }) => {
        const { partition, topicId } = parsePartitionKey(key);
        const remote = remoteLogOf(this.#context.newestImage(), topicId, partition);
        // Records that leave the disk of a tiered partition are still in its log.
        if (remote?.tiered !== true || logStartOffset > remote.endOffset)
          onStart(key, logStartOffset);
      },
      onMetadata: ({ records }) => {
        for (const record of records) {
          if (record.type !== "remote-log" || !record.tiered) continue;
          onStart(partitionKey(record.topicId, record.partition), record.startOffset);
        }
      },
      onRecordsDeleted: ({ key }, _request, { error, lowWatermark: offset }) => {
        if (key === undefined || error !== undefined) return;
        this.partition(key).deletions.push({ atMs: this.#nowMs, offset });
      },
    };
  }

  #watchCommits(): Invariant {
    const ofCall = new WeakMap<GroupCalled, Commit[]>();
    return {
      onGroupCall: (call) => {
        if (call.name !== "commit") return;
        const commits = call.request.offsets.map(({ offset, partition, topic }) => ({
          group: call.request.groupId,
          partition: historyKey(topic, partition),
          offset,
          calledMs: this.#nowMs,
          acknowledgedMs: NEVER,
        }));
        ofCall.set(call, commits);
        this.commits.push(...commits);
      },
      onGroupAnswer: ({ call, name, request, result }) => {
        // An offset in a transaction takes effect later or never, which B6 checks.
        if (name !== "commit" || request.transaction !== undefined) return;
        const stored = result.partitions
          .filter(({ error }) => (error ?? result.error) === undefined)
          .map(({ partition, topic }) => historyKey(topic, partition));
        for (const commit of ofCall.get(call) ?? []) {
          if (stored.includes(commit.partition)) commit.acknowledgedMs = this.#nowMs;
        }
      },
    };
  }
}

export function transactionsIn(lines: readonly HistoryLine[]): SourceTransaction[] {
  const byName = new Map<string, SourceTransaction>();
  for (const line of lines) {
    if (line.f === "txn" && line.type === "invoke" && line.excused !== true) {
      byName.set(line.txn, { name: line.txn, committedMs: NEVER, isAborted: false, records: [] });
    }
    const invoke = "of" in line ? lines[line.of] : undefined;
    const transaction = invoke && "txn" in invoke ? byName.get(invoke.txn ?? "") : undefined;
    if (transaction !== undefined) addOutcome(transaction, invoke!, line);
  }
  return [...byName.values()];
}

function addOutcome(
  transaction: SourceTransaction,
  invoke: HistoryLine,
  outcome: HistoryLine,
): void {
  if (outcome.f === "txn") {
    if (outcome.type === "ok") transaction.committedMs = outcome.t / NS_PER_MS;
    transaction.isAborted = outcome.type === "fail";
  } else if (invoke.f === "send" && invoke.type === "invoke" && "offset" in outcome) {
    const input = invoke.source && { partition: invoke.source.key, ...invoke.source };
    transaction.records.push({ partition: invoke.key, offset: outcome.offset!, input });
  }
}

export function contentOf({ headers, key, timestamp, value }: RecordFields): string {
  const pairs = headers.map((header) => [header.key, latin1(header.value)]);
  return JSON.stringify([timestamp, latin1(key), latin1(value), pairs]);
}

function latin1(bytes: Uint8Array | null): string | null {
  return bytes && Buffer.from(bytes).toString("latin1");
}

function entriesOf(batch: ObservedBatch): SourceEntry[] {
  const { baseOffset, bytes, crc } = batch;
  const producerId = isTransactionalBatch(batch) ? batch.producerId : undefined;
  const committed = markerOf(batch)?.committed;
  if (committed !== undefined) {
    const marker = committed ? "commit" : "abort";
    return [{ offset: baseOffset, crc, key: null, content: "", producerId, marker }];
  }
  return recordsOfBatch(bytes).map((record) => ({
    offset: record.offset,
    crc,
    key: latin1(record.key),
    content: contentOf(record),
    isTombstone: record.value === null,
    producerId,
  }));
}
