/**
 * A partition as clients see it: the tiered records, followed by the local log. Replication and
 * recovery use only the local log, whose `logStartOffset` is the local start.
 */
import type { RemoteLog } from "../../core/metadata/remote-logs.ts";
import { type LeaderEpoch, NONE, type Offset } from "../../core/model/ids.ts";
import type { EpochEnd, LeaderEpochs } from "../../core/replica/leader-epochs.ts";
import { joinedEpochs, joinedStart } from "../../core/tier/joining.ts";
import { estimatedTimestamp } from "../../core/tier/outline.ts";
import type { PartitionLog, TimestampedOffset } from "../storage/log-api.ts";
import type { LogPart, RemotePart } from "./remote-part.ts";

export interface TieredRecords {
  /** Undefined unless the partition is tiered. */
  committed(): RemoteLog | undefined;
  /** Call it only for a tiered partition. */
  remote(): RemotePart;
  /** `remote.fetch.max.wait.ms` */
  readonly fetchMaxWaitMs: number;
}

export class UnifiedLog {
  readonly #log: PartitionLog;
  readonly #tier: TieredRecords;

  constructor(log: PartitionLog, tier: TieredRecords) {
    this.#log = log;
    this.#tier = tier;
  }

  get logStartOffset(): Offset {
    return joinedStart(this.#log.logStartOffset, this.#tier.committed());
  }

  /** Undefined unless the partition is tiered. */
  get tiered(): RemoteLog | undefined {
    return this.#tier.committed();
  }

  get hasRemoteRecords(): boolean {
    return this.isRemote(this.#log.logStartOffset - 1);
  }

  get fetchMaxWaitMs(): number {
    return this.#tier.fetchMaxWaitMs;
  }

  /** Whether only the object store has the offset. */
  isRemote(offset: Offset): boolean {
    return offset < this.#log.logStartOffset && offset >= this.logStartOffset;
  }

  /**
   * The part to read `offset` from. Undefined while it is downloaded: the replica's readers are woken
   * afterwards. Throws REMOTE_OBJECT_DAMAGED.
   */
  at(offset: Offset): LogPart | undefined {
    return this.isRemote(offset) ? this.#tier.remote().at(offset) : this.#log;
  }

  /** Like `at` for a remote offset, but waits. It may also reject with REMOTE_STORAGE_UNAVAILABLE. */
  download(offset: Offset): Promise<LogPart> {
    return this.#tier.remote().load(offset);
  }

  /** -1 if only the store knows. */
  epochAt(offset: Offset): LeaderEpoch {
    return this.#epochsUpTo(offset + 1).epochAt(offset);
  }

  /**
   * Where `epoch` ends, for a client at `offset`. For a remote offset, call it once `at` has returned
   * its part.
   */
  epochEnd(epoch: LeaderEpoch, offset: Offset): EpochEnd {
    return this.#epochsUpTo(offset + 1).endOfForClient(epoch, this.#log.logEndOffset);
  }

  /** The first offset of this epoch or a later one, at least the log start. The log end if there is none. */
  epochStart(epoch: LeaderEpoch): Offset {
    const { logStartOffset } = this;
    return Math.max(logStartOffset, this.epochEnd(epoch - 1, logStartOffset).endOffset);
  }

  /** Whether `epochEnd` is exact at any offset. If not, the epochs are loaded for the next call. */
  knowsEpoch(epoch: LeaderEpoch): boolean {
    const { epochs, logStartOffset } = this.#log;
    if (!this.hasRemoteRecords || epoch >= (this.tiered?.lastEpoch ?? NONE)) return true;
    if (epoch >= (epochs.starts[0]?.epoch ?? Number.POSITIVE_INFINITY)) return true;
    const remote = this.#tier.remote();
    if ((remote.outline?.endOffset ?? 0) >= logStartOffset) return true;
    remote.refreshOutline();
    return false;
  }

  /** An estimate for a remote offset that never calls the store. -1 if there is none. */
  remoteTimestampAt(offset: Offset): number {
    const { outline } = this.#tier.remote();
    return outline === undefined ? NONE : estimatedTimestamp(outline, offset);
  }

  /** As `PartitionLog.offsetForTimestamp`. */
  offsetForTimestamp(timestamp: number, upTo: Offset): Promise<TimestampedOffset | undefined> {
    if (this.tiered === undefined) return this.#log.offsetForTimestamp(timestamp, upTo);
    return this.#search(async (from, localStart) => {
      const end = Math.min(localStart, upTo);
      const remote =
        from < end ? await this.#tier.remote().offsetForTimestamp(timestamp, from, end) : undefined;
      return remote ?? (await this.#log.offsetForTimestamp(timestamp, upTo));
    });
  }

  /** As `PartitionLog.offsetOfMaxTimestamp`, for an `upTo` at or above the tiered end. */
  offsetOfMaxTimestamp(upTo: Offset): Promise<TimestampedOffset | undefined> {
    if (this.tiered === undefined) return this.#log.offsetOfMaxTimestamp(upTo);
    return this.#search(async (from, localStart) => {
      const local = await this.#log.offsetOfMaxTimestamp(upTo);
      if (from === localStart) return local;
      const remote = await this.#tier.remote().offsetOfMaxTimestamp(from, local?.timestamp ?? 0);
      return remote ?? local;
    });
  }

  /** Searches again if records were deleted meanwhile, because they may have been in neither part. */
  async #search<Found>(
    search: (from: Offset, localStart: Offset) => Promise<Found>,
  ): Promise<Found> {
    for (;;) {
      const from = this.logStartOffset;
      const localStart = this.#log.logStartOffset;
      const isSame = (): boolean =>
        from === this.logStartOffset && localStart === this.#log.logStartOffset;
      try {
        const found = await search(from, localStart);
        if (isSame()) return found;
      } catch (error) {
        if (isSame()) throw error;
      }
    }
  }

  #epochsUpTo(endOffset: Offset): LeaderEpochs {
    const { epochs, logStartOffset } = this.#log;
    const outline = this.hasRemoteRecords ? this.#tier.remote().outline : undefined;
    const covers = outline && outline.endOffset >= Math.min(logStartOffset, endOffset);
    return covers ? joinedEpochs(outline.epochs, epochs.starts) : epochs;
  }
}
