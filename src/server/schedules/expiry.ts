/** Deletes the reservations and receipts that have ended, or whose topic is deleted, for one scheduler. */
import { NONE } from "../../core/model/ids.ts";
import { compareDue, type DuePlace } from "../../core/model/schedules.ts";
import { FIRST_PLACE, LAST_PLACE } from "../../core/schedule/index-draft.ts";
import { type Change, laneTarget } from "../../core/schedule/records.ts";
import { countOf } from "../../core/schedule/reservations.ts";
import type { SetGauge } from "../../ports/meter.ts";
import type { Scheduler } from "./scheduler.ts";

/** Half of what producers may append ahead of the index, so that deletions keep up with them. */
const BATCH_COUNT = 10_000;

export class Expiry {
  readonly #scheduler: Scheduler;
  /** No reservation of the lane lies before this place. A scan from the start would pass every deleted key. */
  readonly #from = new Map<string, DuePlace>();
  readonly #loadedOffset: number;
  #isRunning = false;

  constructor(scheduler: Scheduler) {
    this.#scheduler = scheduler;
    this.#loadedOffset = scheduler.leader.log.logEndOffset;
    scheduler.index.onExpiring = (lane, place) => this.#lower(lane, place);
  }

  tick(): void {
    const { closed, index, standby } = this.#scheduler;
    if (this.#isRunning || closed || index.offset < this.#loadedOffset) return;
    if (standby !== undefined || index.expiringCounts.size === 0) return;
    this.#isRunning = true;
    // A failure of the index or the log is reported there. The next tick starts over.
    void this.#run()
      .catch(() => this.#from.clear())
      .then(() => {
        this.#isRunning = false;
      });
  }

  /** All ids of a topic are in one partition of `__scheduled`. */
  collect(set: SetGauge): void {
    if (this.#scheduler.closed) return;
    const counts = new Map<string, number>();
    for (const [lane, count] of this.#scheduler.index.expiringCounts) {
      const { partition, topic } = laneTarget(lane);
      if (partition === NONE) counts.set(topic, count + (counts.get(topic) ?? 0));
    }
    for (const [topic, count] of counts) set("ottla_deduplication_ids", { topic }, count);
  }

  async #run(): Promise<void> {
    const scheduler = this.#scheduler;
    const { expiringCounts } = scheduler.index;
    for (let hasMore = true; hasMore;) {
      hasMore = false;
      let endOffset = 0;
      for (const lane of [...expiringCounts.keys()]) {
        const { count, tombstones } = await this.#ended(lane);
        if (tombstones.length > 0) endOffset = scheduler.append(tombstones);
        hasMore ||= count >= BATCH_COUNT;
      }
      await scheduler.indexed(endOffset);
    }
    for (const lane of this.#from.keys()) if (!expiringCounts.has(lane)) this.#from.delete(lane);
  }

  /** `count` is that of the reservations or receipts. */
  async #ended(lane: string): Promise<{ tombstones: Change[]; count: number }> {
    const { broker, index } = this.#scheduler;
    const topicId = await this.#scheduler.bind(lane);
    const isMissing = (): boolean => topicId !== undefined && !broker.image().topics.has(topicId);
    // An earlier leader's metadata may have been newer than this one's.
    const isDeleted = isMissing() && (await broker.barrier.pass()) && isMissing();
    const untilMs = isDeleted ? LAST_PLACE.dueMs - 1 : broker.now().earliestMs;
    const from = this.#from.get(lane) ?? FIRST_PLACE;
    const tombstones: Change[] = [];
    let count = 0;
    if (from.dueMs > untilMs) return { tombstones, count };
    this.#from.set(lane, LAST_PLACE);
    await index.scan(lane, from, ({ dueMs, key, offset, timing }) => {
      if (dueMs > untilMs || count >= BATCH_COUNT) {
        this.#lower(lane, { dueMs, offset });
        return false;
      }
      tombstones.push([key, null]);
      count += countOf(timing);
      return true;
    });
    return { tombstones, count };
  }

  #lower(lane: string, place: DuePlace): void {
    if (compareDue(place, this.#from.get(lane) ?? FIRST_PLACE) < 0) this.#from.set(lane, place);
  }
}
