import { assert } from "../base/assert.ts";
import { concatBytes } from "../base/bytes.ts";
import type { SnapshotHead, SnapshotRequest } from "./messages.ts";
import { nodeKey } from "./node.ts";

/**
 * Collects the chunks of one snapshot from one leader. Chunks of other snapshots are not mixed in.
 */
export class SnapshotAssembly {
  readonly #key: string;
  readonly #head: SnapshotHead;
  readonly #pieces: Uint8Array[] = [];
  #receivedBytes = 0;

  constructor(message: SnapshotRequest) {
    this.#key = SnapshotAssembly.keyOf(message);
    this.#head = message.head;
  }

  static keyOf({ from, term, head }: SnapshotRequest): string {
    return `${nodeKey(from)}/${term}/${head.index}/${head.term}/${head.sizeBytes}`;
  }

  get head(): SnapshotHead {
    return this.#head;
  }

  get receivedBytes(): number {
    return this.#receivedBytes;
  }

  get isWhole(): boolean {
    return this.#receivedBytes === this.#head.sizeBytes;
  }

  isFor(message: SnapshotRequest): boolean {
    return this.#key === SnapshotAssembly.keyOf(message);
  }

  /** Adds the chunk if it is the next one and does not exceed the snapshot's size. */
  maybeAdd(message: SnapshotRequest): void {
    if (message.offset !== this.#receivedBytes) return;
    if (this.#receivedBytes + message.bytes.length > this.#head.sizeBytes) return;
    this.#pieces.push(message.bytes);
    this.#receivedBytes += message.bytes.length;
  }

  bytes(): Uint8Array {
    assert(this.isWhole, "the snapshot is complete");
    return concatBytes(this.#pieces);
  }
}
