/**
 * The cluster's metadata at one index of the log: immutable, shared freely. Only `MetadataDelta`
 * makes the next one. Equal logs give equal images on every node (C11).
 */

import type { BrokerEpoch, BrokerId, ClusterId, LogIndex, Term, TopicId } from "../model/ids.ts";
import type { TopicLimit } from "../model/topic-limits.ts";
import type { UncopiedEntry } from "../model/uncopied.ts";
import type { Acls } from "../security/acl/binding.ts";
import type { ClientQuotas } from "../security/quota/entity.ts";
import type { ScramCredentials } from "../security/scram-credential.ts";
import type { Backups } from "./backups.ts";
import type { StoredMark } from "./mirrors.ts";
import type { SettingOrigins } from "./origins.ts";
import type { ReassignmentJob } from "./reassignment-job.ts";
import type { Endpoint, PartitionState, RegisterBrokerRecord, TopicRecord } from "./records.ts";
import type { RemoteLogs } from "./remote-logs.ts";
import type { RestoreSource } from "./restores.ts";
import type { StoredVoters } from "./voters.ts";

export interface BrokerRegistration
  extends Omit<RegisterBrokerRecord, "type" | "brokerId" | "brokerEpoch"> {
  readonly id: BrokerId;
  readonly epoch: BrokerEpoch;
  /** A fenced broker leads nothing, is in no ISR and is not shown to clients. */
  readonly fenced: boolean;
  readonly inControlledShutdown: boolean;
}

export type PartitionImage = PartitionState;

export interface TopicImage extends Omit<TopicRecord, "type" | "topicId"> {
  readonly id: TopicId;
  /** The index is the partition's number. */
  readonly partitions: readonly PartitionImage[];
  /** Present until the restore that created the topic has finished. */
  readonly restoring?: RestoreSource;
  readonly mirror?: StoredMark;
  readonly settingOrigins?: SettingOrigins;
}

export interface MetadataImage {
  /** Index and term of the last entry applied; 0 before the first. */
  readonly index: LogIndex;
  readonly term: Term;
  /** 0 until the first record. */
  readonly metadataVersion: number;
  readonly clusterId: ClusterId | undefined;
  readonly brokers: ReadonlyMap<BrokerId, BrokerRegistration>;
  /** Absent until the voters are first changed while the cluster runs. */
  readonly voters?: StoredVoters;
  /** Highest broker epoch ever given out. */
  readonly lastBrokerEpoch: BrokerEpoch;
  readonly topics: ReadonlyMap<TopicId, TopicImage>;
  readonly topicIds: ReadonlyMap<string, TopicId>;
  /** Overrides by `topic:<name>`, `group:<id>`, `broker:<id>` and `broker:` (all brokers). */
  readonly configs: ReadonlyMap<string, ReadonlyMap<string, string>>;
  /** This map and the next two keep their identity until their content changes or a snapshot loads. */
  readonly acls: Acls;
  readonly scramCredentials: ScramCredentials;
  readonly clientQuotas: ClientQuotas;
  /** By prefix. */
  readonly topicLimits: ReadonlyMap<string, TopicLimit>;
  readonly remoteLogs: RemoteLogs;
  /** The tokens that this cluster may have put into the object store, oldest first. */
  readonly remoteTokens: readonly string[];
  readonly nextProducerId: number;
  /** The number of unclean elections in the cluster's history, kept so that none goes unnoticed. */
  readonly uncleanElectionsCount: number;
  /** The most recently deleted topics, oldest first. Absent until one is deleted at level 12. */
  readonly deletedTopicIds?: readonly TopicId[];
  /** The highest `createdMs` that any partition has had. Absent until one has had it. */
  readonly lastCreatedMs?: number;
  /** The current or last job. Absent if there has been none. */
  readonly reassignmentJob?: ReassignmentJob;
  /** Absent until the first backup starts. */
  readonly backups?: Backups;
  /** What copiers cannot copy into this cluster. Absent if empty. */
  readonly uncopied?: readonly UncopiedEntry[];
}

export const EMPTY_IMAGE: MetadataImage = {
  index: 0,
  term: 0,
  metadataVersion: 0,
  clusterId: undefined,
  brokers: new Map(),
  lastBrokerEpoch: 0,
  topics: new Map(),
  topicIds: new Map(),
  configs: new Map(),
  acls: new Map(),
  scramCredentials: new Map(),
  clientQuotas: new Map(),
  topicLimits: new Map(),
  remoteLogs: new Map(),
  remoteTokens: [],
  nextProducerId: 0,
  uncleanElectionsCount: 0,
};

export function topicByName(image: MetadataImage, name: string): TopicImage | undefined {
  const id = image.topicIds.get(name);
  return id === undefined ? undefined : image.topics.get(id);
}

/** A client or broker is sent to the other brokers' listeners with the same name as the one it uses. */
export function endpointOf(
  broker: BrokerRegistration | undefined,
  listenerName: string,
): Endpoint | undefined {
  return broker?.endpoints.find(({ name }) => name === listenerName);
}
