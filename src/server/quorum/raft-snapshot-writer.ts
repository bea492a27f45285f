import { toOttlaError } from "../../core/model/errors.ts";
import { LIMITS } from "../../core/model/limits.ts";
import type { RaftEntry, SnapshotHead } from "../../core/raft/messages.ts";
import type { Raft } from "../../core/raft/raft.ts";
import type { Ports } from "../../ports/ports.ts";
import type { RaftLog } from "../storage/raft/raft-log.ts";
import type { MetadataStateMachine } from "./metadata-log.ts";
import { compactionIndex } from "./trailing-entries.ts";

/** A start replays this much in a few tens of milliseconds. */
const REPLAYED_BYTES_MIN = 512 * 1024;

export interface SnapshotSettings {
  /** Holds `raft/`, `snapshots/` and `raft-mark`. */
  readonly dataDirectory: string;
  /** Bytes of committed entries after which a snapshot is taken at the latest. */
  readonly snapshotBytes: number;
  /** Entries kept in the log before a snapshot, for slightly lagging followers. Default 1,000. */
  readonly trailingEntriesCount?: number;
}

export interface SnapshotWriterOptions extends SnapshotSettings {
  readonly stateMachine: MetadataStateMachine;
  /** The driver replaces the core when the cluster forms. */
  readonly raft: () => Raft;
  readonly isClosing: () => boolean;
}

export class SnapshotWriter {
  readonly #ports: Ports;
  readonly #log: RaftLog;
  readonly #options: SnapshotWriterOptions;
  readonly #raft: () => Raft;
  #bytesSinceSnapshot = 0;
  #snapshotSizeBytes = 0;
  #savingSnapshot = false;

  constructor(ports: Ports, log: RaftLog, options: SnapshotWriterOptions) {
    this.#ports = ports;
    this.#log = log;
    this.#options = options;
    this.#raft = options.raft;
  }

  onApplied(entry: RaftEntry): void {
    this.#bytesSinceSnapshot += entry.payload.length;
  }

  /** The state machine was replaced by a snapshot. */
  onLoaded(sizeBytes: number): void {
    this.#snapshotSizeBytes = sizeBytes;
    this.#bytesSinceSnapshot = 0;
  }

  /** A snapshot is due once the log outgrows the last one, so a start costs what the metadata does. */
  maybeTake(): void {
    const dueBytes = Math.max(REPLAYED_BYTES_MIN, this.#snapshotSizeBytes);
    if (this.#bytesSinceSnapshot >= Math.min(dueBytes, this.#options.snapshotBytes)) this.take();
  }

  take(): void {
    if (this.#savingSnapshot || this.#options.isClosing()) return;
    const head = this.#raft().snapshotHead();
    if (head === undefined) return;
    this.#bytesSinceSnapshot = 0;
    this.#savingSnapshot = true;
    this.#save(head).catch((error: unknown) => {
      if (!this.#options.isClosing()) {
        this.#ports.fatal("failed to write a metadata snapshot", error);
      }
    });
  }

  async #save(of: Omit<SnapshotHead, "sizeBytes">): Promise<void> {
    const bytes = await this.#options.stateMachine.save();
    const head = { ...of, sizeBytes: bytes.length };
    this.#snapshotSizeBytes = bytes.length;
    try {
      await this.#log.saveSnapshot({ head, bytes });
    } catch (thrown) {
      if (toOttlaError(thrown).code !== "DISK_FULL") throw thrown;
      // No data is lost, because the log keeps the entries until the next snapshot succeeds.
      this.#ports.logger.error(
        "Not enough disk space for a metadata snapshot. The metadata log will grow until space is freed",
        { directory: this.#options.dataDirectory, sizeBytes: bytes.length },
      );
      return;
    } finally {
      this.#savingSnapshot = false;
    }
    // A newer snapshot may have been installed in the meantime, and the log then starts after it.
    if (this.#options.isClosing() || this.#raft().baseIndex > head.index) return;
    const { trailingEntriesCount = LIMITS.raftTrailingEntriesCount } = this.#options;
    const index = compactionIndex(this.#raft(), head.index, trailingEntriesCount);
    const term = this.#raft().termAt(index);
    if (term === undefined) return;
    this.#raft().compact(head, index);
    await this.#log.compact({ index, term });
  }
}
