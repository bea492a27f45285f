/**
 * One share fetch. It acquires last: after its acknowledgements are committed, and only records that
 * it has read and will send. A lock on a record that is not sent would cost that record a delivery.
 * A watch takes the same steps, but ends with an offer instead of locks.
 */

import type { Offset, TopicPartition } from "../../../core/model/ids.ts";
import type { Batch } from "../../../core/record/batch.ts";
import { Claim } from "../../../core/share-partition/claim.ts";
import type { SharePartitionSettings } from "../../../core/share-partition/settings.ts";
import type { Acquisition } from "../../../core/share-partition/window.ts";
import type { Ports } from "../../../ports/ports.ts";
import { wasTieredAway } from "../../operations/fetch/partition-reader.ts";
import { partitionError } from "../../operations/partitions.ts";
import type { PageBatch } from "./log-pages.ts";
import {
  emptySharePartition,
  type ShareFetchRequest,
  type SharePartitionResult,
} from "./share-api.ts";
import { SharePartition } from "./share-partition.ts";
import type { SharePartitions } from "./share-partitions.ts";

export interface ShareFetchOptions {
  readonly request: ShareFetchRequest;
  readonly owner: string;
  /** In the order in which they are tried. */
  readonly targets: readonly TopicPartition[];
  readonly partitions: SharePartitions;
  readonly settings: SharePartitionSettings;
  readonly holding: () => number;
  readonly countBytesOut: (topic: string, bytesCount: number) => void;
}

/** Caps `maxWaitMs`, as for other fetches. */
export const LONGEST_WAIT_MS = 300_000;
/** Reads of one partition in a round. It bounds the time spent on aborted or removed records. */
const READS_PER_ROUND = 16;

export class ShareFetch {
  readonly #ports: Ports;
  readonly #options: ShareFetchOptions;
  readonly #deadlineMs: number;
  readonly #watched = new Set<SharePartition>();
  readonly #wakers = new Set<TopicPartition>();
  readonly #offering: SharePartition[] = [];
  #readyCount = 0;
  #isFinished = false;
  #isWoken = false;
  #resume: (() => void) | undefined;

  constructor(ports: Ports, options: ShareFetchOptions) {
    this.#ports = ports;
    this.#options = options;
    const waitMs = Math.min(Math.max(0, options.request.maxWaitMs), LONGEST_WAIT_MS);
    this.#deadlineMs = ports.clock.monotonicMs() + waitMs;
  }

  get readyCount(): number {
    return this.#readyCount;
  }

