/** The voters of the metadata quorum: configured, or discovered through bootstrap servers. */

import type { BrokerConfig, VoterAddress } from "../../core/config/broker-config.ts";
import { splitList } from "../../core/config/definitions.ts";
import { asOnlyVoter, isOwnServer } from "../../core/config/quorum-bootstrap.ts";
import type { MetadataImage } from "../../core/metadata/image.ts";
import { sortedIds } from "../../core/model/ids.ts";
import type { Logger } from "../../ports/logger.ts";
import type { Ports } from "../../ports/ports.ts";
import { BootstrapDiscovery } from "../quorum/bootstrap-discovery.ts";
import type { RaftDriver } from "../quorum/raft-driver.ts";

export interface VoterDiscoveryOptions {
  readonly config: BrokerConfig;
  readonly metadataLog: Pick<RaftDriver, "addVoter" | "knownVoters" | "status">;
  readonly areVotersStored: () => boolean;
  /** Called for each discovered voter, after the metadata log has been given its address. */
  readonly onVoter: () => void;
}

export class VoterDiscovery {
  readonly #ports: Ports;
  readonly #options: VoterDiscoveryOptions;
  #bootstrap: BootstrapDiscovery | undefined;

  constructor(ports: Ports, options: VoterDiscoveryOptions) {
    this.#ports = ports;
    this.#options = options;
  }

  /** This broker's entry among the voters that are known so far. */
  get ownVoter(): VoterAddress | undefined {
    const { config, metadataLog } = this.#options;
    return metadataLog.knownVoters.find(({ id }) => id === config.nodeId);
  }

  /** Whether a bootstrap server that is not identified yet may turn out to be this broker. */
  get mayFindSelf(): boolean {
    const { config, metadataLog } = this.#options;
    const { voters } = metadataLog.status();
    const isObserver = voters.length > 0 && voters.every(({ id }) => id !== config.nodeId);
    return !isObserver && metadataLog.knownVoters.length < (config.bootstrapServers?.length ?? 0);
  }

  /** Does nothing if the configuration lists the voters. */
  start(): void {
    const { areVotersStored, config, metadataLog, onVoter } = this.#options;
    const { bootstrapServers: servers = [] } = config;
    if (servers.length === 0) return;
    this.#bootstrap = new BootstrapDiscovery(this.#ports, {
      self: metadataLog.status().self,
      servers,
      ownServer: servers.find((server) => isOwnServer(config, server)),
      areVotersStored,
      onVoter: (voter) => {
        metadataLog.addVoter(voter);
        onVoter();
      },
    });
    this.#bootstrap.start();
  }

  close(): void {
    this.#bootstrap?.close();
  }
}

/** A broker that is its own only bootstrap server is the only voter, and needs no discovery. */
export function withOnlyVoter(config: BrokerConfig): BrokerConfig {
  const [server, ...others] = config.bootstrapServers ?? [];
  const isAlone = server !== undefined && others.length === 0 && isOwnServer(config, server);
  return isAlone ? asOnlyVoter(config, server) : config;
}

export function configuredVoters({ bootstrapServers = [], voters }: BrokerConfig): {
  readonly voters: readonly VoterAddress[];
  readonly undiscoveredCount: number;
} {
  const undiscoveredCount = bootstrapServers.length;
  return { voters: undiscoveredCount > 0 ? [] : voters, undiscoveredCount };
}

/** Says where the properties lead an operator to expect other voters than the cluster has. */
export function warnOfListedVoters(
  logger: Logger,
  config: BrokerConfig,
  { voters }: MetadataImage,
  isVoter: boolean,
): void {
  const listed = sortedIds(configuredVoters(config).voters.map(({ id }) => id)).join();
  if (listed !== "" && voters !== undefined && listed !== voters.ids.join()) {
    logger.warn("controller.quorum.voters is not the list of the cluster's voters", {
      listed,
      voters: voters.ids.join(),
      action: 'Correct the list, or change the voters with "ottla cluster voters".',
    });
  }
  const roles = splitList(config.properties.get("process.roles") ?? "");
  if (listed !== "" && roles.includes("controller") && !isVoter) {
    logger.warn("process.roles includes controller, but this node is not a voter", {
      action: 'To make it one, run "ottla cluster voters".',
    });
  }
}
