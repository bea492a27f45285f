/** Copies the partitions that this broker leads to the object store, for tiering and for backups. */

import { exponentialBackoffMs } from "../../../core/base/backoff.ts";
import type { BrokerConfig } from "../../../core/config/broker-config.ts";
import type { RemoteConfig } from "../../../core/config/remote/remote-config.ts";
import type { ItemError } from "../../../core/metadata/commands.ts";
import type { MetadataImage } from "../../../core/metadata/image.ts";
import type { RemoteLogCommit } from "../../../core/metadata/remote-logs.ts";
import {
  discardsRemoteRecords,
  isBackedUp,
  type RemoteSettings,
  remoteSettingsOf,
} from "../../../core/metadata/remote-settings.ts";
import { OttlaError } from "../../../core/model/errors.ts";
import type { Offset } from "../../../core/model/ids.ts";
import { TRANSACTION_STATE_TOPIC } from "../../../core/model/internal-topics.ts";
import type { PartitionBackup } from "../../../core/tier/restore-point.ts";
import type { UploadPolicy } from "../../../core/tier/upload-rules.ts";
import type { Timer } from "../../../ports/clock.ts";
import type { Ports } from "../../../ports/ports.ts";
import { Semaphore } from "../../concurrency/semaphore.ts";
import { TimeSlices } from "../../concurrency/time-slices.ts";
import type { LeaderReplica } from "../../replication/leader-replica.ts";
import { Serial } from "../../storage/serial.ts";
import type { Bucket } from "../bucket.ts";
import type { ImageWatch } from "../image-watch.ts";
import type { Rejoiner } from "../rejoin/rejoiner.ts";
import { CommitBatcher } from "./commit-batcher.ts";
import { PartitionUploader } from "./partition-uploader.ts";
import type { UploadResources } from "./round-writer.ts";
import { StoreTurns } from "./store-turns.ts";
import { UploadPace } from "./upload-pace.ts";

export interface UploaderOptions {
  readonly config: BrokerConfig;
  readonly remote: RemoteConfig;
  readonly bucket: () => Bucket;
  readonly watch: ImageWatch;
  readonly isBackupRunning: (image: MetadataImage) => boolean;
  readonly rejoiner: Rejoiner;
  readonly commit: (commits: readonly RemoteLogCommit[]) => Promise<readonly (ItemError | null)[]>;
}

/** This bounds the memory of uploads: one object is read while the others are sent. */
const LARGE_OBJECTS_COUNT = 3;
/** A partition's turn at the store counts as a read of this size, so that they do not all begin at once. */
const TURN_BYTES = 256 * 1024;
/** While the store is down, the pause between attempts doubles up to this many task intervals. */
const BACKOFF_INTERVALS_MAX = 4;
const WARN_EVERY_MS = 60_000;

export class Uploader {
  readonly #ports: Ports;
  readonly #options: UploaderOptions;
  readonly #shared: UploadResources;
  readonly #turns = new StoreTurns();
  readonly #abort = new AbortController();
  readonly #partitions = new Map<LeaderReplica, PartitionUploader>();
  readonly #maintaining = new Set<PartitionUploader>();
  #settings: { readonly of: MetadataImage["configs"]; readonly value: RemoteSettings } | undefined;
  #timer: Timer;
  /** The ticks in a row at which the store was down. */
  #downTicksCount = 0;
  #backupSinceMs: number | undefined;
  #warnedMs = Number.NEGATIVE_INFINITY;

