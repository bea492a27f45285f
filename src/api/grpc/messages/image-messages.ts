/** The cluster's metadata as clients of this API see it. */

import type { QuorumDescription, QuorumMember } from "../../../core/metadata/commands.ts";
import type {
  BrokerRegistration,
  MetadataImage,
  PartitionImage,
  TopicImage,
} from "../../../core/metadata/image.ts";
import { endpointOf } from "../../../core/metadata/image.ts";
import { configResource } from "../../../core/metadata/image-configs.ts";
import { machineOf } from "../../../core/metadata/machines.ts";
import type { BrokerId } from "../../../core/model/ids.ts";
import { demandedParts } from "../../../core/model/schema-demand.ts";
import type { Out } from "../../../gen/ottla.codecs.js";
import type { CallerApi } from "../../../server/access/caller-api.ts";
import type { LeaderHint } from "../../../server/operations/leader-hint.ts";

/** The leader and its address, so that the client can go there without a Metadata call. */
export function hintMessage(
  hint: LeaderHint | undefined,
  broker: CallerApi,
): Out.LeaderHint | null {
  if (hint === undefined) return null;
  const endpoint = endpointOf(
    broker.image().brokers.get(hint.brokerId),
    broker.caller.listenerName,
  );
  return {
    brokerId: hint.brokerId,
    leaderEpoch: hint.leaderEpoch,
    host: endpoint?.host,
    port: endpoint?.port,
  };
}

/** Omits brokers without this listener, which its clients cannot reach. */
export function brokerMessages(
  brokers: readonly BrokerRegistration[],
  listenerName: string,
): Out.Broker[] {
  return brokers.flatMap((broker) => {
    const endpoint = endpointOf(broker, listenerName);
    if (endpoint === undefined) return [];
    const { host, port } = endpoint;
    return [{ id: broker.id, host, port, rack: broker.rack }];
  });
}

export function topicMessage(
  { configs }: MetadataImage,
  topic: TopicImage,
  live: ReadonlySet<BrokerId>,
): Out.Topic {
  const own = configs.get(configResource("topic", topic.name));
  return {
    name: topic.name,
    id: topic.id,
    replicationFactor: Math.min(
      ...topic.partitions.map(({ removing, replicas }) => replicas.length - removing.length),
    ),
    rewindEpoch: topic.rewind?.epoch,
    demandsSchema: own && demandedParts((key) => own.get(key) ?? ""),
    partitions: topic.partitions.map((partition, index) =>
      partitionMessage(index, partition, live),
    ),
  };
}

function partitionMessage(
  partition: number,
  image: PartitionImage,
  live: ReadonlySet<BrokerId>,
): Out.Partition {
  return {
    partition,
    leader: image.leader,
    leaderEpoch: image.leaderEpoch,
    replicas: image.replicas,
    isr: image.isr,
    elr: image.elr,
    lossEpoch: image.lossEpoch ?? 0,
    lastKnownElr: image.lastKnownLeader < 0 ? [] : [image.lastKnownLeader],
    offlineReplicas: image.replicas.filter((id) => !live.has(id)),
  };
}

/** A field with the same name in the registration and in `ottla.proto` needs no line here. */
export function clusterBrokerMessage(broker: BrokerRegistration): Out.ClusterBroker {
  return {
    brokerEpoch: broker.epoch,
    minMetadataVersion: broker.features[0],
    maxMetadataVersion: broker.features[1],
    ...broker,
    machine: machineOf(broker),
  };
}

export function quorumMessage(quorum: QuorumDescription): Out.Quorum {
  const member = (one: QuorumMember): Out.QuorumMember => ({
    ...one,
    lastContactMs: Math.max(0, Math.round(one.lastContactMs)),
  });
  return { ...quorum, voters: quorum.voters.map(member), observers: quorum.observers.map(member) };
}
