/** How `cluster describe` shows a cluster. */

import { conditionOf, silentIdsOf } from "../../api/services/inspect/broker-conditions.ts";
import {
  type BrokerTally,
  lagOf,
  type PartitionTally,
  stateOf,
} from "../../api/services/inspect/cluster-tally.ts";
import type { BrokerDescription, ClusterDescription, QuorumMember } from "../../client/index.ts";
import { type Cell, formatTable, printable, writeLine } from "../output.ts";

/** The longest column comes last, so that a narrow terminal wraps only that column. */
const PLACES = ["Broker", "Rack", "State", "Epoch", "Endpoints"] as const;
const SPREAD = ["Broker", "Rack", "State", "Epoch", "Leaders", "Replicas", "InSync"] as const;
const SILENT = "no answer";
const UNKNOWN = "unknown";

/** As `--output json` shows it. */
export function withLag({ quorum, ...cluster }: ClusterDescription) {
  if (quorum === null) return { ...cluster, quorum };
  const measured = (member: QuorumMember) => ({ ...member, lag: lagOf(member, quorum) });
  const voters = quorum.voters.map(measured);
  const observers = quorum.observers.map(measured);
  return { ...cluster, quorum: { ...quorum, voters, observers } };
}

/** Every caller is told the controller, but not the quorum. */
export function whyNoQuorum({ controllerId }: Pick<ClusterDescription, "controllerId">): string {
  return controllerId < 0
    ? "no active controller; start a majority of the voters"
    : `unknown; controller ${controllerId} did not answer, or you lack Describe on the cluster`;
}

/** With `counted`, also prints the distribution of leaders and replicas. */
export async function printCluster(
  cluster: ClusterDescription,
  counted?: PartitionTally,
): Promise<void> {
  const controller = cluster.controllerId < 0 ? "none" : cluster.controllerId;
  await writeLine(
    `ClusterId: ${cluster.clusterId}  Controller: ${controller}  MetadataVersion: ${cluster.metadataVersion}`,
  );
  const isCurrent = hasController(cluster);
  const byId = [...cluster.brokers].sort((left, right) => left.id - right.id);
  const brokers = byId.map((broker) => [
    broker.id,
    broker.rack,
    stateCell(broker, cluster),
    broker.brokerEpoch,
    // Watch mode omits the addresses to keep the lines short.
    ...(counted === undefined
      ? [addressesOf(broker)]
      : spread(counted.byBroker.get(broker.id), isCurrent)),
  ]);
  await writeLine("");
  await writeLine(formatTable(counted === undefined ? PLACES : SPREAD, brokers));
  if (counted !== undefined) {
    const { offlineCount, partitionsCount, underReplicatedCount } = counted;
    await writeLine("");
    await writeLine(
      `Partitions: ${partitionsCount}  UnderReplicated: ${isCurrent ? underReplicatedCount : UNKNOWN}  Offline: ${offlineCount}`,
    );
  } else await printLevels(byId);
  await printMachines(byId);
  const { quorum } = cluster;
  const dedicated = quorum?.voters.filter((voter) => !byId.some(({ id }) => id === voter.id)) ?? [];
  if (dedicated.length > 0) {
    await writeLine(`\nVoters that are not brokers: ${dedicated.map(({ id }) => id).join(", ")}`);
  }
  if (byId.some(({ hasHiddenReplicas }) => hasHiddenReplicas)) {
    await writeLine("\nCounts and problems cover only the topics that you may describe.");
  }
  const { problems = [] } = cluster;
  if (problems.length > 0) await writeLine("\nProblems:");
  for (const { sentence } of problems) await writeLine(`- ${printable(sentence)}`);
  await writeLine("");
  if (quorum === null) {
    await writeLine(`Quorum: ${whyNoQuorum(cluster)}`);
    return;
  }
  await writeLine(
    `Quorum: LeaderId: ${quorum.leaderId}  LeaderEpoch: ${quorum.term}  HighWatermark: ${quorum.commitIndex}`,
  );
  const row = (member: QuorumMember, status: string) => [
    member.id,
    member.directoryId,
    member.matchIndex,
    lagOf(member, quorum),
    member.lastContactMs,
    status,
  ];
  const members = [
    ...quorum.voters.map((each) => row(each, each.id === quorum.leaderId ? "Leader" : "Follower")),
    ...quorum.observers.map((each) => row(each, "Observer")),
  ];
  const head = ["NodeId", "DirectoryId", "LogEndOffset", "Lag", "LastContactMs", "Status"];
  await writeLine(formatTable(head, members));
}

/** Without a controller, the lists of in-sync replicas are out of date. */
export function hasController({ problems = [] }: ClusterDescription): boolean {
  return !problems.some(({ kind }) => kind === "no-controller");
}

/** A broker that runs may also be set aside or saturated. */
export function shownState(broker: BrokerDescription, { problems }: ClusterDescription): string {
  if (silentIdsOf(problems).includes(broker.id)) return SILENT;
  const state = stateOf(broker);
  const condition = conditionOf(broker.id, problems);
  return condition === undefined ? state : `${state}, ${condition}`;
}

function stateCell(broker: BrokerDescription, cluster: ClusterDescription): Cell {
  const text = shownState(broker, cluster);
  const running = text === "alive" ? "good" : "warning";
  return { text, style: broker.fenced || text === SILENT ? "bad" : running };
}

/** Prints nothing for a cluster on one machine. */
async function printMachines(brokers: ClusterDescription["brokers"]): Promise<void> {
  const machines = [...new Set(brokers.flatMap(({ machine }) => machine ?? []))];
  if (machines.length < 2) return;
  const idsOn = (name: string) =>
    brokers.filter(({ machine }) => machine === name).map(({ id }) => id);
  const listed = machines.map((name) => `${printable(name)} (${idsOn(name).join(", ")})`);
  await writeLine(`\nMachines: ${listed.join(", ")}`);
}

async function printLevels(brokers: ClusterDescription["brokers"]): Promise<void> {
  const ranges = brokers.map(
    ({ id, metadataVersions: { max, min } }) => `broker ${id}: ${min}-${max}`,
  );
  if (ranges.length > 0) await writeLine(`\nSupportedMetadataVersions: ${ranges.join(", ")}`);
}

function addressesOf({ endpoints }: ClusterDescription["brokers"][number]): string {
  return endpoints.map(({ name, host, port }) => `${name}://${host}:${port}`).join(" ");
}

function spread(counted: BrokerTally | undefined, isCurrent: boolean): readonly Cell[] {
  const { inSync, leaders, replicas } = counted ?? { inSync: 0, leaders: 0, replicas: 0 };
  return [leaders, replicas, isCurrent ? inSync : UNKNOWN];
}
