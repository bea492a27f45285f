/** A broker's work on the object store. A broker without a store has none of it. */

import type { BrokerConfig } from "../../core/config/broker-config.ts";
import type { ControllerRequestName, ControllerRequests } from "../../core/metadata/commands.ts";
import type { MetadataDelta } from "../../core/metadata/delta.ts";
import type { MetadataImage } from "../../core/metadata/image.ts";
import { unknownChangesOf } from "../../core/metadata/remote-settings.ts";
import { OttlaError } from "../../core/model/errors.ts";
import type { BrokerEpoch } from "../../core/model/ids.ts";
import type { Ports } from "../../ports/ports.ts";
import { Bucket } from "./bucket.ts";
import { ImageWatch } from "./image-watch.ts";
import { Rejoiner } from "./rejoin/rejoiner.ts";
import { Sweeper } from "./sweep/sweeper.ts";
import { isSoleOwner } from "./sweep/tokens.ts";
import { forgetDeletedTopics, registerUploadMetrics } from "./upload/upload-metrics.ts";
import { Uploader } from "./upload/uploader.ts";

/** A broker's `Lifecycle` fits. */
export interface TieringHost {
  readonly config: BrokerConfig;
  readonly loader: {
    readonly image: MetadataImage;
    subscribe(publisher: (delta: MetadataDelta, image: MetadataImage) => void): void;
  };
  readonly controller: { readonly active: boolean } | undefined;
  readonly session: {
    readonly brokerEpoch: BrokerEpoch;
    request<Name extends ControllerRequestName>(
      name: Name,
      body: ControllerRequests[Name]["request"],
      timeoutMs: number,
    ): Promise<ControllerRequests[Name]["reply"]>;
  };
}

export interface Tiering {
  readonly uploader: Uploader;
  readonly rejoiner: Rejoiner;
  /** Throws BROKER_NOT_AVAILABLE until the cluster has formed. */
  bucket(): Bucket;
  /** False while another cluster with this id uses the store. Only the active controller may ask. */
  mayDelete(): Promise<boolean>;
  close(): void;
}

/** Undefined without a store. */
export function startTiering(
  ports: Ports,
  host: TieringHost,
  isBackupRunning: (image: MetadataImage) => boolean,
): Tiering | undefined {
  const { config, loader, session } = host;
  const { nodeId: brokerId, remote, requestTimeoutMs } = config;
  const { objects } = ports;
  if (remote === undefined || objects === undefined) return undefined;
  const bucket = (): Bucket => {
    const { clusterId } = loader.image;
    if (clusterId !== undefined) return new Bucket(objects, clusterId, ports.codecs.crc32c);
    throw new OttlaError("BROKER_NOT_AVAILABLE", "the cluster has not formed yet");
  };
  const watch = new ImageWatch(ports.timers, () => loader.image, requestTimeoutMs);
  const rejoiner = new Rejoiner(ports, {
    bucket,
    watch,
    choice: () => unknownChangesOf(loader.image, config),
    send: async (step) => {
      const request = { ...step, brokerId, brokerEpoch: session.brokerEpoch };
      return (await session.request("rejoin-remote-log", request, requestTimeoutMs)).leaderEpoch;
    },
  });
  const uploader = new Uploader(ports, {
    rejoiner,
    config,
    remote,
    bucket,
    watch,
    isBackupRunning,
    commit: async (partitions) => {
      const request = { brokerId, brokerEpoch: session.brokerEpoch, partitions };
      return (await session.request("commit-remote-logs", request, requestTimeoutMs)).errors;
    },
  });
  const sweeper = new Sweeper(ports, {
    taskIntervalMs: remote.taskIntervalMs,
    properties: config.properties,
    bucket,
    watch,
    isBackupRunning,
    // Tokens carry the time, and no other node has confirmed this node's clock until it registers.
    isActive: () => host.controller?.active === true && session.brokerEpoch >= 0,
    addToken: (token, stored) =>
      session.request("add-remote-token", { token, stored }, requestTimeoutMs),
  });
  registerUploadMetrics(ports, uploader);
  loader.subscribe((delta, image) => {
    uploader.onMetadata(image);
    sweeper.onMetadata(image);
    watch.onMetadata();
    forgetDeletedTopics(ports, delta);
  });
  return {
    uploader,
    rejoiner,
    bucket,
    mayDelete: () => isSoleOwner(bucket(), watch.image),
    close: () => {
      uploader.close();
      rejoiner.close();
      sweeper.close();
      watch.close();
    },
  };
}
