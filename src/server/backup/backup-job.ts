/**
 * The backups of the active controller. It starts those of the schedule, makes the one that the metadata
 * names as running, and expires restore points.
 */
import {
  type BackupSettings,
  backupRefusal,
  backupsOf,
  isRestoring,
  type PointSummary,
} from "../../core/metadata/backups.ts";
import type { ControllerRequests } from "../../core/metadata/commands.ts";
import { unconfirmedControllerClock } from "../../core/metadata/decide/decision.ts";
import type { MetadataImage } from "../../core/metadata/image.ts";
import { OttlaError, toOttlaError } from "../../core/model/errors.ts";
import { type Term, uuidFrom } from "../../core/model/ids.ts";
import { isBackupDue } from "../../core/tier/backup-schedule.ts";
import type { Timer } from "../../ports/clock.ts";
import type { Ports } from "../../ports/ports.ts";
import { isConfirmedSoon } from "../quorum/clock-confirmation.ts";
import type { Bucket } from "../tiering/bucket.ts";
import type { AskBroker, BackupCluster } from "./backup-cluster.ts";
import { makePoint } from "./make-point.ts";
import { expirePoints } from "./points.ts";

export interface BackupJobOptions {
  readonly settings: () => BackupSettings;
  readonly image: () => MetadataImage;
  /** Whether this node is the active controller. */
  readonly isActive: () => boolean;
  /** Resolves true once the image has everything that was committed before the call. */
  readonly catchUp: () => Promise<boolean>;
  readonly request: <Name extends "start-backup" | "finish-backup">(
    name: Name,
    request: ControllerRequests[Name]["request"],
  ) => Promise<unknown>;
  /** Opens the links of one backup. */
  readonly connect: () => { readonly ask: AskBroker; close(): void };
  /** Throws INVALID_CONFIG if this node has no store. */
  readonly bucket: () => Bucket;
  readonly mayDelete: () => Promise<boolean>;
}

const TICK_MS = 1_000;
const EXPIRY_INTERVAL_MS = 5 * 60_000;
const MESSAGE_CHARACTERS = 2_000;

export class BackupJob {
  readonly #ports: Ports;
  readonly #options: BackupJobOptions;
  readonly #ticker: Timer | undefined;
  #isMaking = false;
  #isStarting = false;
  #isExpiring = false;
  #expiryDueMs = 0;
  #closed = false;

  constructor(ports: Ports, options: BackupJobOptions) {
    this.#ports = ports;
    this.#options = options;
    if (ports.objects !== undefined) this.#ticker = ports.timers.every(TICK_MS, () => this.#tick());
  }

  onMetadata(): void {
    if (this.#isMaking || !this.#isActive()) return;
    const image = this.#options.image();
    const { running } = backupsOf(image);
    if (running === null) return;
    this.#isMaking = true;
    this.#warnIfFails("the end of a backup was not committed", async () => {
      try {
        await this.#make(running.id, image.term);
      } finally {
        this.#isMaking = false;
      }
    });
  }

  close(): void {
    this.#closed = true;
    this.#ticker?.cancel();
  }

  #isActive(): boolean {
    return !this.#closed && this.#options.isActive();
  }

  #tick(): void {
    const image = this.#options.image();
    if (!this.#isActive() || image.metadataVersion === 0) return;
    this.onMetadata();
    const { clock } = this.#ports;
    if (clock.isUnconfirmed) return;
    const { intervalMs, retentionMs } = this.#options.settings();
    const backups = backupsOf(image);
    const isDue = !this.#isStarting && isBackupDue(backups, intervalMs, clock.wallMs());
    if (isDue && backupRefusal(image) === undefined) {
      this.#warnIfFails("a scheduled backup could not be started", () => this.#start());
    }
    const hasPoints = backups.firstStartedMs !== null;
    if (hasPoints && !this.#isExpiring && clock.monotonicMs() >= this.#expiryDueMs) {
      this.#warnIfFails("restore points could not be expired", () => this.#expire(retentionMs));
    }
  }

  async #start(): Promise<void> {
    this.#isStarting = true;
    try {
      await this.#options.request("start-backup", { id: uuidFrom(this.#ports.random.bytes(16)) });
    } finally {
      this.#isStarting = false;
    }
  }

  async #make(id: string, term: Term): Promise<void> {
    const { clock, logger, meter } = this.#ports;
    const { bucket, connect, request } = this.#options;
    const startedMs = clock.monotonicMs();
    const links = connect();
    let point: PointSummary;
    try {
      // A point's id is its time, and decides how long it and earlier points are kept.
      if (clock.isUnconfirmed && !(await isConfirmedSoon(this.#ports)))
        throw unconfirmedControllerClock();
      point = await makePoint(this.#ports, this.#clusterIn(term, id, links.ask), bucket());
    } catch (thrown) {
      // The next controller finds the backup running, and makes it again.
      if (!this.#isMine(term, id)) return;
      const { code, message } = toOttlaError(thrown);
      logger.warn("the backup failed", { code, cause: message });
      meter.count("ottla_backups_total", { outcome: "failed" }, 1);
      const error = { code, message: message.slice(0, MESSAGE_CHARACTERS) };
      await request("finish-backup", { id, term, point: null, error });
      return;
    } finally {
      links.close();
    }
    const { incomplete, partitionsCount, sizeBytes } = point;
    const durationMs = Math.round(clock.monotonicMs() - startedMs);
    const fields = { point: point.id, partitionsCount, sizeBytes, durationMs };
    if (incomplete === null) logger.info("stored a restore point", fields);
    else logger.warn("stored an incomplete restore point", { ...fields, reason: incomplete });
    const outcome = incomplete === null ? "complete" : "incomplete";
    meter.count("ottla_backups_total", { outcome }, 1);
    this.#expiryDueMs = 0;
    await request("finish-backup", { id, term, point, error: null });
  }

  #isMine(term: Term, id: string): boolean {
    const image = this.#options.image();
    return this.#isActive() && image.term === term && backupsOf(image).running?.id === id;
  }

  #clusterIn(term: Term, id: string, ask: AskBroker): BackupCluster {
    const { catchUp } = this.#options;
    const image = (): MetadataImage => {
      if (this.#isMine(term, id)) return this.#options.image();
      throw new OttlaError("NOT_CONTROLLER", `term ${term} has ended during the backup`);
    };
    const confirmedImage = async (): Promise<MetadataImage | undefined> =>
      (await catchUp()) ? image() : undefined;
    return { image, confirmedImage, ask };
  }

  async #expire(retentionMs: number): Promise<void> {
    const { clock, logger } = this.#ports;
    this.#isExpiring = true;
    this.#expiryDueMs = clock.monotonicMs() + EXPIRY_INTERVAL_MS;
    try {
      const { image, mayDelete } = this.#options;
      // A restore may be reading one of these points.
      if (!(await mayDelete()) || isRestoring(image())) return;
      const firstMs = backupsOf(image()).firstStartedMs ?? 0;
      const points = await expirePoints(
        this.#options.bucket(),
        retentionMs,
        clock.wallMs(),
        firstMs,
      );
      if (points.length === 0) return;
      logger.info("deleted expired restore points", { count: points.length, oldest: points[0] });
    } finally {
      this.#isExpiring = false;
    }
  }

  /** A later tick repeats the work. */
  #warnIfFails(failure: string, work: () => Promise<void>): void {
    work().catch((thrown: unknown) => {
      const { code, message } = toOttlaError(thrown);
      if (!this.#closed) this.#ports.logger.warn(failure, { code, cause: message });
    });
  }
}
