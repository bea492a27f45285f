/**
 * Follows the source's `__consumer_offsets` in memory. A cut has an end in each of its partitions, so the
 * source holds back its commits only while it reads offsets, however many groups it has.
 */
import { CommittedRecords } from "../../core/group/offsets-topic/committed-records.ts";
import { OttlaError } from "../../core/model/errors.ts";
import { NONE, type Offset } from "../../core/model/ids.ts";
import { OFFSETS_TOPIC } from "../../core/model/internal-topics.ts";
import { isCompacted, isTransactional, lastOffset, splitBatches } from "../../core/record/batch.ts";
import { openBatch } from "../../ports/codecs.ts";
import type { MirrorContext } from "../context.ts";
import { sourceOffsets } from "../requests.ts";
import type { Fetched, SourceTopic } from "../source/source.ts";

const LIMITS = { maxBytes: 1024 * 1024, maxWaitMs: 0 } as const;
const STALL_MS = 10_000;
const RETRY_MS = 50;

interface Partition {
  readonly partition: number;
  records: CommittedRecords;
  offset: Offset;
}

export class SourcePositions {
  readonly #context: MirrorContext;
  #partitions: readonly Partition[] = [];

  constructor(context: MirrorContext) {
    this.#context = context;
  }

  /** Undefined if no group has used the source. Rejects without the right to describe the topic. */
  async topic(): Promise<SourceTopic | undefined> {
    const { errors, topics } = await this.#context.source.describe([OFFSETS_TOPIC]);
    const error = errors.get(OFFSETS_TOPIC);
    if (error === undefined || error.code === "UNKNOWN_TOPIC_OR_PARTITION") return topics[0];
    throw new OttlaError(error.code, error.message);
  }

  /** Call it just before a cut, so that little is left that a cleaning could change. */
  async catchUp(): Promise<void> {
    const { source } = this.#context;
    const topic = await this.topic();
    if (topic === undefined) return;
    await this.#read(topic, (await sourceOffsets(source, [topic], "end")).get(OFFSETS_TOPIC) ?? []);
  }

  /** The committed records at these ends. Undefined if the source has cleaned them since. */
  async at(
    endOffsets: readonly Offset[],
  ): Promise<ReturnType<CommittedRecords["values"]> | undefined> {
    if (endOffsets.length === 0) return [];
    const topic = await this.topic();
    if (topic === undefined || !(await this.#read(topic, endOffsets))) return undefined;
    if (this.#partitions.every(({ offset, partition }) => offset === endOffsets[partition]))
      return this.#partitions.flatMap(({ records }) => records.values());
    // The source has lost records, as in a recovery.
    this.#partitions = [];
    return undefined;
  }

  /** Returns false if it met a cleaned batch. */
  async #read(
    { partitions, topicId }: SourceTopic,
    endOffsets: readonly Offset[],
  ): Promise<boolean> {
    const { ports, source } = this.#context;
    this.#partitions = partitions.map(
      (_, partition) =>
        this.#partitions[partition] ?? { partition, offset: 0, records: new CommittedRecords() },
    );
    const isBehind = ({ offset, partition }: Partition): boolean =>
      offset < (endOffsets[partition] ?? 0);
    const resumed = new Set(this.#partitions.filter(({ offset }) => offset > 0));
    let isIntact = true;
    let progressMs = ports.clock.monotonicMs();
    const take = async (one: Partition, fetched: Fetched | undefined): Promise<void> => {
      if (fetched && "error" in fetched)
        throw new OttlaError(fetched.error.code, fetched.error.message);
      for (const batch of fetched && "records" in fetched ? splitBatches(fetched.records) : []) {
        if (!isBehind(one)) return;
        const { header } = batch;
        // Here, only a cleaning gives a producer a plain batch.
        if (isCompacted(header) || (header.producerId >= 0 && !isTransactional(header))) {
          isIntact = false;
          // The marker or tombstone of a record that was read earlier may be gone.
          if (resumed.delete(one)) {
            Object.assign(one, { offset: 0, records: new CommittedRecords() });
            return;
          }
        }
        if (header.recordsCount > 0 && header.baseOffset >= one.offset)
          one.records.addBatch(batch, await openBatch(batch, ports.codecs));
        one.offset = lastOffset(header) + 1;
        progressMs = ports.clock.monotonicMs();
      }
    };
    while (this.#partitions.some(isBehind)) {
      const stalledMs = ports.clock.monotonicMs() - progressMs;
      if (stalledMs > RETRY_MS) await ports.timers.sleep(RETRY_MS);
      if (stalledMs > STALL_MS)
        throw new OttlaError(
          "REQUEST_TIMED_OUT",
          `the source sends no records of ${OFFSETS_TOPIC}`,
        );
      const byLeader = Map.groupBy(
        this.#partitions.filter(isBehind),
        ({ partition }) => partitions[partition]?.leader ?? NONE,
      );
      const fixed = {
        topic: OFFSETS_TOPIC,
        topicId,
        leaderEpoch: NONE,
        lastFetchedEpoch: NONE,
        maxBytes: LIMITS.maxBytes,
      };
      const fetches = [...byLeader].map(async ([leader, own]) => {
        const positions = own.map(({ offset, partition }) => ({ offset, partition, ...fixed }));
        return { own, ...(await source.fetch(leader, positions, LIMITS)) };
      });
      for (const { own, partitions: fetched } of await Promise.all(fetches))
        for (const [at, one] of own.entries()) await take(one, fetched[at]);
    }
    return isIntact;
  }
}
