/**
 * A broker without replicas, for sizes at which whole brokers do not fit in one process. Raft, the
 * controller and the controller session are the production code.
 *
 * Two parts are stand-ins. A replica holds no log, and its leader proposes it for the ISR as soon as
 * its broker is unfenced. A node that builds no image receives the whole metadata log, but stores
 * one byte of each entry and decodes none.
 */

import type { BrokerConfig } from "../../../src/core/config/broker-config.ts";
import type { AlterPartitionItem, NewTopic } from "../../../src/core/metadata/commands.ts";
import type { MetadataImage } from "../../../src/core/metadata/image.ts";
import { OttlaError } from "../../../src/core/model/errors.ts";
import {
  type BrokerEpoch,
  type DirectoryId,
  type LogIndex,
  NONE,
  uuidFrom,
} from "../../../src/core/model/ids.ts";
import { LIMITS } from "../../../src/core/model/limits.ts";
import { SUPPORTED_METADATA_VERSIONS } from "../../../src/core/model/metadata-version.ts";
import type { RaftStreamMessage } from "../../../src/core/raft/messages.ts";
import type { Ports } from "../../../src/ports/ports.ts";
import { Controller } from "../../../src/server/controller/controller.ts";
import type { BrokerPorts } from "../../../src/server/lifecycle/open-metadata.ts";
import { withClusterClock } from "../../../src/server/quorum/cluster-clock.ts";
import { ControllerSession } from "../../../src/server/quorum/controller-session.ts";
import { MetadataLoader } from "../../../src/server/quorum/metadata-loader.ts";
import type {
  CommittedEntry,
  MetadataStateMachine,
} from "../../../src/server/quorum/metadata-log.ts";
import { RaftDriver } from "../../../src/server/quorum/raft-driver.ts";
import { INTERNAL_PORT } from "../../../src/simulation/cluster/broker-settings.ts";
import type { Census } from "./census.ts";
import { CREATE_TIMEOUT_MS, type ScaleNode } from "./scale-node.ts";

const TRANSFER_POLLS = 25;
const TRANSFER_POLL_MS = 20;

export interface MetadataNodeOptions {
  readonly config: BrokerConfig;
  /** Whether the node runs the production metadata loader. A voter must. */
  readonly buildsImage: boolean;
  /** The broker epoch of the previous process if it stopped gracefully, or -1. */
  readonly cleanShutdownEpoch: BrokerEpoch;
}

class IndexOnly implements MetadataStateMachine {
  index: LogIndex = 0;

  apply(entries: readonly CommittedEntry[]): void {
    this.index = entries.at(-1)?.index ?? this.index;
  }

  load({ index }: { readonly index: LogIndex }): void {
    this.index = index;
  }

  async save(): Promise<Uint8Array> {
    return new Uint8Array(1);
  }

  becomeActive(): void {}
  resign(): void {}
  leaderChanged(): void {}
  voterReplaced(): void {}
}

export async function startMetadataNode(
  machine: Ports,
  options: MetadataNodeOptions,
): Promise<ScaleNode> {
  const { config } = options;
  const ports = withClusterClock(machine, config.nodeId);
  const loader = options.buildsImage ? new MetadataLoader({ ports }) : undefined;
  const indexOnly = new IndexOnly();
  const appliedIndex = (): LogIndex => loader?.image.index ?? indexOnly.index;
  const controller =
    loader !== undefined && config.voters.some(({ id }) => id === config.nodeId)
      ? new Controller({ ports, config, clock: ports.clock, loader, log: () => log })
      : undefined;
  const dataDirectory = config.logDirs[0] as string;
  await ports.files.makeDirectory(dataDirectory);
  const log: RaftDriver = await RaftDriver.open(ports, {
    brokerId: config.nodeId,
    dataDirectory,
    voters: config.voters,
    electionTimeoutMs: config.electionTimeoutMs,
    reconnectGraceMs: config.sessionReconnectMs,
    health: () => controller?.health,
    snapshotBytes: config.metadataMaxRecordBytesBetweenSnapshots,
    clusterId: undefined,
    stateMachine: loader ?? indexOnly,
  });
  await ports.network.listen(
    { host: "", port: INTERNAL_PORT },
    {
      raft: (stream) => log.accept(stream),
      controller: (stream) => (controller ? controller.accept(stream) : stream.close()),
      replication: (stream) => stream.close(),
      offsets: (stream) => stream.close(),
      transactions: (stream) => stream.close(),
      shares: (stream) => stream.close(),
      backup: (stream) => stream.close(),
      queues: (stream) => stream.close(),
    },
  );
  const session = openSession(ports, options, appliedIndex);
  let isProposing = false;
  return {
    image: () => loader?.image,
    appliedIndex,
    brokerEpoch: () => session.brokerEpoch,
    leadsQuorum: () => controller?.active === true,
    createTopics: async (topics: readonly NewTopic[]) => {
      const request = { topics, validateOnly: false };
      return (await session.request("create-topics", request, CREATE_TIMEOUT_MS)).topics;
    },
    act: (census) => {
      if (isProposing || appliedIndex() < census.image.index) return;
      const request = sendDue(session, census, config);
      if (request === undefined) return;
      isProposing = true;
      request
        .catch((error: unknown) => {
          // A refused request is made again from the next image.
          if (!(error instanceof OttlaError)) ports.fatal("a replica report failed", error);
        })
        .finally(() => {
          isProposing = false;
        });
    },
    stop: async () => {
      await session.requestShutdown(config.controlledShutdownMaxMs);
      if (log.status().role === "leader") log.transferLeadership();
      for (let poll = 0; poll < TRANSFER_POLLS && log.status().role === "leader"; poll++) {
        await ports.timers.sleep(TRANSFER_POLL_MS);
      }
      session.close();
      controller?.close();
      await log.close();
    },
  };
}

