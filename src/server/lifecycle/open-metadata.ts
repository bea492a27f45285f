/** Opens the metadata log, and gives the node a controller once it may vote. */
import { assert } from "../../core/base/assert.ts";
import type { BrokerConfig } from "../../core/config/broker-config.ts";
import type { Ports } from "../../ports/ports.ts";
import { Controller } from "../controller/controller.ts";
import { AgreedTimeFile } from "../quorum/agreed-time-file.ts";
import type { ClusterClock } from "../quorum/cluster-clock.ts";
import { MetadataLoader } from "../quorum/metadata-loader.ts";
import { RaftDriver } from "../quorum/raft-driver.ts";
import { ReplicaHistory } from "../quorum/replica-history.ts";
import type { LevelLogs } from "../storage/manager/level-logs.ts";
import { openRaftDirectory } from "../storage/raft/directory.ts";
import { configuredVoters } from "./voter-discovery.ts";

export type BrokerPorts = Ports & { readonly clock: ClusterClock };

export interface OpenedMetadata {
  readonly loader: MetadataLoader;
  readonly metadataLog: RaftDriver;
  /** A node that has had a controller keeps it, and it stays inactive after the node lost its vote. */
  readonly controller: () => Controller | undefined;
  readonly agreedTime: AgreedTimeFile | undefined;
}

export async function openMetadata(
  ports: BrokerPorts,
  config: BrokerConfig,
  logs: LevelLogs,
): Promise<OpenedMetadata> {
  const { nodeId } = config;
  const history = new ReplicaHistory(nodeId, () => logs.replicas);
  const loader = new MetadataLoader({ ports, history });
  const dataDirectory = await openRaftDirectory(ports, { ...config, logDirs: logs.paths });
  const { voters, undiscoveredCount } = configuredVoters(config);
  let metadataLog: RaftDriver | undefined;
  let controller: Controller | undefined;
  const log = (): RaftDriver => {
    assert(metadataLog !== undefined, "the controller acts only once the metadata log is open");
    return metadataLog;
  };
  const addController = (): void => {
    controller ??= new Controller({ ports, config, clock: ports.clock, loader, log });
  };
  // Any of several bootstrap servers may turn out to be this broker.
  const isListed = undiscoveredCount > 1 || voters.some(({ id }) => id === nodeId);
  // Before the log opens: a sole voter leads as soon as it has.
  if (isListed) addController();
  loader.subscribe((_delta, image) => {
    if (image.voters?.ids.includes(nodeId)) addController();
  });
  try {
    logs.reserves.keep(dataDirectory);
    metadataLog = await RaftDriver.open(logs.reserves.ports, {
      brokerId: nodeId,
      dataDirectory,
      voters,
      undiscoveredCount,
      listenerName: config.interBrokerListenerName,
      electionTimeoutMs: config.electionTimeoutMs,
      reconnectGraceMs: config.sessionReconnectMs,
      sessionTimeoutMs: config.sessionTimeoutMs,
      health: () => controller?.health,
      snapshotBytes: config.metadataMaxRecordBytesBetweenSnapshots,
      clusterId: logs.clusterId,
      formationDelayMs: config.formationDelayMs,
      stateMachine: loader,
    });
    const votes = isListed || metadataLog.status().voters.some(({ id }) => id === nodeId);
    const storesTime = votes && config.clockOffsetMaxMs > 0;
    const agreedTime = storesTime ? await AgreedTimeFile.open(ports, dataDirectory) : undefined;
    return { loader, metadataLog, controller: () => controller, agreedTime };
  } catch (error) {
    controller?.close();
    await metadataLog?.close();
    throw error;
  }
}
