/** Decides where one partition of a mirror starts, and which deleted offsets its copy skips. */

import { assert } from "../../../core/base/assert.ts";
import type { Offset } from "../../../core/model/ids.ts";
import { REPARTITION_TOPICS } from "../../../core/model/internal-topics.ts";
import type { CopyRules } from "./rules.ts";

/** Following the start is a mirror's only retention, so a stuck group must not fill the disks. */
const POSITIONS_WAIT_MS = 300_000;

export class LogStart {
  /** From `--start-at`. */
  readonly requested: Offset;
  /** Nothing below it is fetched. */
  floor: Offset = 0;
  /** Offsets that the source deleted before they were copied. */
  skippedCount = 0;
  /** See `CopiedTopic`. */
  purgedAtMs = -Infinity;
  readonly #rules: CopyRules;
  /** The mirror drops the records below it, whatever its retention. Never above `floor`. */
  #least: Offset = 0;
  #followed: Offset = 0;
  /** A later start of the source, which waits for the groups' positions of that time. */
  #next: { readonly offset: Offset; readonly atMs: number } | undefined;

  constructor(rules: CopyRules, requested: Offset) {
    this.#rules = rules;
    this.requested = requested;
  }

  get wanted(): Offset {
    assert(this.#least <= this.floor, "only skipped offsets force the start up");
    return Math.max(this.#least, this.#rules.followsStart ? this.#followed : 0);
  }

  onEmptyMirror(): void {
    this.floor = Math.max(this.floor, this.requested);
    this.#least = Math.max(this.#least, this.requested);
  }

  onSourceStart(offset: Offset, nowMs: number): void {
    if (offset > this.#followed) this.#next ??= { offset, atMs: nowMs };
    if (this.#next === undefined) return;
    const isOverdue = this.#rules.hasRetention && nowMs - this.#next.atMs >= POSITIONS_WAIT_MS;
    if (this.#next.atMs > this.#rules.positionsAtMs() && !isOverdue) return;
    this.#followed = this.#next.offset;
    this.#next = undefined;
  }

  /** The source starts beyond the copy's end. Returns false if the copy must stop for that. */
  skip(copiedEnd: Offset, sourceStart: Offset, nowMs: number): boolean {
    const { deleteRetentionMs, followsStart, name, skipsDeleted, wasCaughtUp } = this.#rules;
    const from = Math.max(copiedEnd, this.floor);
    assert(sourceStart > from, "a skip moves forward");
    const isLoss = copiedEnd > 0 || wasCaughtUp;
    if (isLoss && !skipsDeleted) return false;
    if (isLoss) this.skippedCount += sourceStart - from;
    this.floor = sourceStart;
    const isPurge = REPARTITION_TOPICS.test(name);
    if (isPurge) this.purgedAtMs = nowMs;
    // A streams application's copied position may be below the gap. A mirror with its own retention
    // keeps its older records too, unless the gap may have held their tombstones.
    const keepsOlder = isPurge || (!followsStart && deleteRetentionMs === Infinity);
    if (!isLoss || !keepsOlder) this.#least = sourceStart;
    return true;
  }
}
