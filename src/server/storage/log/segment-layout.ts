/**
 * The segments of one log, oldest first. The last one is active. Retention drops sealed segments
 * and the log cleaner replaces them, one change at a time, while appends continue.
 */
import type { Offset } from "../../../core/model/ids.ts";
import type { StateChange } from "../directory/replica-states.ts";
import type { Segment } from "../segments/segment.ts";
import { carryOutSwap, cleanedPath } from "../segments/swap.ts";
import { Serial } from "../serial.ts";
import type { LogContext } from "./log-context.ts";

export interface SwapOptions {
  readonly changes: () => readonly StateChange[];
  readonly isAborted: () => boolean;
  readonly onSwapped: () => void;
}

export class SegmentLayout {
  readonly #context: LogContext;
  readonly #serial = new Serial();
  #segments: Segment[];
  #sizeBytes: number;

  constructor(context: LogContext, segments: readonly Segment[]) {
    this.#context = context;
    this.#segments = [...segments];
    this.#sizeBytes = sizeOf(segments);
  }

  get segments(): readonly Segment[] {
    return this.#segments;
  }

  get active(): Segment {
    return this.#segments.at(-1) as Segment;
  }

  /** The total size of the batches in all segments. */
  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  /** Returns the segment that holds `offset - 1`. */
  before(offset: Offset): Segment | undefined {
    return this.#segments.findLast(({ baseOffset }) => baseOffset < offset);
  }

  push(segment: Segment): void {
    this.#segments.push(segment);
  }

  /** Counts bytes that were appended to the active segment. */
  grow(bytes: number): void {
    this.#sizeBytes += bytes;
  }

  /**
   * Stops all reads of the segments, because their directories are about to change or be reused.
   */
  release(): void {
    for (const segment of this.#segments) segment.isGone = true;
  }

  /** Replaces the segments after a truncation. */
  replaceAll(segments: readonly Segment[]): void {
    this.#segments = [...segments];
    this.#sizeBytes = sizeOf(segments);
  }

  /** Resolves when no drop or swap is in progress. */
  settled(): Promise<void> {
    return this.#serial.run(() => Promise.resolve());
  }

  /**
   * Removes the sealed segments below `offset` from the log, in one commit with `change`, and
   * returns them. The caller deletes their directories. `onCommitted` runs just before they are
   * removed.
   */
  dropBelow(
    offset: Offset,
    change: StateChange,
    onCommitted: () => void,
  ): Promise<readonly Segment[]> {
    return this.#serial.run(async () => {
      const { directory, key: replica } = this.#context;
      const count = this.#segments.findIndex(
        ({ sealed, endOffset }) => !sealed || endOffset > offset,
      );
      const dropped = this.#segments.slice(0, count);
      const drops = dropped.map(
        ({ baseOffset }) => ({ type: "drop-segment", replica, baseOffset }) as const,
      );
      await directory.states.commit([change, ...drops]);
      onCommitted();
      this.#segments = this.#segments.slice(count);
      this.#sizeBytes -= sizeOf(dropped);
      for (const segment of dropped) segment.isGone = true;
      return dropped;
    });
  }

  /**
   * Replaces `replaced` with `cleaned`, in one commit with `changes`. `cleaned` must be complete
   * and fsynced at its `.cleaned` path. Returns false, and changes nothing, if `isAborted` returns
   * true or one of the segments has left the log. `onSwapped` runs in the same turn as the
   * replacement. See `swap.ts` for the steps.
   */
  swap(
    replaced: readonly Segment[],
    cleaned: Segment,
    { changes, isAborted, onSwapped }: SwapOptions,
  ): Promise<boolean> {
    return this.#serial.run(async () => {
      const { directory, key: replica, path, pool, ports } = this.#context;
      const base = cleaned.baseOffset;
      if (isAborted() || !this.#holds(replaced)) return false;
      const swap = { base, replaced: replaced.map(({ baseOffset }) => baseOffset) };
      await directory.states.commit([
        { type: "swap", replica, swap },
        { type: "segment", replica, segment: cleaned.summary() },
        ...swap.replaced
          .filter((baseOffset) => baseOffset !== base)
          .map((baseOffset) => ({ type: "drop-segment", replica, baseOffset }) as const),
        ...changes(),
      ]);
      const paths = [...replaced.map((segment) => segment.path), cleanedPath(cleaned.path)];
      let renamed: readonly string[] = [];
      await pool.withClosed(paths, async () => {
        renamed = await carryOutSwap(ports.files, path, swap);
        const at = this.#segments.indexOf(replaced[0] as Segment);
        this.#segments.splice(at, replaced.length, cleaned);
        this.#sizeBytes += cleaned.sizeBytes - sizeOf(replaced);
        cleaned.onDisk = true;
        cleaned.sealed = true;
        for (const segment of replaced) segment.isGone = true;
        onSwapped();
      });
      await directory.states.commit([{ type: "drop-swap", replica }]);
      for (const deletedPath of renamed) await ports.files.remove(deletedPath);
      return true;
    });
  }

  #holds(segments: readonly Segment[]): boolean {
    const at = this.#segments.indexOf(segments[0] as Segment);
    return at >= 0 && segments.every((segment, index) => this.#segments[at + index] === segment);
  }
}

function sizeOf(segments: readonly Segment[]): number {
  return segments.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
}
