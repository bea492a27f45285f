/** Assembles a broker's parts of a backup: its operations, its answers to the controller, and the job. */

import { type BackupSettings, type Backups, backupsOf } from "../../core/metadata/backups.ts";
import type { SourceCut, TakeCut } from "../../core/metadata/mirror-cuts.ts";
import { brokerSources, remoteSettingsOf } from "../../core/metadata/remote-settings.ts";
import { OttlaError } from "../../core/model/errors.ts";
import type { BackupCall, BackupDown } from "../../core/tier/backup-messages.ts";
import { isBackupLate } from "../../core/tier/backup-schedule.ts";
import { topicDefaults } from "../../core/tier/inherited-settings.ts";
import type { Ports } from "../../ports/ports.ts";
import { Semaphore } from "../concurrency/semaphore.ts";
import type { Lifecycle } from "../lifecycle/lifecycle.ts";
import { CallChannel } from "../links/call-channel.ts";
import type { MetadataBarrier } from "../operations/metadata-barrier.ts";
import type { Tiering } from "../tiering/tiering.ts";
import type { BackupApi, BackupStatus } from "./backup-api.ts";
import type { AskBroker } from "./backup-cluster.ts";
import { BackupJob } from "./backup-job.ts";
import { BackupParticipant, type ParticipantOptions } from "./participant.ts";
import { listPoints, type StoredPoints } from "./points.ts";
import { takeStandbyCut } from "./standby-cut.ts";
import { type VerifiedStep, type VerifyStep, verifyStep } from "./verify.ts";

export interface BrokerBackupsOptions
  extends Pick<ParticipantOptions, "deliveryHold" | "transactions"> {
  readonly lifecycle: Lifecycle;
  readonly barrier: MetadataBarrier;
  readonly tiering: Tiering | undefined;
}

type BackupChannel = CallChannel<"backup", BackupCall, BackupDown["reply"]>;

/** Each step of a verification holds up to 16 MiB. */
const VERIFICATIONS_AT_ONCE_COUNT = 2;

export class BrokerBackups implements BackupApi {
  readonly #ports: Ports;
  readonly #options: BrokerBackupsOptions;
  readonly #job: BackupJob;
  readonly #verifications = new Semaphore(VERIFICATIONS_AT_ONCE_COUNT);
  /** The channel of the backup that this node makes, or made last. */
  #channel: BackupChannel | undefined;
  readonly #standbyChannel: BackupChannel;

  constructor(ports: Ports, options: BrokerBackupsOptions) {
    const { barrier, lifecycle, transactions } = options;
    const { config, leaderHere, loader, session } = lifecycle;
    this.#ports = ports;
    this.#options = options;
    const image = () => loader.image;
    const participant = new BackupParticipant(ports, {
      image,
      topicDefaults: () => topicDefaults(brokerSources(image(), config)),
      leaderHere,
      transactions,
      deliveryHold: options.deliveryHold,
      pin: (leader) => this.#tiering().uploader.pin(leader),
      capture: (leader, endOffset) => this.#tiering().uploader.capture(leader, endOffset),
    });
    lifecycle.onBackupStream = (stream) => {
      stream.onMessage = ({ call, id }) => {
        void participant.answer(call).then((reply) => stream.send({ id, reply }));
      };
    };
    const { interBrokerListenerName, nodeId: self } = config;
    const peers = { self, image, interBrokerListenerName };
    const newChannel = (): BackupChannel =>
      new CallChannel(ports, peers, {
        channel: "backup",
        sender: (send) => (id, call) => send({ id, call }),
        receive: ({ id, reply }, settle) => settle(id, reply),
        unanswered: (error) => error,
        answerHere: (call) => participant.answer(call),
      });
    this.#standbyChannel = newChannel();
    this.#job = new BackupJob(ports, {
      settings: () => this.#settings(),
      image,
      // Until it registers, no other node has confirmed this node's clock.
      isActive: () => lifecycle.controller?.active === true && lifecycle.hasCurrentMetadata,
      catchUp: () => barrier.pass(),
      request: (name, body) => session.request(name, body, config.requestTimeoutMs),
      connect: () => {
        const channel = newChannel();
        this.#channel = channel;
        return { ask: askOn(channel), close: () => channel.close() };
      },
      bucket: () => this.#tiering().bucket(),
      mayDelete: () => this.#tiering().mayDelete(),
    });
    loader.subscribe(() => {
      this.#channel?.onMetadata();
      this.#standbyChannel.onMetadata();
      this.#job.onMetadata();
    });
    this.#registerMetrics();
  }

  describeBackups(): BackupStatus {
    return this.#statusOf(backupsOf(this.#options.lifecycle.loader.image));
  }

  async startBackup(id: string, timeoutMs: number): Promise<BackupStatus> {
    const { lifecycle } = this.#options;
    this.#tiering();
    return this.#statusOf(await lifecycle.session.request("start-backup", { id }, timeoutMs));
  }

  async listRestorePoints(): Promise<StoredPoints> {
    return await listPoints(this.#tiering().bucket());
  }

  verifyRestorePoint(step: VerifyStep): Promise<VerifiedStep> {
    return this.#verifications.run(() =>
      verifyStep(this.#tiering().bucket(), this.#ports.clock, step),
    );
  }

  takeCut(request: TakeCut): Promise<readonly SourceCut[]> {
    const { barrier, lifecycle } = this.#options;
    const image = () => lifecycle.loader.image;
    const confirmedImage = async () => ((await barrier.pass()) ? image() : undefined);
    const cluster = { image, confirmedImage, ask: askOn(this.#standbyChannel) };
    return takeStandbyCut(this.#ports.clock, cluster, request);
  }

  close(): void {
    this.#standbyChannel.close();
    this.#job.close();
    this.#channel?.close();
  }

  #tiering(): Tiering {
    const { lifecycle, tiering } = this.#options;
    if (tiering !== undefined) return tiering;
    const field = "remote.log.storage.url";
    const message = `backups need an object store, and node ${lifecycle.config.nodeId} has none: set ${field} on every node`;
    throw new OttlaError("INVALID_CONFIG", message, { field });
  }

  #settings(): BackupSettings {
    const { config, loader } = this.#options.lifecycle;
    const { backupIntervalMs, backupRetentionMs } = remoteSettingsOf(loader.image, config);
    return { intervalMs: backupIntervalMs, retentionMs: backupRetentionMs };
  }

  #statusOf(backups: Backups): BackupStatus {
    const { clock, objects } = this.#ports;
    const settings = this.#settings();
    const late = isBackupLate(backups, settings.intervalMs, clock.wallMs());
    return { ...backups, ...settings, storeUrl: objects?.url ?? null, late };
  }

  #registerMetrics(): void {
    const { meter } = this.#ports;
    for (const outcome of ["complete", "incomplete", "failed"]) {
      meter.count("ottla_backups_total", { outcome }, 0);
    }
    meter.onCollect((set) => {
      if (this.#options.lifecycle.controller?.active !== true) return;
      const { last, lastCompleteMs, late, running } = this.describeBackups();
      set("ottla_backup_late", {}, late ? 1 : 0);
      set("ottla_backup_running", {}, running === null ? 0 : 1);
      set("ottla_backup_last_complete_timestamp_seconds", {}, (lastCompleteMs ?? 0) / 1_000);
      set("ottla_backup_size_bytes", {}, last?.point.sizeBytes ?? 0);
    });
  }
}

function askOn(channel: BackupChannel): AskBroker {
  return ((brokerId, name, request) =>
    channel.call(brokerId, { name, request } as BackupCall)) as AskBroker;
}
