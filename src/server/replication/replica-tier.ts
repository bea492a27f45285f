/** The rules of tiered storage for one replica: what it may delete, and where its log may restart. */

import type { TopicConfig } from "../../core/config/topic-config.ts";
import { isRecoveryBetweenEpochs } from "../../core/metadata/recoveries.ts";
import type { RemoteLog } from "../../core/metadata/remote-logs.ts";
import { OttlaError } from "../../core/model/errors.ts";
import type { LeaderEpoch, Offset } from "../../core/model/ids.ts";
import { continuesRemote } from "../../core/tier/joining.ts";
import type { PartitionLog, ReplicaName } from "../storage/log-api.ts";
import { Serial } from "../storage/serial.ts";
import type { RemotePart, RemoteTier, RestartPoint } from "./remote-part.ts";
import type { TieredRecords } from "./unified-log.ts";

export interface TierOwner {
  readonly tier: RemoteTier;
  /** The partition's remote log, if it is tiered. */
  tieredLogOf(name: ReplicaName): RemoteLog | undefined;
}

interface TieredReplica {
  readonly name: ReplicaName;
  readonly log: PartitionLog | undefined;
  wakeReaders(): void;
}

export class ReplicaTier implements TieredRecords {
  readonly #owner: TierOwner;
  readonly #replica: TieredReplica;
  #remote: RemotePart | undefined;
  #retentions: Serial | undefined;
  #skippedInEpoch: LeaderEpoch | undefined;
  #closed = false;

  constructor(owner: TierOwner, replica: TieredReplica) {
    this.#owner = owner;
    this.#replica = replica;
  }

  get fetchMaxWaitMs(): number {
    return this.#owner.tier.settings().fetchMaxWaitMs;
  }

  committed(): RemoteLog | undefined {
    return this.#owner.tieredLogOf(this.#replica.name);
  }

  remote(): RemotePart {
    if (this.#closed) throw new OttlaError("CLOSED", "the replica was closed");
    const replica = this.#replica;
    this.#remote ??= this.#owner.tier.open(replica.name, {
      committed: () => this.committed(),
      localStart: () => replica.log?.logStartOffset ?? 0,
      onLoaded: () => replica.wakeReaders(),
    });
    return this.#remote;
  }

  /** A partition that is tiered again later may have other records at the same offsets. */
  onRemoteLogChanged(): void {
    if (this.committed() === undefined) this.#forget();
  }

  close(): void {
    this.#closed = true;
    this.#forget();
  }

  /** The bucket wins: a log that does not continue it must restart at its end before it leads. */
  mustRestart(log: PartitionLog): boolean {
    const committed = this.committed();
    // A diverged replica's records are saved from a copy of its broker that has no store.
    if (!this.#owner.tier.hasStore && this.#predatesRecovery(log)) return false;
    return committed !== undefined && !continuesRemote(log, committed);
  }

  /**
   * Where a log from before a recovery leaves the tiered one, which its leader's local log may no longer
   * show. Infinity for other logs, and undefined until the store has answered.
   */
  divergesAt(log: PartitionLog): Offset | undefined {
    if (!this.#predatesRecovery(log)) return Number.POSITIVE_INFINITY;
    const next = this.remote().outline?.epochs.find(({ epoch }) => epoch > log.epochs.latest);
    if (next === undefined) this.remote().refreshOutline();
    return next?.startOffset;
  }

  #predatesRecovery({ epochs, logStartOffset, logEndOffset }: PartitionLog): boolean {
    const { lastEpoch = epochs.latest } = this.committed() ?? {};
    return logStartOffset < logEndOffset && isRecoveryBetweenEpochs(epochs.latest, lastEpoch);
  }

  /** The restart for `mustRestart`. It does not depend on the store. */
  async leaderRestart(): Promise<RestartPoint> {
    const { startOffset = 0, endOffset = 0 } = this.committed() ?? {};
    const point = await this.followerRestart(endOffset);
    return { producers: [], markers: [], ...point, offset: Math.max(startOffset, endOffset) };
  }

  /** Whether an empty follower should try to skip all tiered records (KIP-1023). True once per epoch. */
  skipsTieredRecords(log: PartitionLog, leaderEpoch: LeaderEpoch): boolean {
    if (log.logStartOffset < log.logEndOffset || this.#skippedInEpoch === leaderEpoch) return false;
    if ((this.committed()?.endOffset ?? 0) <= log.logEndOffset) return false;
    this.#skippedInEpoch = leaderEpoch;
    return this.#owner.tier.settings().followerStartsAtTieredEnd;
  }

  /**
   * Where a follower restarts if it needs nothing below `offset`: at the end of an object, whose footer
   * has the producers' last batches. Undefined if the store cannot say.
   */
  async followerRestart(offset: Offset): Promise<RestartPoint | undefined> {
    const committed = this.committed();
    if (committed === undefined) return undefined;
    const { endOffset } = committed;
    const from = this.#owner.tier.settings().followerStartsAtTieredEnd ? endOffset : offset;
    return offset <= endOffset ? await this.remote().restartPoint(from) : undefined;
  }

  /** Asks the store up to which offset `applyRetention` may delete. 0 if the log has nothing to gain. */
  async confirm(log: PartitionLog, leads: boolean): Promise<Offset> {
    const committed = this.committed();
    if (committed === undefined || committed.manifest === null) return 0;
    if (log.logStartOffset < committed.endOffset) {
      return this.#owner.tier.isVerified ? await this.remote().confirm() : 0;
    }
    // Lag metrics need the outline.
    if (leads && (this.remote().outline?.endOffset ?? 0) < committed.endOffset) {
      this.remote().refreshOutline();
    }
    return 0;
  }

  /** A topic that uploads deletes only what the store holds, and what is below its log start. */
  applyRetention(
    log: PartitionLog,
    { tiering }: TopicConfig,
    at: {
      readonly nowMs: number;
      readonly highWatermark: Offset;
      readonly confirmedEnd: Offset;
      readonly isHeld: boolean;
    },
  ): Promise<void> {
    const { nowMs, highWatermark, confirmedEnd } = at;
    // Local retention goes on during a backup, because it deletes only what the store has.
    const deletableEnd = at.isHeld ? 0 : highWatermark;
    const committed = this.committed();
    if (tiering === undefined && committed === undefined) {
      return log.applyRetention(nowMs, deletableEnd);
    }
    this.#retentions ??= new Serial();
    return this.#retentions.run(async () => {
      const isJoined = committed !== undefined && continuesRemote(log, committed);
      if (isJoined) await log.raiseLogStart(Math.min(committed.startOffset, highWatermark));
      if (tiering === undefined || tiering.copyDisabled) {
        return log.applyRetention(nowMs, deletableEnd);
      }
      const storedEnd = isJoined ? Math.min(confirmedEnd, committed.endOffset) : 0;
      return log.applyRetention(nowMs, highWatermark, {
        upTo: Math.max(storedEnd, log.logStartOffset),
        retentionMs: tiering.localRetentionMs,
        retentionBytes: tiering.localRetentionBytes,
      });
    });
  }

  #forget(): void {
    this.#remote?.close();
    this.#remote = undefined;
  }
}
