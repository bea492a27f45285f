/**
 * Sends chunks of the newest snapshot. The snapshot is read from disk once and stays in memory
 * until no node has needed it for `IDLE_MS`.
 */

import type { RaftMessage, RaftNode } from "../../core/raft/messages.ts";
import type { SnapshotChunk, SnapshotInstall } from "../../core/raft/state.ts";
import type { Ports } from "../../ports/ports.ts";
import type { RaftLog } from "../storage/raft/raft-log.ts";

const IDLE_MS = 5_000;

export class SnapshotSender {
  readonly #ports: Ports;
  readonly #log: RaftLog;
  readonly #send: (message: RaftMessage) => boolean;
  readonly #onDamaged: () => void;
  #held:
    | { readonly index: number; readonly read: Promise<SnapshotInstall | undefined> }
    | undefined;
  #usedMs = 0;

  /** `onDamaged` must take a new snapshot, because followers are waiting for one. */
  constructor(
    ports: Ports,
    log: RaftLog,
    callbacks: {
      readonly send: (message: RaftMessage) => boolean;
      readonly onDamaged: () => void;
    },
  ) {
    this.#ports = ports;
    this.#log = log;
    this.#send = callbacks.send;
    this.#onDamaged = callbacks.onDamaged;
  }

  send(self: RaftNode, chunk: SnapshotChunk): void {
    const { to, term, head, offset, sizeBytes } = chunk;
    this.#usedMs = this.#ports.clock.monotonicMs();
    if (this.#held?.index !== head.index) {
      this.#held = { index: head.index, read: this.#log.readSnapshot() };
    }
    this.#held.read.then(
      (snapshot) => {
        if (snapshot === undefined) {
          this.#held = undefined;
          this.#ports.logger.error("The metadata snapshot is damaged; taking a new one", {
            index: head.index,
          });
          this.#onDamaged();
          return;
        }
        // A newer snapshot has replaced this one. The core will request chunks of the newer one.
        if (snapshot.head.index !== head.index) return;
        const bytes = snapshot.bytes.subarray(offset, offset + sizeBytes);
        this.#send({ type: "snapshot-request", from: self, to, term, head, offset, bytes });
      },
      (error: unknown) => {
        this.#held = undefined;
        this.#ports.logger.warn("Failed to send the metadata snapshot", { error });
      },
    );
  }

  forgetIdle(nowMs: number): void {
    if (this.#held !== undefined && nowMs - this.#usedMs > IDLE_MS) this.#held = undefined;
  }
}
