import type { UnaryCalls } from "../cluster/messages.ts";
import type { ClusterDescription, ClusterProblem, QuorumMember } from "./types.ts";

export function describedCluster(
  response: UnaryCalls["DescribeCluster"]["response"],
): ClusterDescription {
  const { brokers, clusterId, controllerId, health, metadataVersion, quorum } = response;
  return {
    clusterId,
    controllerId,
    brokers: brokers.map((broker) => ({
      id: broker.id,
      endpoints: broker.endpoints.map(({ host, name, port }) => ({ name, host, port })),
      rack: broker.rack,
      ...(broker.machine ? { machine: broker.machine } : {}),
      fenced: broker.fenced,
      inControlledShutdown: broker.inControlledShutdown,
      brokerEpoch: broker.brokerEpoch,
      ...(broker.hasHiddenReplicas && { hasHiddenReplicas: true }),
      metadataVersions: { min: broker.minMetadataVersion, max: broker.maxMetadataVersion },
    })),
    quorum:
      quorum === null
        ? null
        : {
            leaderId: quorum.leaderId,
            term: quorum.term,
            commitIndex: quorum.commitIndex,
            voters: quorum.voters.map(quorumMember),
            observers: quorum.observers.map(quorumMember),
            wantedVoterIds: quorum.wantedVoterIds,
            missingVoterIds: quorum.missingVoterIds,
          },
    metadataVersion,
    ...(health && {
      problems: health.problems.map(({ brokerId, cause, kind, sentence, severity, topics }) => ({
        kind: kind as ClusterProblem["kind"],
        severity: severity as ClusterProblem["severity"],
        sentence,
        topics: [...topics],
        ...(brokerId >= 0 && { brokerId }),
        ...(cause !== "" && { cause }),
      })),
    }),
  };
}

function quorumMember(member: QuorumMember): QuorumMember {
  const { directoryId, id, lastContactMs, matchIndex } = member;
  return { id, directoryId, matchIndex, lastContactMs };
}
