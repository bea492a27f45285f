/** What a scale run needs of a started broker, and the whole production broker in that form. */

import type { BrokerConfig } from "../../../src/core/config/broker-config.ts";
import type { CreateTopicResult, NewTopic } from "../../../src/core/metadata/commands.ts";
import type { MetadataImage } from "../../../src/core/metadata/image.ts";
import type { BrokerEpoch, LogIndex } from "../../../src/core/model/ids.ts";
import type { Ports } from "../../../src/ports/ports.ts";
import { Broker } from "../../../src/server/broker/broker.ts";
import type { Census } from "./census.ts";

export const CREATE_TIMEOUT_MS = 60_000;

export interface ScaleNode {
  /** Undefined if the node does not build an image. */
  image(): MetadataImage | undefined;
  appliedIndex(): LogIndex;
  /** The broker epoch of this process, or -1 before it has registered. */
  brokerEpoch(): BrokerEpoch;
  leadsQuorum(): boolean;
  createTopics(topics: readonly NewTopic[]): Promise<readonly CreateTopicResult[]>;
  /** Lets stand-in replicas react to the newest metadata. */
  act?(census: Census): void;
  /** Controlled shutdown. */
  stop(): Promise<void>;
}

export async function startWholeBroker(ports: Ports, config: BrokerConfig): Promise<ScaleNode> {
  const broker = await Broker.start(ports, config);
  return {
    image: () => broker.image(),
    appliedIndex: () => broker.image().index,
    brokerEpoch: () =>
      broker.health().ready ? (broker.image().brokers.get(config.nodeId)?.epoch ?? -1) : -1,
    leadsQuorum: () => broker.controllerId() === config.nodeId,
    createTopics: async (topics) => {
      const request = { topics, validateOnly: false };
      return (await broker.controller("create-topics", request, CREATE_TIMEOUT_MS)).topics;
    },
    stop: () => broker.shutdown(),
  };
}
