/** What the simulator uses of a started broker. */
import type { BrokerConfig } from "../../core/config/broker-config.ts";
import type { Ports } from "../../ports/ports.ts";
import type { ListenerApi } from "../../server/access/broker-api.ts";
import type { BrokerAccess } from "../../server/access/caller-api.ts";
import type { SchemaDemands } from "../../server/operations/produce/schema-demands.ts";
import type { MetadataLogStatus } from "../../server/quorum/metadata-log.ts";

export interface RunningBroker {
  readonly api: ListenerApi;
  /** The operations behind the guard. `api` has no ACLs. */
  readonly as?: BrokerAccess["as"];
  readonly schemaDemands?: Pick<SchemaDemands, "loadRegistry">;
  /** How it sees the metadata quorum. */
  readonly quorum?: () => MetadataLogStatus;
  /** Whether it is registered in this life, and unfenced; where brokers register at all. */
  readonly isReady?: () => boolean;
  /** Controlled shutdown. */
  stop(): Promise<void>;
}

export type StartBroker = (ports: Ports, config: BrokerConfig) => Promise<RunningBroker>;
