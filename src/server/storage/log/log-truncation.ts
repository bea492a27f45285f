/**
 * Truncates a log or resets it to an offset. The intent is stored first and the log is then
 * reloaded, so a truncation runs the same code whether or not a crash interrupts it.
 */
import { assert } from "../../../core/base/assert.ts";
import { OttlaError } from "../../../core/model/errors.ts";
import type { Offset } from "../../../core/model/ids.ts";
import type { ProducerState } from "../../../core/replica/producer-states.ts";
import type { ReplicaHead, StateChange } from "../directory/replica-states.ts";
import type { LogCompaction } from "./log-compaction.ts";
import { loadLog } from "./log-loading.ts";
import type { LogParts, LogWriter } from "./write/log-writer.ts";

export class LogTruncation {
  readonly #parts: LogParts;
  readonly #writer: LogWriter;
  readonly #compaction: LogCompaction;
  #running: Promise<void> | undefined;

  constructor(parts: LogParts, writer: LogWriter, compaction: LogCompaction) {
    this.#parts = parts;
    this.#writer = writer;
    this.#compaction = compaction;
  }

  /** While a truncation runs, appends are forbidden and reads from disk wait. */
  get isRunning(): boolean {
    return this.#running !== undefined;
  }

  /** Resolves when the running truncation ends, even if it fails. Undefined if none is running. */
  ended(): Promise<void> | undefined {
    return this.#running?.catch(() => undefined);
  }

  async truncateTo(offset: Offset): Promise<void> {
    const { health, state, reads } = this.#parts;
    health.assertUsable();
    if (offset >= state.logEndOffset) return;
    await this.#run(async () => {
      // No batch is kept, and an empty log must start where it ends.
      if (offset <= state.logStartOffset) {
        return this.#emptiedAt(offset, state.producers.asOf(offset));
      }
      const limits = { maxBytes: 1, upTo: Number.MAX_SAFE_INTEGER };
      const cached = state.cache.read(offset, limits.maxBytes, limits.upTo);
      const [holder] = cached ?? (await reads.read(offset, limits));
      assert(holder !== undefined, `no batch holds offset ${offset} below the log end`);
      const { baseOffset } = holder.header;
      return { ...state.head, cut: { offset: baseOffset, reset: false, keepsMark: false } };
    });
  }

  async resetTo(offset: Offset, producers: readonly ProducerState[]): Promise<void> {
    this.#parts.health.assertUsable();
    await this.#run(async () => this.#emptiedAt(offset, producers));
  }

  #emptiedAt(offset: Offset, producers: readonly ProducerState[]): ReplicaHead {
    const { context, state } = this.#parts;
    const keepsMark = this.#writer.flushedEnd < context.directory.marks.get(context.key).end;
    const cut = { offset, reset: true, keepsMark, producers };
    return { ...state.head, logStartOffset: offset, cut };
  }

  async #run(plan: () => Promise<ReplicaHead>): Promise<void> {
    await this.#writer.flush();
    this.#parts.health.assertUsable();
    assert(this.#running === undefined, "one truncation at a time");
    this.#running = this.#compaction
      .stop()
      // No segment is rolled from here on. One that was rolled must be sealed while it still exists.
      .then(() => this.#writer.drained())
      .then(() =>
        this.#writer.exclusively(async () => {
          // The intent voids the log's journal entries, including those below the cut.
          await this.#writer.storeJournaled();
          await this.#carryOut(await plan());
        }),
      )
      .finally(() => {
        this.#running = undefined;
      });
    await this.#running;
  }

  async #carryOut(head: ReplicaHead): Promise<void> {
    const { context, health, state } = this.#parts;
    const { directory, key } = context;
    const end = head.cut?.offset ?? state.logEndOffset;
    state.saveHighWatermark(Math.min(state.savedHighWatermark, end));
    const intended: ReplicaHead = { ...head, cleanEnd: null };
    const changes: StateChange[] = [{ type: "head", replica: key, head: intended }];
    // Batches that are appended in place of cleaned ones are dirty.
    if ((directory.states.get(key).cleanedOffset ?? 0) > end) {
      changes.push({ type: "drop-cleaned", replica: key });
    }
    try {
      await directory.states.commit(changes);
      await health.backgroundSettled();
      state.layout.release();
      const result = await loadLog(context, "tail");
      if (result.type === "damaged") throw new OttlaError("CORRUPT_MESSAGE", result.reason);
      state.reload(result.log);
      this.#writer.restartAt(result.log.logEndOffset);
    } catch (error) {
      this.#writer.limitDurableEnd(end);
      health.fail(error);
      throw error;
    }
  }
}