  constructor(ports: Ports, options: UploaderOptions) {
    const { signal } = this.#abort;
    const limit = (): number => this.#currentSettings().copyBytesPerSecond;
    this.#ports = ports;
    this.#options = options;
    this.#shared = {
      ports,
      bucket: options.bucket,
      watch: options.watch,
      objectBytes: options.remote.objectBytes,
      largeObjects: new Semaphore(LARGE_OBJECTS_COUNT),
      batcher: new CommitBatcher(options.commit),
      largeReads: new Serial(),
      readPace: new UploadPace(ports, limit, signal),
      sendPace: new UploadPace(ports, limit, signal),
      policyOf: (leader) => this.#policyOf(leader),
      backupAgeMs: () =>
        this.#backupSinceMs === undefined
          ? undefined
          : ports.clock.monotonicMs() - this.#backupSinceMs,
      withStore: (work) =>
        this.#turns.run(async () => {
          await this.#shared.readPace.take(TURN_BYTES);
          return await work();
        }),
    };
    this.#timer = this.#nextTick();
  }

  /** The partitions that this broker leads. */
  *partitions(): Generator<PartitionUploader> {
    for (const [leader, partition] of this.#partitions) {
      if (leader.closed) this.#partitions.delete(leader);
      else yield partition;
    }
  }

  onLeaderStarted(leader: LeaderReplica): void {
    this.#partitionOf(leader);
  }

  onMetadata(image: MetadataImage): void {
    if (!this.#options.isBackupRunning(image)) this.#backupSinceMs = undefined;
    else this.#backupSinceMs ??= this.#ports.clock.monotonicMs();
  }

  /** Keeps deleted records readable until `capture` has them. Returns the log start. */
  pin(leader: LeaderReplica): Offset {
    return this.#partitionOf(leader).pin();
  }

  /**
   * Uploads what the store lacks of the partition below `endOffset`, and returns the entry for a restore
   * point. It may be called for all partitions at once, and again after a failure. It rejects with
   * OFFSET_OUT_OF_RANGE if the log can no longer be shown as it was at that offset.
   */
  async capture(leader: LeaderReplica, endOffset: Offset): Promise<PartitionBackup> {
    try {
      await this.#options.rejoiner.beforeUpload(leader);
      return await this.#partitionOf(leader).capture(endOffset);
    } catch (error) {
      this.#onError(leader, error);
      throw error;
    }
  }

  /** For DeleteRecords, before the local start is raised. It does not need the store. */
  deleteBefore(leader: LeaderReplica, offset: Offset): Promise<void> {
    return this.#partitionOf(leader).commits.deleteBefore(offset);
  }

  close(): void {
    this.#abort.abort();
    this.#timer.cancel();
  }

  #partitionOf(leader: LeaderReplica): PartitionUploader {
    let partition = this.#partitions.get(leader);
    if (partition === undefined) {
      partition = new PartitionUploader(this.#shared, leader);
      this.#partitions.set(leader, partition);
    }
    return partition;
  }

  #nextTick(): Timer {
    const firstMs = this.#options.remote.taskIntervalMs;
    const limits = { firstMs, maxMs: BACKOFF_INTERVALS_MAX * firstMs };
    const delayMs = exponentialBackoffMs(limits, this.#downTicksCount);
    return this.#ports.timers.after(delayMs, () => {
      this.#downTicksCount = this.#turns.isDown ? this.#downTicksCount + 1 : 0;
      this.#timer = this.#nextTick();
      this.#tick().catch((error: unknown) => this.#ports.fatal("the uploader failed", error));
    });
  }

  async #tick(): Promise<void> {
    const partitions = [...this.partitions()];
    const slices = new TimeSlices(this.#ports);
    for (const partition of partitions) {
      if (this.#abort.signal.aborted) return;
      if (this.#maintaining.has(partition)) continue;
      this.#maintaining.add(partition);
      this.#options.rejoiner
        .beforeUpload(partition.leader)
        .then(() => partition.maintain())
        .catch((error: unknown) => this.#onError(partition.leader, error))
        .finally(() => this.#maintaining.delete(partition))
        .catch((error: unknown) => this.#ports.fatal("an upload failed", error));
      if (slices.due) await slices.pause();
    }
  }

  /** Rethrows a bug. */
  #onError(leader: LeaderReplica, error: unknown): void {
    const { closed, name } = leader;
    if (!(error instanceof OttlaError)) throw error;
    const { code, message } = error;
    if (closed || code === "FENCED_LEADER_EPOCH" || this.#abort.signal.aborted) return;
    if (code === "REMOTE_OBJECT_DAMAGED") this.#options.rejoiner.onDamage(leader);
    const { clock, logger, meter } = this.#ports;
    const { topic, partition } = name;
    meter.count("kafka_server_brokertopicmetrics_remotecopyerrors_total", { topic }, 1);
    if (clock.monotonicMs() - this.#warnedMs < WARN_EVERY_MS) return;
    this.#warnedMs = clock.monotonicMs();
    logger.warn("an upload failed and will be retried", { topic, partition, code, message });
  }

  #policyOf({ name: { topic }, config }: LeaderReplica): UploadPolicy {
    const image = this.#options.watch.image();
    const isOn = config.tiering?.copyDisabled === false;
    const whenOff = discardsRemoteRecords(image, topic) ? "off" : "keep";
    const isCovered = topic !== TRANSACTION_STATE_TOPIC && isBackedUp(image, topic);
    const whenCovered = this.#currentSettings().backupIntervalMs > 0 ? "scheduled" : "manual";
    return {
      tiering: isOn ? "on" : whenOff,
      backup: isCovered ? whenCovered : "off",
      isCompacted: config.cleanupPolicy.includes("compact"),
    };
  }

  #currentSettings(): RemoteSettings {
    const image = this.#options.watch.image();
    if (this.#settings?.of !== image.configs) {
      this.#settings = { of: image.configs, value: remoteSettingsOf(image, this.#options.config) };
    }
    return this.#settings.value;
  }
}
