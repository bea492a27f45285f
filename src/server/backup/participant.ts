/** A broker's part in a backup, as transaction coordinator and as partition leader. */
import { isBackupRunning } from "../../core/metadata/backups.ts";
import type { ItemError } from "../../core/metadata/commands.ts";
import type { MetadataImage } from "../../core/metadata/image.ts";
import { OttlaError, toOttlaError } from "../../core/model/errors.ts";
import {
  type LogIndex,
  type Offset,
  type PartitionIndex,
  partitionKey,
  type TopicId,
  type TopicPartition,
} from "../../core/model/ids.ts";
import type {
  BackupCall,
  BackupCalls,
  BackupReply,
  CaptureResult,
  CommitsReport,
  HoldCommits,
  LedPartition,
  PartitionEnd,
} from "../../core/tier/backup-messages.ts";
import type { TopicDefaults } from "../../core/tier/inherited-settings.ts";
import type { PartitionBackup } from "../../core/tier/restore-point.ts";
import type { Ports } from "../../ports/ports.ts";
import type { LeaderReplica } from "../replication/leader-replica.ts";

export interface ParticipantOptions {
  readonly image: () => MetadataImage;
  readonly topicDefaults: () => TopicDefaults;
  readonly leaderHere: (topicId: TopicId, partition: PartitionIndex) => LeaderReplica | undefined;
  readonly transactions: {
    readonly commitHold: { readonly isIdle: boolean; begin(holdMs: number): void; release(): void };
    commitReports(isAwaited: (partition: TopicPartition) => boolean): CommitsReport[];
  };
  /** Pauses the delivery of scheduled records. */
  readonly deliveryHold?: { begin(holdMs: number): void; release(): void } | undefined;
  /** Returns the log start offset. */
  readonly pin: (leader: LeaderReplica) => Offset;
  readonly capture: (leader: LeaderReplica, endOffset: Offset) => Promise<PartitionBackup>;
}

const POLL_MS = 5;
/** How long a new leader may take to open its replica and learn the high watermark. */
const LEADER_WAIT_MS = 300;
/** Well below the time after which the controller gives up on a silent broker. */
const CAPTURE_WAIT_MS = 2_000;
const CAPTURE_POLL_MS = 20;

export class BackupParticipant {
  readonly #ports: Pick<Ports, "clock" | "timers">;
  readonly #options: ParticipantOptions;
  /** The uploads for the newest cut whose results the controller has not fetched. */
  #captures = { index: 0 as LogIndex, results: new Map<string, CaptureResult>() };
  /** When each hold ends by itself, oldest first. The cuts of a backup and of standbys may overlap. */
  #holdsUntilMs: readonly number[] = [];

  constructor(ports: Pick<Ports, "clock" | "timers">, options: ParticipantOptions) {
    this.#ports = ports;
    this.#options = options;
  }

