/**
 * Moves a replica to another log directory. The copy grows under a name that a restart deletes,
 * while the log stays in use. The log is then closed, the copy is completed, and one rename makes it
 * the replica. A crash after the rename leaves two equal copies: see `replica-copies.ts`.
 */
import { OttlaError } from "../../../core/model/errors.ts";
import type { Files } from "../../../ports/files.ts";
import type { DataDirectory } from "../directory/data-directory.ts";
import type { ReplicaCopy } from "../directory/replica-copies.ts";
import { DELETED_SUFFIX } from "../directory/replica-names.ts";
import type { StateChange } from "../directory/replica-states.ts";
import type { LevelPartitionLog } from "../log/level-partition-log.ts";
import { segmentBase } from "../segments/keys.ts";
import type { StorePool } from "../segments/store-pool.ts";
import { SegmentCopier } from "./segment-copier.ts";

/** The log is closed once a pass has had no more than this to copy. */
const CAUGHT_UP_BYTES = 4 * 1024 * 1024;

export interface MoveHooks {
  /** Called with each chunk's size and the copy's size. It may wait, or reject to cancel. */
  onCopied(bytes: number, sizeBytes: number): Promise<void>;
  /** Runs `work` while nothing else uses the log, and opens the log again afterwards. */
  whileUnused(work: () => Promise<void>): Promise<void>;
}

export interface ReplicaMoveOptions {
  readonly files: Files;
  readonly pool: StorePool;
  readonly key: string;
  readonly from: ReplicaCopy;
  readonly to: ReplicaCopy;
}

export class ReplicaMove {
  readonly #options: ReplicaMoveOptions;
  readonly #draft: string;
  readonly #copier: SegmentCopier;

  constructor(options: ReplicaMoveOptions) {
    this.#options = options;
    this.#draft = `${options.to.path}.moving${DELETED_SUFFIX}`;
    this.#copier = new SegmentCopier(options.files, options.pool, this.#draft);
  }

  /** Copies until the copy is close to the log's end. */
  async catchUp(log: () => LevelPartitionLog, hooks: MoveHooks): Promise<void> {
    await this.removeDraft();
    await this.#options.files.makeDirectory(this.#draft);
    const onChunk = async (bytes: number): Promise<void> => {
      assertUsable(this.#options.to.directory, 0);
      await hooks.onCopied(bytes, this.#copier.sizeBytes);
    };
    for (let bytes = Number.POSITIVE_INFINITY; bytes > CAUGHT_UP_BYTES;) {
      const stored = log().segments.filter(({ onDisk }) => onDisk);
      const sources = stored.map((segment) => ({
        name: segment.path.slice(segment.path.lastIndexOf("/") + 1),
        path: segment.path,
        segment,
        use: { active: !segment.sealed, create: false, isGone: () => segment.isGone },
      }));
      bytes = await this.#copier.copy(sources, onChunk);
    }
  }

  /**
   * Closes the log with all of its batches in segments, and completes the copy. `onClosed` is called
   * once the log object may no longer be used.
   */
  async complete(log: LevelPartitionLog, onClosed: () => void): Promise<void> {
    const { files, from, key, pool, to } = this.#options;
    await log.compaction.stop();
    await log.flush();
    await log.leaveJournal();
    const segments = new Map(log.segments.map((segment) => [segment.path, segment]));
    await log.close();
    if (log.failure !== undefined) throw log.failure;
    onClosed();
    const names = (await files.list(from.path)).filter((name) => segmentBase(name) !== undefined);
    const sources = names.map((name) => {
      const path = `${from.path}/${name}`;
      return { name, path, segment: segments.get(path), use: { active: false, create: false } };
    });
    await this.#copier.copy(sources, () => Promise.resolve());
    for (const { path } of sources) await pool.close(path);
    await from.directory.states.flushHighWatermarks();
    await from.directory.marks.write();
    await to.directory.raiseFormat(from.directory.formatVersion);
    await to.directory.states.commit(await stateOf(from.directory, key));
    to.directory.marks.set(key, from.directory.marks.get(key));
    await to.directory.marks.write();
    await files.rename(this.#draft, to.path);
  }

  removeDraft(): Promise<void> {
    return this.#options.files.remove(this.#draft);
  }
}

/** Throws unless the directory works and has room for `bytes` above its reserve. */
export function assertUsable(directory: DataDirectory, bytes: number): void {
  if (directory.drive.failure !== undefined) throw directory.drive.failure;
  if (!directory.full && directory.draftBytes >= bytes) return;
  throw new OttlaError("DISK_FULL", `${directory.path} has too little free space for the replica`);
}

/** The changes that store the state of a cleanly closed replica in another directory. */
async function stateOf(
  { journal, states }: DataDirectory,
  replica: string,
): Promise<StateChange[]> {
  const { damaged, head, highWatermark, segments, swap } = states.get(replica);
  const isSettled = head === undefined || (head.cleanEnd !== null && head.cut === null);
  if (damaged || !isSettled || swap !== undefined || journal.batchesOf(replica).length > 0) {
    throw new OttlaError("KAFKA_STORAGE_ERROR", `${replica} was not closed cleanly`);
  }
  const changes: StateChange[] = [{ type: "high-watermark", replica, offset: highWatermark }];
  if (head !== undefined) {
    changes.push({ type: "head", replica, head: { ...head, journalId: undefined } });
  }
  for (const segment of segments.values()) changes.push({ type: "segment", replica, segment });
  const cleaned = await states.cleaned(replica);
  if (cleaned !== undefined) changes.push({ type: "cleaned", replica, cleaned });
  // A damaged abort or checkpoint is left out. Loading notices that, and replays the batches.
  for (const abort of (await states.aborts(replica)).values()) {
    if (abort !== undefined) changes.push({ type: "abort", replica, abort });
  }
  for (const offset of await states.checkpointOffsets(replica)) {
    const checkpoint = await states.checkpoint(replica, offset);
    if (checkpoint !== undefined) changes.push({ type: "checkpoint", replica, checkpoint });
  }
  return changes;
}
