import type { Batch } from "../../../core/record/batch.ts";
import type { WriteOperation } from "../../../ports/key-value-store.ts";
import type { LogContext } from "../log/log-context.ts";
import { type BatchToStore, writeOf } from "./entries.ts";
import { barrier, type Segment } from "./segment.ts";

/** Fills the database of a cleaned segment. */
export class CleanedWriter {
  readonly #context: LogContext;
  readonly #segment: Segment;
  readonly #path: string;
  #pending: BatchToStore[] = [];
  #pendingBytes = 0;

  constructor(context: LogContext, segment: Segment, path: string) {
    this.#context = context;
    this.#segment = segment;
    this.#path = path;
  }

  get pendingBytes(): number {
    return this.#pendingBytes;
  }

  /** The segment's size so far, including the bytes already written. */
  get draftBytes(): number {
    return this.#segment.sizeBytes;
  }

  add(batch: Batch): void {
    const timeIndex = this.#segment.add(batch, this.#segment.createdMs);
    this.#pending.push({ batch, timeIndex });
    this.#pendingBytes += batch.bytes.length;
  }

  async write(): Promise<void> {
    const { operations } = writeOf(this.#pending, this.#context);
    if (operations.length === 0) return;
    this.#pending = [];
    this.#context.directory.noteWritten(this.#pendingBytes);
    this.#pendingBytes = 0;
    await this.#use(operations, false);
  }

  /** Makes all that was written durable. */
  async sync(): Promise<void> {
    await this.#use([barrier(this.#segment.endOffset)], true);
  }

  async #use(operations: readonly WriteOperation[], sync: boolean): Promise<void> {
    await this.#context.pool.use(this.#path, { active: true, create: true }, (store) =>
      store.write(operations, { sync }),
    );
  }
}
