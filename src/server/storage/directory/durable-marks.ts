/**
 * `<log.dir>/marks` records how far each replica in the directory is known to be fsynced. LevelDB
 * may silently lose the tail of its log. A log that ends below its mark has lost batches that this
 * broker reported as durable. A mark never exceeds the fsynced offset and lags by at most a second.
 *
 * A mark also records the leader epoch of the last batch below it. The leader writes a batch's
 * epoch outside the CRC, and truncation depends on it, so a log that ends with a different epoch
 * cannot be trusted.
 *
 *   crc u32 · version i32 · count i32 · per replica: length of its key i16, key, end i64, epoch i32
 *
 * Version 1 had no epochs.
 */
import {
  readInt16,
  readInt32,
  readInt64,
  readUint32,
  text,
  writeInt16,
  writeInt32,
  writeInt64,
} from "../../../core/base/bytes.ts";
import type { LeaderEpoch, Offset } from "../../../core/model/ids.ts";
import type { Crc32c } from "../../../ports/codecs.ts";
import type { Files } from "../../../ports/files.ts";
import { Serial } from "../serial.ts";
import type { ReplicaStates } from "./replica-states.ts";

const VERSION = 2;
const VERSION_WITHOUT_EPOCHS = 1;
const HEADER_BYTES = 12;
const UNKNOWN_EPOCH: LeaderEpoch = -1;

export interface DurableMark {
  /** Exclusive. */
  readonly end: Offset;
  /** The epoch of the batch that ends there, or -1 if it is unknown or there is no such batch. */
  readonly epoch: LeaderEpoch;
}

const NO_MARK: DurableMark = { end: 0, epoch: UNKNOWN_EPOCH };

/** Undefined if the bytes are damaged. */
export function decodeMarks(
  bytes: Uint8Array,
  crc32c: Crc32c,
): Map<string, DurableMark> | undefined {
  if (bytes.length < HEADER_BYTES) return undefined;
  if (crc32c(bytes.subarray(4)) >>> 0 !== readUint32(bytes, 0)) return undefined;
  const version = readInt32(bytes, 4);
  if (version !== VERSION && version !== VERSION_WITHOUT_EPOCHS) return undefined;
  const marks = new Map<string, DurableMark>();
  const count = readInt32(bytes, 8);
  let at = HEADER_BYTES;
  for (let index = 0; index < count; index++) {
    const length = readInt16(bytes, at);
    const key = text(bytes.subarray(at + 2, at + 2 + length));
    at += 2 + length;
    const epoch = version === VERSION ? readInt32(bytes, at + 8) : UNKNOWN_EPOCH;
    marks.set(key, { end: readInt64(bytes, at), epoch });
    at += version === VERSION ? 12 : 8;
  }
  return marks;
}

/** Runs every second for all replicas, so it allocates no buffer for a key. Keys are ASCII. */
export function encodeMarks(marks: ReadonlyMap<string, DurableMark>, crc32c: Crc32c): Uint8Array {
  let size = HEADER_BYTES;
  for (const key of marks.keys()) size += 2 + key.length + 12;
  const bytes = new Uint8Array(size);
  writeInt32(bytes, 4, VERSION);
  writeInt32(bytes, 8, marks.size);
  let at = HEADER_BYTES;
  for (const [key, { end, epoch }] of marks) {
    writeInt16(bytes, at, key.length);
    for (let index = 0; index < key.length; index++) bytes[at + 2 + index] = key.charCodeAt(index);
    writeInt64(bytes, at + 2 + key.length, end);
    writeInt32(bytes, at + 2 + key.length + 8, epoch);
    at += 2 + key.length + 12;
  }
  writeInt32(bytes, 0, crc32c(bytes.subarray(4)));
  return bytes;
}

export interface DurableMarksOptions {
  readonly files: Files;
  readonly crc32c: Crc32c;
  readonly path: string;
}

export class DurableMarks {
  readonly #options: DurableMarksOptions;
  readonly #marks: Map<string, DurableMark>;
  readonly #serial = new Serial();
  #scheduled: Promise<void> | undefined;
  #changed = false;
  /** The file exists but failed its CRC, so the marks are unknown. */
  readonly damaged: boolean;
  /** The file was missing or damaged, so a replica without a mark may have had records. */
  readonly areUnknown: boolean;

  private constructor(options: DurableMarksOptions, bytes: Uint8Array | undefined) {
    const marks = bytes && decodeMarks(bytes, options.crc32c);
    this.#options = options;
    this.#marks = marks ?? new Map();
    this.areUnknown = marks === undefined;
    this.damaged = this.areUnknown && bytes !== undefined;
  }

  static async open(options: DurableMarksOptions): Promise<DurableMarks> {
    return new DurableMarks(options, await options.files.read(options.path));
  }

  /** Replaces unknown marks with the offsets that the replica states show to have been fsynced. */
  restoreFrom(states: Pick<ReplicaStates, "get" | "replicas">): void {
    if (!this.areUnknown) return;
    for (const replica of states.replicas()) {
      const { head, highWatermark } = states.get(replica);
      if (head?.cut !== null) continue;
      const isStrict = head.journalId !== undefined || head.syncsEveryWrite === true;
      this.expect(replica, Math.max(head.cleanEnd ?? 0, isStrict ? highWatermark : 0));
    }
  }

  /** At 0 if nothing was ever fsynced. */
  get(replica: string): DurableMark {
    return this.#marks.get(replica) ?? NO_MARK;
  }

  replicas(): readonly string[] {
    return [...this.#marks.keys()];
  }

  set(replica: string, { end, epoch }: DurableMark): void {
    const old = this.#marks.get(replica);
    if (old?.end === end && old.epoch === epoch) return;
    this.#marks.set(replica, { end, epoch });
    this.#changed = true;
  }

  /**
   * For a replica that lost data below its mark. The offset stays until the replica has caught up,
   * but the epoch is cleared, because the refetched batches may come from another leader.
   */
  forgetEpoch(replica: string): void {
    const { end } = this.get(replica);
    if (end > 0) this.set(replica, { end, epoch: UNKNOWN_EPOCH });
  }

  /** Raises the mark to an offset that the log reached, but may no longer reach. */
  expect(replica: string, end: Offset): void {
    if (end > this.get(replica).end) this.set(replica, { end, epoch: UNKNOWN_EPOCH });
  }

  delete(replica: string): void {
    if (this.#marks.delete(replica)) this.#changed = true;
  }

  /** Resolves when the current marks, or newer ones, survive a power loss. */
  write(): Promise<void> {
    this.#scheduled ??= this.#serial.run(async () => {
      this.#scheduled = undefined;
      if (!this.#changed) return;
      this.#changed = false;
      try {
        const content = encodeMarks(this.#marks, this.#options.crc32c);
        await this.#options.files.replace(this.#options.path, content);
      } catch (error) {
        this.#changed = true;
        throw error;
      }
    });
    return this.#scheduled;
  }
}
