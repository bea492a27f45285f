/** Types that the SDK clients and the Kafka protocol clients of a run share. */
import type {
  ConfigAlteration,
  ConfigResource,
  NewTopic,
  TopicPartition,
} from "../../../src/client/index.ts";

export type ClientProtocol = "grpc" | "kafka";

export type OffsetOf = TopicPartition & { readonly offset: "beginning" | "end" };

export interface AdminClient {
  createTopics(topics: readonly NewTopic[]): Promise<unknown>;
  deleteTopics(names: readonly string[]): Promise<unknown>;
  listTopics(): Promise<unknown>;
  describeCluster(): Promise<unknown>;
  describeTopics(names: readonly string[]): Promise<
    readonly {
      readonly name: string;
      readonly partitions: readonly {
        readonly partition: number;
        readonly replicas: readonly number[];
      }[];
    }[]
  >;
  describeConfigs(resources: readonly ConfigResource[]): Promise<unknown>;
  alterConfigs(
    alterations: readonly ConfigAlteration[],
    options?: { confirm: true },
  ): Promise<unknown>;
  listOffsets(queries: readonly OffsetOf[]): Promise<readonly { readonly offset: number }[]>;
  deleteRecords(
    deletions: readonly (TopicPartition & {
      readonly beforeOffset: number | "high-watermark";
    })[],
  ): Promise<readonly { readonly lowWatermark: number }[]>;
  electLeaders(election: { readonly type: "preferred" }): Promise<unknown>;
  createPartitions(
    change: {
      readonly topic: string;
      readonly partitions: number;
    },
    options?: { confirm: true },
  ): Promise<unknown>;
  close(): Promise<void>;
}

export interface HistoryReaderOptions {
  readonly prefetchBytes: number;
  readonly autoOffsetReset: "earliest" | "latest" | "none";
  readonly protocol: ClientProtocol;
  /** As a plan's. Default: 0. */
  readonly besideBroker?: number;
  /** Default: false. */
  readonly readsUncommitted?: boolean;
}