  /** Never rejects. */
  async answer(call: BackupCall): Promise<BackupReply | ItemError> {
    try {
      switch (call.name) {
        case "defaults":
          return { topic: this.#options.topicDefaults() };
        case "pin":
          return await this.#pin(call.request);
        case "hold":
          return await this.#hold(call.request);
        case "release":
          return this.#release();
        case "watermarks":
          return (await this.#settled(call.request)).map((one) => one?.highWatermark ?? null);
        case "stable-ends":
          return (await this.#settled(call.request)).map(
            (one) =>
              one && ([one.highWatermark, one.log.lastStableOffset(one.highWatermark)] as const),
          );
        case "capture":
          return await this.#capture(call.request);
        default:
          throw new OttlaError("INVALID_REQUEST", "this broker does not know the backup call");
      }
    } catch (thrown) {
      return itemOf(thrown);
    }
  }

  async #pin(partitions: readonly TopicPartition[]): Promise<(Offset | null)[]> {
    const { image, leaderHere, pin } = this.#options;
    // A pin holds only while this broker's metadata has a running backup.
    await this.#until(() => isBackupRunning(image()), LEADER_WAIT_MS);
    return partitions.map(({ partition, topicId }) => {
      const leader = leaderHere(topicId, partition);
      return leader === undefined ? null : pin(leader);
    });
  }

  async #hold({ excluded, holdMs, offline }: HoldCommits): Promise<CommitsReport[]> {
    const { transactions } = this.#options;
    const skipped = new Set<string>([...excluded, ...offline.map(keyOf)]);
    const reports = (): CommitsReport[] =>
      transactions.commitReports((at) => !skipped.has(at.topicId) && !skipped.has(keyOf(at)));
    const nowMs = this.#ports.clock.monotonicMs();
    const untilMs = Math.max(nowMs + holdMs, ...this.#holdsUntilMs);
    this.#holdsUntilMs = [...this.#holdsUntilMs.filter((ms) => ms > nowMs), untilMs];
    transactions.commitHold.begin(holdMs);
    this.#options.deliveryHold?.begin(untilMs - nowMs);
    const isQuiet = (): boolean =>
      transactions.commitHold.isIdle && !reports().some(({ isCommitting }) => isCommitting);
    await this.#until(isQuiet, holdMs);
    return reports();
  }

  #release(): CommitsReport[] {
    const { transactions } = this.#options;
    const reports = transactions.commitReports(() => true);
    this.#holdsUntilMs = this.#holdsUntilMs.slice(1);
    if (this.#holdsUntilMs.length > 0) return reports;
    transactions.commitHold.release();
    this.#options.deliveryHold?.release();
    return reports;
  }

  async #settled(partitions: readonly LedPartition[]): Promise<(LeaderReplica | null)[]> {
    const leaderOf = ({ leaderEpoch, partition, topicId }: LedPartition): LeaderReplica | null => {
      const leader = this.#options.leaderHere(topicId, partition);
      // Until a new leader has settled, its predecessor may have acknowledged more.
      return leader?.leaderEpoch === leaderEpoch && leader.settled ? leader : null;
    };
    await this.#until(() => partitions.every((one) => leaderOf(one) !== null), LEADER_WAIT_MS);
    return partitions.map(leaderOf);
  }

  async #capture({
    index,
    partitions,
  }: BackupCalls["capture"]["request"]): Promise<CaptureResult[]> {
    const { image } = this.#options;
    await this.#until(() => image().index >= index, CAPTURE_WAIT_MS);
    // Older metadata may name a manifest that was swept before the backup began.
    if (image().index < index || !isBackupRunning(image())) {
      throw new OttlaError("BROKER_NOT_AVAILABLE", "the backup is not in the broker's metadata");
    }
    if (this.#captures.index !== index) this.#captures = { index, results: new Map() };
    const { results } = this.#captures;
    const keys = partitions.map((one) => {
      const key = `${keyOf(one)}@${one.endOffset}`;
      if (results.has(key)) return key;
      results.set(key, null);
      this.#upload(one).then(
        (backup) => results.set(key, backup),
        (thrown: unknown) => results.set(key, itemOf(thrown)),
      );
      return key;
    });
    const haveEnded = (): boolean => keys.every((key) => results.get(key) !== null);
    await this.#until(haveEnded, CAPTURE_WAIT_MS, CAPTURE_POLL_MS);
    return keys.map((key) => {
      const result = results.get(key) ?? null;
      if (result !== null) results.delete(key);
      return result;
    });
  }

  async #upload({ endOffset, partition, topicId }: PartitionEnd): Promise<PartitionBackup> {
    const leader = this.#options.leaderHere(topicId, partition);
    if (leader === undefined || leader.highWatermark < endOffset) {
      throw new OttlaError("LEADER_NOT_AVAILABLE", `no leader has reached offset ${endOffset}`);
    }
    return await this.#options.capture(leader, endOffset);
  }

  async #until(holds: () => boolean, timeoutMs: number, pollMs = POLL_MS): Promise<void> {
    const { clock, timers } = this.#ports;
    const deadlineMs = clock.monotonicMs() + timeoutMs;
    while (!holds() && clock.monotonicMs() < deadlineMs) await timers.sleep(pollMs);
  }
}

function keyOf({ partition, topicId }: TopicPartition): string {
  return partitionKey(topicId, partition);
}

function itemOf(thrown: unknown): ItemError {
  const { code, message } = toOttlaError(thrown);
  return { code, message };
}