/** For nodes without an image. The simulated disks could not hold a hundred copies of the log. */
export function dropPayloads(message: RaftStreamMessage): void {
  if (message.type !== "append-request") return;
  for (const entry of message.entries) {
    if (entry.kind === "data") Object.assign(entry, { payload: new Uint8Array(1) });
  }
}

function openSession(
  ports: BrokerPorts,
  { config, cleanShutdownEpoch }: MetadataNodeOptions,
  appliedIndex: () => LogIndex,
): ControllerSession {
  const brokerId = config.nodeId;
  const incarnationId = uuidFrom(ports.random.bytes(16));
  const session = new ControllerSession(ports, {
    ...config,
    clock: ports.clock,
    brokerId,
    incarnationId,
    registration: () => ({
      brokerId,
      incarnationId,
      clusterId: undefined,
      endpoints: config.advertisedListeners,
      rack: config.rack,
      directories: [directoryOf(brokerId)],
      features: SUPPORTED_METADATA_VERSIONS,
      cleanShutdownEpoch,
      lostReplicas: [],
    }),
    condition: () => ({ appliedIndex: appliedIndex(), wantFence: false }),
    onRegistered: () => undefined,
  });
  session.start();
  return session;
}

/** Sends what the replicas of a broker would: their directories, then their ISR changes. */
function sendDue(
  session: ControllerSession,
  census: Census,
  { nodeId: brokerId, requestTimeoutMs }: BrokerConfig,
): Promise<unknown> | undefined {
  const sender = { brokerId, brokerEpoch: session.brokerEpoch };
  const unplaced = census.unplaced.get(brokerId)?.slice(0, LIMITS.partitionsPerReportCount);
  if (unplaced !== undefined) {
    const directoryId = directoryOf(brokerId);
    const partitions = unplaced.map((replica) => ({ ...replica, directoryId, lost: false }));
    return session.request("assign-directories", { ...sender, partitions }, requestTimeoutMs);
  }
  const partitions = isrExpansions(census, brokerId);
  if (partitions.length === 0) return undefined;
  return session.request("alter-partition", { ...sender, partitions }, requestTimeoutMs);
}

function directoryOf(brokerId: number): DirectoryId {
  return uuidFrom(new Uint8Array(16).fill(0x20).fill(brokerId, 12));
}

function isrExpansions({ image, underReplicated }: Census, leader: number): AlterPartitionItem[] {
  const items: AlterPartitionItem[] = [];
  for (const { topicId, partition, state } of underReplicated.get(leader) ?? []) {
    const joining = state.replicas.find((id) => !state.isr.includes(id) && mayJoin(image, id));
    if (joining === undefined) continue;
    const newIsr = [...state.isr, joining].map((brokerId) => ({
      brokerId,
      brokerEpoch: image.brokers.get(brokerId)?.epoch ?? NONE,
    }));
    const { leaderEpoch, partitionEpoch } = state;
    items.push({ topicId, partition, leaderEpoch, partitionEpoch, newIsr });
    if (items.length === LIMITS.partitionsPerReportCount) break;
  }
  return items;
}

function mayJoin(image: MetadataImage, id: number): boolean {
  const broker = image.brokers.get(id);
  return broker !== undefined && !broker.fenced && !broker.inControlledShutdown;
}
