/**
 * The types of the requests to the active controller and of its replies, for the code that sends
 * them. All are plain JSON-serializable data. A request that only a live broker may send carries
 * the broker epoch, and fails with STALE_BROKER_EPOCH once a newer incarnation has registered
 * (KIP-903).
 */

import type { BrokerEpoch, BrokerId, DirectoryId, LogIndex, Term } from "../model/ids.ts";
import type { REQUESTS, STATEFUL_REQUESTS } from "./requests.ts";
import type * as is from "./shapes.ts";

export type { AlterConfigResult, AlterConfigs } from "./decide/alter-configs.ts";
export type { RegisterBroker } from "./decide/brokers/register-broker.ts";
export type { AssignDirectories } from "./decide/brokers/replica-reports.ts";
export type {
  AlterPartition,
  AlterPartitionItem,
  AlterPartitionResult,
} from "./decide/partitions/alter-partition.ts";
export type { ElectLeaders } from "./decide/partitions/elect-leaders.ts";
export type { ReassignPartition } from "./decide/partitions/reassign-partitions.ts";
export type { CreatePartitions } from "./decide/topics/create-partitions.ts";
export type { CreateTopicResult, CreateTopics, NewTopic } from "./decide/topics/create-topics.ts";
export type { DeleteTopicResult, DeleteTopics } from "./decide/topics/delete-topics.ts";
export type { UpgradeCluster, UpgradeClusterResult } from "./decide/upgrade-cluster.ts";
export type { ConfigOperation } from "./image-configs.ts";
export type { ItemError } from "./item-error.ts";

type Entries = typeof REQUESTS;

type DecidedRequests = {
  readonly [Name in keyof Entries]: {
    readonly request: is.Of<Entries[Name]["shape"]>;
    readonly reply: ReturnType<Entries[Name]["decide"]>["reply"];
  };
};

interface Stateful<Name extends keyof typeof STATEFUL_REQUESTS, Reply> {
  readonly request: is.Of<(typeof STATEFUL_REQUESTS)[Name]>;
  readonly reply: Reply;
}

/** Request and reply by name. */
export interface ControllerRequests extends DecidedRequests {
  readonly "register-broker": Stateful<
    "register-broker",
    { readonly brokerEpoch: BrokerEpoch; readonly index: LogIndex }
  >;
  /** The reply has the metadata log index from which the controller knows of the report. */
  readonly "assign-directories": Stateful<"assign-directories", { readonly index: LogIndex }>;
  readonly "report-storage": Stateful<"report-storage", Record<string, never>>;
  readonly "describe-quorum": Stateful<"describe-quorum", QuorumDescription>;
}

export type ControllerRequestName = keyof ControllerRequests;
export type DecidedRequestName = keyof Entries;

/** The requests that clients may send. */
export type AdminRequestName = {
  [Name in keyof Entries]: Entries[Name]["from"] extends "client" ? Name : never;
}[keyof Entries];

export interface QuorumDescription {
  readonly leaderId: BrokerId;
  readonly term: Term;
  readonly commitIndex: LogIndex;
  readonly voters: readonly QuorumMember[];
  readonly observers: readonly QuorumMember[];
  /** The voters that the cluster should have. */
  readonly wantedVoterIds?: readonly BrokerId[];
  /** Those of them that do not answer, or do not vote yet. */
  readonly missingVoterIds?: readonly BrokerId[];
  /** Whether they come from the metadata, and not from the properties. */
  readonly areVotersStored?: boolean;
  /** Why the active controller does not proceed with an automatic repair that is needed. */
  readonly repairWait?: string;
}

export interface QuorumMember {
  readonly id: BrokerId;
  readonly directoryId: DirectoryId;
  readonly matchIndex: LogIndex;
  /** Milliseconds since the leader last heard from it; 0 for the leader itself. */
  readonly lastContactMs: number;
}
