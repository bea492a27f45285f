/**
 * Which checkpoints a directory's replicas have on disk. One scan at the start fills it, so that
 * loading thousands of replicas takes no database read for each.
 */
import type { Offset } from "../../../core/model/ids.ts";

/** A larger checkpoint is read when it is needed. Without producers, one has about 300 bytes. */
const KEPT_VALUE_BYTES = 4 * 1024;

export class CheckpointIndex {
  /** Ascending. */
  readonly #offsets = new Map<string, Offset[]>();
  /** The stored value of each replica's last checkpoint, until it is taken or may have changed. */
  readonly #lastValues = new Map<string, Uint8Array>();

  /** Adds a checkpoint that the scan found. A replica's checkpoints come in ascending order. */
  found(replica: string, offset: Offset, value: Uint8Array): void {
    this.add(replica, offset);
    if (value.length <= KEPT_VALUE_BYTES) this.#lastValues.set(replica, value);
  }

  add(replica: string, offset: Offset): void {
    const others = this.offsetsOf(replica).filter((each) => each !== offset);
    const offsets = [...others, offset].sort((one, other) => one - other);
    this.#set(replica, offsets);
  }

  drop(replica: string, offset: Offset): void {
    const offsets = this.offsetsOf(replica).filter((each) => each !== offset);
    this.#set(replica, offsets);
  }

  forget(replica: string): void {
    this.#set(replica, []);
  }

  /** Ascending. */
  offsetsOf(replica: string): readonly Offset[] {
    return this.#offsets.get(replica) ?? [];
  }

  /** Returns the value that the scan found, once. Undefined if it must be read from disk. */
  takeValue(replica: string, offset: Offset): Uint8Array | undefined {
    const value = this.#lastValues.get(replica);
    this.#lastValues.delete(replica);
    return this.offsetsOf(replica).at(-1) === offset ? value : undefined;
  }

  #set(replica: string, offsets: Offset[]): void {
    this.#lastValues.delete(replica);
    if (offsets.length === 0) this.#offsets.delete(replica);
    else this.#offsets.set(replica, offsets);
  }
}
