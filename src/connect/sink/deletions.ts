/**
 * Compaction removes a tombstone `delete.retention.ms` after it was written, at the earliest, and leaves no
 * trace of it. So each position has the time at which the sink last had the whole partition. If that is
 * longer ago, and compaction has removed records beyond the position, the sink stops.
 */
import { type Context, stopped } from "../connector.ts";
import type { Chunk, Lane, Target } from "./target.ts";

/** A position's time is renewed after this share of `delete.retention.ms`. */
const RENEWAL_SHARE = 0.1;
const SETTINGS_MS = 60_000;

export class Deletions {
  readonly #context: Context;
  readonly #target: Target;
  readonly #lanes: readonly Lane[];
  /** The end that a partition had at a time. */
  readonly #marks = new Map<Lane, { readonly end: number; readonly ms: number }>();
  readonly #retentionsMs = new Map<string, number>();
  #settingsDueMs = 0;

  constructor(context: Context, target: Target, lanes: readonly Lane[]) {
    this.#context = context;
    this.#target = target;
    this.#lanes = lanes;
  }

  /** `compactedEnds` has the end of the last batch that was read with records missing. */
  async check(compactedEnds: ReadonlyMap<Lane, number>): Promise<void> {
    await this.#readSettings();
    for (const [lane, end] of compactedEnds) {
      const { currentMs, offset, partition, topic } = lane;
      const retentionMs = this.#retentionsMs.get(topic)!;
      if (end <= offset || Date.now() - currentMs <= retentionMs) continue;
      throw stopped(
        `the sink last had all of ${topic}-${partition} at ${new Date(currentMs).toISOString()}, and compaction may have removed deletions since, because delete.retention.ms is ${retentionMs}. To go on although deleted rows may stay, raise that setting above the time since then. To store all that the topic has now, ${this.#target.howToForget(lane, "topic")}`,
      );
    }
  }

  /** Adds each lane that has a new time to the chunk, so that the target stores it. */
  async renew(chunk: Chunk): Promise<Chunk> {
    const renewed = new Map(chunk);
    for (const [lane, { end, ms }] of this.#marks) {
      if (lane.offset < end) continue;
      this.#marks.delete(lane);
      lane.currentMs = ms;
      if (!renewed.has(lane)) renewed.set(lane, { entries: [], end: lane.offset });
    }
    const ms = Date.now();
    const due = this.#lanes.filter(
      (lane) =>
        !this.#marks.has(lane) &&
        ms - lane.currentMs > this.#retentionsMs.get(lane.topic)! * RENEWAL_SHARE,
    );
    if (due.length === 0) return renewed;
    const ends = await this.#context.admin.listOffsets(
      due.map(({ partition, topic }) => ({ topic, partition, offset: "end" })),
      { isolationLevel: "read_uncommitted" },
    );
    for (const [at, lane] of due.entries()) this.#marks.set(lane, { end: ends[at]!.offset, ms });
    return renewed;
  }

  async #readSettings(): Promise<void> {
    if (performance.now() < this.#settingsDueMs) return;
    const topics = [...new Set(this.#lanes.map(({ topic }) => topic))];
    const described = await this.#context.admin.describeConfigs(
      topics.map((name) => ({ type: "topic", name })),
    );
    for (const [at, { entries }] of described.entries()) {
      const { value } = entries.find(({ key }) => key === "delete.retention.ms")!;
      this.#retentionsMs.set(topics[at]!, Number(value));
    }
    this.#settingsDueMs = performance.now() + SETTINGS_MS;
  }
}
