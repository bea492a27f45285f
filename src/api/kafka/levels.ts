/** The APIs and features that a cluster offers only from a level of `metadata.version`. */
import type { ApiName } from "../../core/kafka-wire/api-keys.ts";
import {
  CONSUMER_GROUPS_METADATA_VERSION,
  KAFKA_4_4_METADATA_VERSION,
  SHARE_GROUPS_METADATA_VERSION,
  TRANSACTIONS_METADATA_VERSION,
} from "../../core/model/metadata-version.ts";

/** Clients choose their group protocol by these API keys, not by the features. */
const SINCE: Partial<Record<ApiName, number>> = {
  ConsumerGroupHeartbeat: CONSUMER_GROUPS_METADATA_VERSION,
  ConsumerGroupDescribe: CONSUMER_GROUPS_METADATA_VERSION,
  ShareGroupHeartbeat: SHARE_GROUPS_METADATA_VERSION,
  ShareGroupDescribe: SHARE_GROUPS_METADATA_VERSION,
  ShareFetch: SHARE_GROUPS_METADATA_VERSION,
  ShareAcknowledge: SHARE_GROUPS_METADATA_VERSION,
  DescribeShareGroupOffsets: SHARE_GROUPS_METADATA_VERSION,
  AlterShareGroupOffsets: SHARE_GROUPS_METADATA_VERSION,
  DeleteShareGroupOffsets: SHARE_GROUPS_METADATA_VERSION,
};

export function isAdvertised(api: ApiName, metadataVersion: number): boolean {
  return metadataVersion >= (SINCE[api] ?? 0);
}

export interface Feature {
  readonly name: string;
  readonly level: number;
  /** The `metadata.version` that turns the feature on. */
  readonly since: number;
}

/** With transaction.version 2, clients that read features take the flow of KIP-890. */
export const FEATURES: readonly Feature[] = [
  { name: "transaction.version", level: 2, since: TRANSACTIONS_METADATA_VERSION },
  { name: "group.version", level: 1, since: CONSUMER_GROUPS_METADATA_VERSION },
  { name: "share.version", level: 1, since: SHARE_GROUPS_METADATA_VERSION },
  // Level 2 tells tools that share groups have dead letters and their settings (KIP-1191).
  { name: "share.version", level: 2, since: KAFKA_4_4_METADATA_VERSION },
];

/** metadata.version itself is not among them, because Ottla's levels are not Kafka's. */
export function featuresAt(metadataVersion: number): readonly Feature[] {
  const reached = FEATURES.filter(({ since }) => metadataVersion >= since);
  return [...new Map(reached.map((feature) => [feature.name, feature])).values()];
}
