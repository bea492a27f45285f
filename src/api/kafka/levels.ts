/** The features and the Kafka version that a cluster shows to Kafka's clients. */
import {
  LOWEST_METADATA_VERSION,
  type MetadataVersionRange,
  SUPPORTED_METADATA_VERSIONS,
} from "../../core/model/metadata-version.ts";

export interface Feature {
  readonly name: string;
  readonly level: number;
}

export const FEATURES: readonly Feature[] = [
  // With level 2, clients that read features take the flow of KIP-890.
  { name: "transaction.version", level: 2 },
  { name: "group.version", level: 1 },
  // Level 2 tells tools that share groups have dead letters and their settings (KIP-1191).
  { name: "share.version", level: 2 },
  // KIP-966
  { name: "eligible.leader.replicas.version", level: 1 },
];

/** The Kafka release whose protocol Ottla serves: its name, and its level of Kafka's `metadata.version`. */
export const KAFKA_VERSION = { name: "4.4-IV2", level: 33 } as const;
/** Tools translate this feature into a Kafka release, so it shows Kafka's level and never Ottla's. */
export const KAFKA_LEVEL_FEATURE = "metadata.version";
export const OTTLA_LEVEL_FEATURE = "ottla.metadata.version";

export interface ShownFeature {
  readonly name: string;
  readonly level: number;
  readonly supported: MetadataVersionRange;
}

/** The features in ApiVersions. A broker that has not loaded the metadata has none. */
export function shownFeatures(metadataVersion: number): readonly ShownFeature[] {
  if (metadataVersion < LOWEST_METADATA_VERSION) return [];
  const { level: kafka } = KAFKA_VERSION;
  return [
    ...FEATURES.map(({ level, name }) => ({
      name,
      level,
      supported: [0, level] as const,
    })),
    { name: KAFKA_LEVEL_FEATURE, level: kafka, supported: [kafka, kafka] },
    { name: OTTLA_LEVEL_FEATURE, level: metadataVersion, supported: SUPPORTED_METADATA_VERSIONS },
  ];
}
