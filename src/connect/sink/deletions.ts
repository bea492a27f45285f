/**
 * Brokers keep a tombstone for a known time, and then remove it without a trace. So each position has the
 * time at which the sink last had the whole partition. If that is longer ago, and compaction has removed
 * records beyond the position, the sink stops.
 */
import { EXCLUDED_GROUPS, isExcluded } from "../../core/config/hold-exclusions.ts";
import { UNREAD_HOLD_MS } from "../../core/model/retention-hold.ts";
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
  readonly #groupId: string;
  /** `holdMs` is how much longer a tombstone stays that the group has not read. */
  readonly #settings = new Map<string, { readonly retentionMs: number; readonly holdMs: number }>();
  #settingsDueMs = 0;
  /** The lanes for which the group has held nothing, as after its deletion or a restore of the target. */
  readonly #unheld = new Set<Lane>();

  constructor(context: Context, target: Target, lanes: readonly Lane[], groupId: string) {
    this.#context = context;
    this.#target = target;
    this.#lanes = lanes;
    this.#groupId = groupId;
  }

  async start(): Promise<void> {
    await this.#readSettings();
    const partitions = this.#lanes.map(({ partition, topic }) => ({ topic, partition }));
    const committed = await this.#context.admin.listGroupOffsets(this.#groupId, { partitions });
    for (const [at, lane] of this.#lanes.entries()) {
      const { offset } = committed[at]!;
      const isLate = Date.now() - lane.currentMs > this.#settings.get(lane.topic)!.retentionMs;
      if (isLate && lane.offset > 0 && (offset < 0 || offset > lane.offset)) this.#unheld.add(lane);
    }
  }

  /** A commit would make the next start believe that the group had held the lane's tombstones all along. */
  mayCommit(lane: Lane): boolean {
    return !this.#unheld.has(lane);
  }

  /** `compactedEnds` has the end of the last batch that was read with records missing. */
  async check(compactedEnds: ReadonlyMap<Lane, number>): Promise<void> {
    await this.#readSettings();
    for (const [lane, end] of compactedEnds) {
      const { currentMs, offset, partition, topic } = lane;
      const { holdMs, retentionMs } = this.#settings.get(topic)!;
      const keptMs = retentionMs + (this.#unheld.has(lane) ? 0 : holdMs);
      if (offset === 0 || end <= offset || Date.now() - currentMs <= keptMs) continue;
      throw stopped(
        `the sink last had all of ${topic}-${partition} at ${new Date(currentMs).toISOString()}, and compaction may have removed deletions since, because they stay for ${keptMs} ms. To go on although deleted rows may stay, raise the topic's delete.retention.ms above the time since then. To store all that the topic has now, ${this.#target.howToForget(lane, "topic")}`,
      );
    }
  }

  /** Adds each lane that has a new time to the chunk, so that the target stores it. */
  async renew(chunk: Chunk): Promise<Chunk> {
    const renewed = new Map(chunk);
    for (const [lane, { end, ms }] of this.#marks) {
      if (lane.offset < end) continue;
      this.#marks.delete(lane);
      this.#unheld.delete(lane);
      lane.currentMs = ms;
      if (!renewed.has(lane)) renewed.set(lane, { entries: [], end: lane.offset });
    }
    const ms = Date.now();
    const due = this.#lanes.filter(
      (lane) =>
        !this.#marks.has(lane) &&
        ms - lane.currentMs > this.#settings.get(lane.topic)!.retentionMs * RENEWAL_SHARE,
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
      const { source, value } = entries.find(({ key }) => key === "delete.retention.ms")!;
      const excluded = entries.find(({ key }) => key === EXCLUDED_GROUPS)?.value;
      const isHeld = source === "DEFAULT_CONFIG" && !isExcluded(excluded, this.#groupId);
      this.#settings.set(topics[at]!, { retentionMs: +value, holdMs: isHeld ? UNREAD_HOLD_MS : 0 });
    }
    this.#settingsDueMs = performance.now() + SETTINGS_MS;
  }
}
