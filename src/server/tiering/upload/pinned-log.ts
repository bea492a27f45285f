/**
 * A leader's log as its uploads see it. While a backup has pinned the log, it keeps the start that it had
 * then. Deletions take effect for clients at once, and their records stay on the disk for the upload.
 */
import type { StoredRemoteLog } from "../../../core/metadata/remote-logs.ts";
import type { LeaderEpoch, Offset } from "../../../core/model/ids.ts";
import { LeaderEpochs } from "../../../core/replica/leader-epochs.ts";
import { HOLD_MS } from "../../../core/tier/retention-hold.ts";
import type { LocalLog } from "../../../core/tier/upload-rules.ts";
import type { Clock } from "../../../ports/clock.ts";
import type { LeaderReplica } from "../../replication/leader-replica.ts";
import type { PartitionLog } from "../../storage/log-api.ts";

export interface PinnedLogOptions {
  readonly clock: Pick<Clock, "monotonicMs">;
  readonly runningBackupId: () => string | undefined;
  readonly remote: () => StoredRemoteLog | undefined;
}

interface Pin {
  readonly backupId: string;
  readonly sinceMs: number;
  /** The partition's start, as clients saw it. */
  readonly startOffset: Offset;
  readonly localStart: Offset;
  readonly epochs: LeaderEpochs;
}

export class PinnedLog implements LocalLog {
  readonly epochs = { epochAt: (offset: Offset): LeaderEpoch => this.#epochAt(offset) };
  readonly #leader: LeaderReplica;
  readonly #options: PinnedLogOptions;
  #pin: Pin | undefined;

  constructor(leader: LeaderReplica, options: PinnedLogOptions) {
    this.#leader = leader;
    this.#options = options;
    leader.log.keepFrom(() => this.#neededOffset());
  }

  get logStartOffset(): Offset {
    return this.#leader.log.keptStartOffset;
  }

  get logEndOffset(): Offset {
    return this.#leader.log.logEndOffset;
  }

  get sizeBytes(): number {
    return this.#leader.log.sizeBytes;
  }

  get segments(): LocalLog["segments"] {
    return this.#leader.log.segments;
  }

  readonly read: PartitionLog["read"] = (from, limits) =>
    this.#leader.log.read(from, { includesKept: true, ...limits });

  /** Replaces an earlier pin. Does nothing unless a backup is running. */
  pin(startOffset: Offset): void {
    const { log } = this.#leader;
    const backupId = this.#options.runningBackupId();
    if (backupId === undefined) return;
    this.#pin = {
      backupId,
      sinceMs: this.#options.clock.monotonicMs(),
      startOffset,
      localStart: log.logStartOffset,
      epochs: new LeaderEpochs(log.epochs.starts),
    };
  }

  /** Ends the present pin once `upload` has succeeded. A later attempt's pin stays. */
  async releaseAfter<Result>(upload: Promise<Result>): Promise<Result> {
    const pin = this.#pin;
    const result = await upload;
    if (this.#pin === pin) this.#pin = undefined;
    return result;
  }

  /** The remote log without the deletions since the pin. */
  asPinned(remote: StoredRemoteLog | undefined): StoredRemoteLog | undefined {
    const pin = this.#current();
    if (pin === undefined || remote?.tiered !== true) return remote;
    return { ...remote, startOffset: Math.min(remote.startOffset, pin.startOffset) };
  }

  #current(): Pin | undefined {
    if (this.#pin === undefined) return undefined;
    const { clock, runningBackupId } = this.#options;
    const { closed, log } = this.#leader;
    const isOver = closed || this.#pin.backupId !== runningBackupId();
    const isOverdue = clock.monotonicMs() - this.#pin.sinceMs >= HOLD_MS;
    if (isOver || isOverdue || log.isDiskFull) this.#pin = undefined;
    return this.#pin;
  }

  #neededOffset(): Offset {
    const pin = this.#current();
    if (pin === undefined) return Number.POSITIVE_INFINITY;
    // The log asks before each deletion, and then forgets the epochs of the deleted records.
    for (const { epoch, startOffset } of this.#leader.log.epochs.starts) {
      if (epoch > pin.epochs.latest) pin.epochs.assign(epoch, startOffset);
    }
    const remote = this.#options.remote();
    // Local retention goes on, because it deletes only what the store has.
    return Math.max(pin.localStart, remote?.tiered === true ? remote.endOffset : 0);
  }

  #epochAt(offset: Offset): LeaderEpoch {
    const { log } = this.#leader;
    const pin = this.#current();
    if (pin === undefined || offset >= log.logStartOffset) return log.epochs.epochAt(offset);
    return pin.epochs.epochAt(offset);
  }
}