  /** The member has fetched again or is gone, so other members may be told of its records. */
  supersede(): void {
    this.finish();
    for (const partition of this.#offering.splice(0)) partition.withdrawOffer(this.#options.owner);
  }

  finish(): void {
    this.#isFinished = true;
    this.#wake();
  }

  /** The partitions with records or an error. Empty if the wait ends without any. */
  async run(): Promise<SharePartitionResult[]> {
    const { clock, timers } = this.#ports;
    try {
      while (!this.#isFinished) {
        this.#isWoken = false;
        const results = await this.#round();
        const leftMs = this.#deadlineMs - clock.monotonicMs();
        if (results.length > 0 || this.#readyCount > 0 || leftMs <= 0) return results;
        if (this.#isWoken) {
          await timers.yield();
          continue;
        }
        const timer = timers.after(leftMs, () => this.finish());
        await new Promise<void>((resolve) => {
          this.#resume = resolve;
        });
        timer.cancel();
      }
      return [];
    } finally {
      for (const partition of this.#watched) partition.waiting.delete(this.#wake);
    }
  }

  readonly #wake = (partition?: SharePartition): void => {
    this.#isWoken = true;
    if (partition !== undefined) this.#wakers.add(partition.leader.name);
    this.#resume?.();
  };

  async #round(): Promise<SharePartitionResult[]> {
    const { request, owner, partitions, settings, holding } = this.#options;
    // One record wakes every idle worker's watch, so each looks only at the partitions that woke it.
    const isPartial = request.isWatch === true && this.#wakers.size > 0;
    const targets = isPartial ? [...this.#wakers] : this.#options.targets;
    this.#wakers.clear();
    const { groupId, maxRecords, isRecordLimitStrict, memory, checkTopic } = request;
    const claim = new Claim({
      owner,
      maxRecords,
      maxBytes: Math.min(request.maxBytes, memory?.freeBytes() ?? Infinity),
      isRecordLimitStrict,
      batchSize: request.batchSize,
      deliveryCountLimit: settings.deliveryCountLimit,
      isWorker: request.isWorker === true,
      isKafkaClient: request.isKafkaClient,
      holding,
    });
    const results: SharePartitionResult[] = [];
    for (const id of targets) {
      const isServed = maxRecords > 0 && (claim.isFull || this.#readyCount >= maxRecords);
      if (isServed || this.#isFinished) break;
      const partition = partitions.open(groupId, id, checkTopic);
      if (!(partition instanceof SharePartition)) {
        results.push({ ...emptySharePartition(id), ...partition });
        continue;
      }
      this.#watched.add(partition);
      partition.waiting.add(this.#wake);
      if (request.isWorker === true) partition.admitWorkers();
      if (this.#nextOffset(partition, claim, 0) === undefined) continue;
      const result = await this.#acquire(id, partition, claim);
      if (result !== undefined) results.push(result);
    }
    const bytesCount = results.reduce((sum, { batches }) => sum + bytesOf(batches), 0);
    memory?.hold(bytesCount);
    memory?.handOver(bytesCount);
    return results;
  }

  #nextOffset(partition: SharePartition, claim: Claim, floor: Offset): Offset | undefined {
    if (claim.isFull || this.#isFinished) return undefined;
    const offset = partition.deliverable()?.nextOffset(claim, floor);
    partition.changed();
    const endOffset = partition.pages.endOffset(this.#options.settings.isolationLevel);
    if (offset === undefined || offset >= endOffset) return undefined;
    return partition.confirmLeader() ? offset : undefined;
  }

  async #acquire(
    id: TopicPartition,
    partition: SharePartition,
    claim: Claim,
  ): Promise<SharePartitionResult | undefined> {
    const { partitions, request, settings, countBytesOut } = this.#options;
    const { pages, leader } = partition;
    const { topic } = leader.name;
    const taken: Acquisition<PageBatch> = { batches: [], acquired: [] };
    // The response's batches must ascend, even if lower offsets are released during a read.
    let floor = 0;
    for (let reads = 0; ; ) {
      const offset = this.#nextOffset(partition, claim, floor);
      if (offset === undefined) break;
      const batches = pages.from(offset, settings.isolationLevel);
      if (batches !== undefined && request.isWatch === true) {
        const count = partition.offer(claim, request.maxRecords - this.#readyCount);
        if (count > 0) this.#offering.push(partition);
        this.#readyCount += count;
        break;
      }
      if (batches !== undefined) {
        partition.deliverable()?.acquire(batches, claim, partitions.nowMs(), taken);
        partition.changed();
        floor = (batches.at(-1) as PageBatch).last + 1;
        continue;
      }
      if (reads++ === READS_PER_ROUND) {
        this.#wake(partition);
        break;
      }
      try {
        // The end of a download wakes the fetch, and the other partitions go first.
        if (leader.whole.at(offset) === undefined) break;
        await pages.load(offset, settings.isolationLevel, request.memory);
      } catch (thrown) {
        if (offset < leader.whole.logStartOffset || wasTieredAway(leader, offset, thrown)) continue;
        if (taken.batches.length > 0) break;
        const error = partitionError(topic, id.partition, thrown);
        return { ...emptySharePartition(id), ...partitions.refusal(id, error) };
      }
    }
    if (taken.batches.length === 0) return undefined;
    const stored = taken.batches.map(({ batch }) => batch);
    const batches = await partitions.slicer.slice(id, stored, taken.acquired);
    countBytesOut(topic, bytesOf(batches));
    return { ...emptySharePartition(id), batches, acquired: taken.acquired };
  }
}

function bytesOf(batches: readonly Batch[]): number {
  return batches.reduce((sum, { bytes }) => sum + bytes.length, 0);
}
