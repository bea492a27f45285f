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
import type { Openings } from "../../operations/openings.ts";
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
  readonly openings: Pick<Openings, "beforeFetch">;
  readonly settings: SharePartitionSettings;
  readonly holding: () => number;
  readonly countBytesOut: (topic: string, bytesCount: number) => void;
}

/** Caps `maxWaitMs`, as for other fetches. */
export const LONGEST_WAIT_MS = 300_000;
/** Reads of one partition in a round. It bounds the time spent on aborted or removed records. */
const READS_PER_ROUND = 16;
/**
 * How long a worker's fetch, and its later topics, wait for a partition that is preparing. A distant worker's
 * next fetch could find it preparing again. The worker itself waits 500 ms.
 */
const PREPARING_MS = 300;

export class ShareFetch {
  readonly #ports: Ports;
  readonly #options: ShareFetchOptions;
  readonly #deadlineMs: number;
  readonly #watched = new Set<SharePartition>();
  readonly #wakers = new Set<TopicPartition>();
  readonly #offering: SharePartition[] = [];
  /** By topic id. Empty without priorities. */
  readonly #ranks: ReadonlyMap<string, number>;
  readonly #targets: readonly TopicPartition[];
  readonly #patientUntilMs: number;
  #readyCount = 0;
  /** The last round has found nothing more in the topics before this one. */
  #passedRank = 0;
  #awaitsPreparing = false;
  #isFinished = false;
  #isWoken = false;
  #resume: (() => void) | undefined;

  constructor(ports: Ports, options: ShareFetchOptions) {
    this.#ports = ports;
    this.#options = options;
    const waitMs = Math.min(Math.max(0, options.request.maxWaitMs), LONGEST_WAIT_MS);
    const nowMs = ports.clock.monotonicMs();
    const { priorities } = options.request;
    this.#deadlineMs = nowMs + waitMs;
    this.#patientUntilMs = nowMs + PREPARING_MS;
    this.#ranks = new Map(priorities?.order.map((topicId, rank) => [topicId, rank]));
    this.#targets = priorities
      ? options.targets.toSorted((left, right) => this.#rankOf(left) - this.#rankOf(right))
      : options.targets;
  }

  get readyCount(): number {
    return this.#readyCount;
  }

  /** The first topic that may have ready records. It reads no log, so a topic that had none is left out. */
  readyRank(): number {
    const { partitions, request, settings } = this.#options;
    const claim = this.#claim(1);
    const first = this.#targets.find((id) => {
      const partition = partitions.peek(request.groupId, id);
      if (this.#rankOf(id) < this.#passedRank) return false;
      if (partition === undefined || partition.isPreparing) return true;
      const offset = partition.deliverable()?.nextOffset(claim, 0) ?? Infinity;
      partition.changed();
      return offset < partition.pages.endOffset(settings.isolationLevel);
    });
    return first === undefined ? (request.priorities?.order.length ?? 1) : this.#rankOf(first);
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
      const opening = this.#isFinished
        ? undefined
        : this.#options.openings.beforeFetch(this.#targets, this.#deadlineMs - clock.monotonicMs());
      if (opening !== undefined) {
        await new Promise<void>((resolve) => {
          this.#resume = resolve;
          void opening.then(() => resolve());
        });
      }
      while (!this.#isFinished) {
        this.#isWoken = false;
        const results = await this.#round();
        const untilMs = this.#awaitsPreparing ? this.#patientUntilMs : this.#deadlineMs;
        const leftMs = untilMs - clock.monotonicMs();
        if (results.length > 0 || this.#readyCount > 0 || leftMs <= 0) return results;
        if (this.#isWoken) {
          await timers.yield();
          continue;
        }
        const timer = timers.after(leftMs, () =>
          this.#awaitsPreparing ? this.#wake() : this.finish(),
        );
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
    const { request, partitions } = this.#options;
    const { groupId, maxRecords, memory, checkTopic, priorities } = request;
    // One record wakes every idle worker's watch, so each looks only at the partitions that woke it.
    const isPartial = request.isWatch === true && this.#wakers.size > 0 && !priorities;
    const targets = isPartial ? [...this.#wakers] : this.#targets;
    this.#wakers.clear();
    const wantedCount = priorities ? Math.max(1, maxRecords) : maxRecords;
    const claim = this.#claim(wantedCount);
    const results: SharePartitionResult[] = [];
    const isPatient = request.isWorker && this.#ports.clock.monotonicMs() < this.#patientUntilMs;
    let ranksCount = priorities?.count ?? Infinity;
    this.#awaitsPreparing = false;
    for (const id of targets) {
      const isServed = wantedCount > 0 && (claim.isFull || this.#readyCount >= wantedCount);
      if (isServed || this.#isFinished) break;
      const partition = partitions.open(groupId, id, checkTopic);
      if (!(partition instanceof SharePartition)) {
        results.push({ ...emptySharePartition(id), ...partition });
        continue;
      }
      this.#watched.add(partition);
      partition.waiting.add(this.#wake);
      if (request.isWorker === true) partition.admitWorkers();
      const rank = this.#rankOf(id);
      if (rank >= ranksCount) continue;
      if (this.#readyCount === 0) this.#passedRank = rank;
      if (this.#nextOffset(partition, claim, 0) !== undefined) {
        const result = await this.#acquire(id, partition, claim);
        if (result !== undefined) results.push(result);
      } else if (isPatient && partition.isPreparing) {
        this.#awaitsPreparing = true;
        ranksCount = rank + 1;
      }
    }
    if (!claim.isFull && this.#readyCount === 0 && !this.#awaitsPreparing && !this.#isFinished)
      this.#passedRank = ranksCount;
    const bytesCount = results.reduce((sum, { batches }) => sum + bytesOf(batches), 0);
    memory?.hold(bytesCount);
    memory?.handOver(bytesCount);
    return results;
  }

  #rankOf({ topicId }: TopicPartition): number {
    return this.#ranks.get(topicId) ?? 0;
  }

  #claim(maxRecords: number): Claim {
    const { holding, owner, request, settings } = this.#options;
    return new Claim({
      owner,
      maxRecords,
      maxBytes: Math.min(request.maxBytes, request.memory?.freeBytes() ?? Infinity),
      isRecordLimitStrict: request.isRecordLimitStrict,
      batchSize: request.batchSize,
      deliveryCountLimit: settings.deliveryCountLimit,
      isWorker: request.isWorker === true,
      isKafkaClient: request.isKafkaClient,
      holding,
    });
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
    for (let reads = 0; ;) {
      const offset = this.#nextOffset(partition, claim, floor);
      if (offset === undefined) break;
      const batches = pages.from(offset, settings.isolationLevel);
      if (batches !== undefined && request.isWatch === true) {
        // A member without credit gets no offer, which would make a free member wait.
        if (request.maxRecords === 0) {
          this.#readyCount++;
          break;
        }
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
        if (leader.unifiedLog.at(offset) === undefined) break;
        await pages.load(offset, settings.isolationLevel, request.memory);
      } catch (thrown) {
        if (offset < leader.unifiedLog.logStartOffset || wasTieredAway(leader, offset, thrown))
          continue;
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
