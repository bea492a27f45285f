/** Advances a log's start offset, on request or by retention, and deletes the segments below it. */
import type { Offset } from "../../model/ids.ts";
import type { ReplicaHead, StateChange } from "../directory/replica-states.ts";
import { raiseEpochStart, removeDirectory } from "./log-loading.ts";
import type { LogParts, LogWriter } from "./log-writer.ts";
import { expiredCount } from "./retention-policy.ts";

export class LogRetention {
  readonly #parts: LogParts;
  readonly #writer: LogWriter;
  readonly #isTruncating: () => boolean;

  constructor(parts: LogParts, writer: LogWriter, isTruncating: () => boolean) {
    this.#parts = parts;
    this.#writer = writer;
    this.#isTruncating = isTruncating;
  }

  /** See `PartitionLog.raiseLogStart`. */
  async raiseLogStart(offset: Offset): Promise<void> {
    const { health, state } = this.#parts;
    health.assertUsable();
    if (offset <= state.logStartOffset) return;
    state.assertInRange(offset);
    // After a crash, a log must never end below its start.
    if (offset > this.#writer.flushedEnd) await this.#writer.flush();
    await this.#writer.exclusively(async () => {
      if (offset <= state.logStartOffset) return;
      state.assertInRange(offset);
      if (offset > this.#writer.storedEnd) await this.#writer.storeJournaled();
      await this.#dropBelow(offset);
    });
  }

  /** See `PartitionLog.applyRetention`. */
  async apply(nowMs: number, highWatermark: Offset): Promise<void> {
    const { health, state } = this.#parts;
    const { layout } = state;
    const writer = this.#writer;
    health.assertUsable();
    if (this.#isTruncating()) return;
    const deletes = state.config.cleanupPolicy.includes("delete");
    const expired =
      deletes &&
      layout.active.endOffset <= highWatermark &&
      expiredCount([layout.active], state.config, { nowMs, logBytes: 0 }) === 1;
    if (writer.rollIfDue(nowMs, expired)) await writer.flush();
    if (!deletes) return;
    await writer.exclusively(async () => {
      // Under steady load the writer is never idle, and may not have sealed the rolled segment yet.
      if (writer.isSealNext) await writer.writeNext();
      const droppable = layout.segments.filter(
        (segment) => segment.sealed && segment.endOffset <= highWatermark,
      );
      const count = expiredCount(droppable, state.config, { nowMs, logBytes: layout.sizeBytes });
      // DeleteRecords keeps the active segment even if all of it is below the start. It is dropped
      // here once it is sealed.
      const start = Math.max(state.logStartOffset, droppable[count - 1]?.endOffset ?? 0);
      const [first] = droppable;
      if (first !== undefined && first.endOffset <= start) await this.#dropBelow(start);
    });
  }

  async #dropBelow(offset: Offset): Promise<void> {
    const { context, health, state } = this.#parts;
    const head: ReplicaHead = { ...state.head, logStartOffset: offset };
    const change: StateChange = { type: "head", replica: context.key, head };
    // The new start becomes visible only once it is on disk. A deletion is acknowledged when all
    // replicas report it, and a crash must not undo it.
    const dropped = await state.layout.dropBelow(offset, change, () => {
      state.head = head;
    });
    raiseEpochStart(state.epochs, offset, state.logEndOffset);
    const aborts = state.droppingAborts();
    if (aborts.length > 0) health.inBackground(context.directory.states.commit(aborts));
    for (const { path } of dropped) health.inBackground(removeDirectory(context, path));
  }
}
