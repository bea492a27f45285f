/** One lookup by timestamp in the store. The manifest selects the object, and its footer the block. */
import type { Offset, TopicPartition } from "../../../core/model/ids.ts";
import { isLogAppendTime, lastOffset } from "../../../core/record/batch.ts";
import type { Manifest, ObjectEntry, Span } from "../../../core/tier/manifest.ts";
import type { TimestampedOffset } from "../../storage/log-api.ts";
import { walkRecords } from "../../storage/open-batch.ts";
import { type StoreReads, unavailable } from "./store-reads.ts";

/** The first block has the record, unless the log starts inside the object. */
const LATER_BLOCKS_COUNT = 8;

export interface TimeSearchOptions {
  readonly at: TopicPartition;
  readonly manifest: Manifest;
  /** The log start. */
  readonly from: Offset;
  readonly isLate: () => boolean;
}

export class TimeSearch {
  readonly #store: StoreReads;
  readonly #options: TimeSearchOptions;

  constructor(store: StoreReads, options: TimeSearchOptions) {
    this.#store = store;
    this.#options = options;
  }

  async first(timestamp: number, upTo: Offset): Promise<TimestampedOffset | undefined> {
    const { at, manifest, from } = this.#options;
    const mayHave = (span: Span): boolean => span.maxTimestamp >= timestamp;
    for await (const object of this.#store.objects(at, manifest, [from, upTo], mayHave)) {
      const found = await this.#find(object, timestamp, timestamp);
      if (found !== undefined) return found.offset < upTo ? found : undefined;
    }
    return undefined;
  }

  /** The first record with the largest timestamp, unless that is below `least`. */
  max(least: number): Promise<TimestampedOffset | undefined> {
    const { pages, objects } = this.#options.manifest;
    return this.#maxOf([...pages, ...objects], least);
  }

  async #maxOf(spans: readonly Span[], least: number): Promise<TimestampedOffset | undefined> {
    const { at, from, manifest } = this.#options;
    let best: TimestampedOffset | undefined;
    const kept = spans.filter(({ endOffset }) => endOffset > from);
    for (const span of kept.sort((a, b) => b.maxTimestamp - a.maxTimestamp)) {
      const isEarlier = best !== undefined && span.baseOffset < best.offset;
      const needed = best === undefined ? least : best.timestamp + (isEarlier ? 0 : 1);
      if (span.maxTimestamp < needed) continue;
      const found = manifest.pages.includes(span)
        ? await this.#maxOf(await this.#store.page(at, span), needed)
        : await this.#maxIn(span as ObjectEntry, needed);
      best = found ?? best;
    }
    return best;
  }

  /** The record with the object's largest timestamp may lie below the log start. */
  async #maxIn(object: ObjectEntry, least: number): Promise<TimestampedOffset | undefined> {
    const { maxTimestamp } = object;
    return (
      (await this.#find(object, maxTimestamp, maxTimestamp)) ??
      (await this.#find(object, least, maxTimestamp))
    );
  }

  /** The first record that reaches `enough`, or else the best one that reaches `least`. */
  async #find(
    object: ObjectEntry,
    least: number,
    enough: number,
  ): Promise<TimestampedOffset | undefined> {
    const { at, from, isLate } = this.#options;
    const { blocks } = await this.#store.index(at, object);
    const left = blocks.filter(
      ({ maxTimestamp }, index) =>
        maxTimestamp >= least && (blocks[index + 1]?.baseOffset ?? object.endOffset) > from,
    );
    let best: TimestampedOffset | undefined;
    let needed = least;
    for (let count = 1; left.length > 0; count = LATER_BLOCKS_COUNT) {
      if (isLate()) throw unavailable("the lookup has timed out");
      for (const batch of await this.#store.blocks(at, object, left.splice(0, count))) {
        const { header } = batch;
        if (header.maxTimestamp < needed || lastOffset(header) < from) continue;
        const appendTime = isLogAppendTime(header) ? header.maxTimestamp : undefined;
        await walkRecords(this.#store.ports, batch, ({ offset, timestampDelta }) => {
          const timestamp = appendTime ?? header.baseTimestamp + timestampDelta;
          if (offset < from || timestamp < needed) return false;
          best = { offset, timestamp, leaderEpoch: header.leaderEpoch };
          needed = timestamp + 1;
          return needed > enough;
        });
        if (needed > enough) return best;
      }
    }
    return best;
  }
}
