/** Builds the share service from the parts of a broker. */
import type { BrokerConfig } from "../../../core/config/broker-config.ts";
import { configNumber } from "../../../core/config/values.ts";
import { GroupConfigs } from "../../../core/metadata/group-configs.ts";
import type { MetadataImage } from "../../../core/metadata/image.ts";
import type { SharePartitionSettings } from "../../../core/share-partition/settings.ts";
import type { Ports } from "../../../ports/ports.ts";
import type { Partitions } from "../../operations/partitions.ts";
import type { Traffic } from "../../operations/traffic.ts";
import { ShareService } from "./share-service.ts";
import type { ShareStore } from "./share-store.ts";

export interface BrokerSharesOptions {
  readonly config: BrokerConfig;
  readonly image: () => MetadataImage;
  readonly partitions: Partitions;
  readonly traffic: Traffic;
  readonly store: ShareStore;
}

interface KnownSettings {
  readonly groupId: string;
  readonly configs: MetadataImage["configs"];
  readonly settings: SharePartitionSettings;
}

export function brokerShares(ports: Ports, options: BrokerSharesOptions): ShareService {
  const { config, image, partitions, traffic, store } = options;
  const configs = new GroupConfigs(config);
  // One fetch asks for its group's settings many times, and each answer is a new object.
  let last: KnownSettings | undefined;
  const settingsOf = (groupId: string): SharePartitionSettings => {
    const current = image();
    if (last?.groupId !== groupId || last.configs !== current.configs) {
      const settings = configs.of(current, groupId).share;
      last = { groupId, configs: current.configs, settings };
    }
    return last.settings;
  };
  return new ShareService(ports, {
    image,
    partitions,
    store,
    brokerEpoch: () => image().brokers.get(config.nodeId)?.epoch,
    settingsOf,
    maxSessions: configNumber("broker", "group.share.max.share.sessions", {
      properties: config.properties,
    }),
    countBytesOut: (topic, bytesCount) => {
      traffic.of(topic).bytesOut += bytesCount;
    },
  });
}
