/** Combines what the page hears about the cluster into one state, so that no two parts disagree. */
import type { ReplicaSample } from "../../src/api/http/v1/replicas-contract.ts";
import { conditionOf, silentIdsOf } from "../../src/api/services/inspect/broker-conditions.ts";
import type { Broker, Cluster, Disk, Problem } from "./contract.ts";
import { type DiskUse, diskUse, fullest } from "./disks.ts";

/** A silent broker does not answer and is not yet fenced. Without a controller it never is. */
export type BrokerStatus = Broker["state"] | "silent" | "unknown";

export type SampledBrokers = ReplicaSample["brokers"];

export interface BrokerState extends Omit<Broker, "state"> {
  readonly state: BrokerStatus;
  /** Shown instead of the state. */
  readonly condition?: ReturnType<typeof conditionOf> | "refused";
  /** The broker's fullest disk. */
  readonly disk?: DiskUse | undefined;
}

export interface ClusterState extends Omit<Cluster, "brokers" | "controllers" | "problems"> {
  /** The figures are the last that arrived, from `timeMs`. */
  readonly stale: boolean;
  readonly brokers: readonly BrokerState[];
  readonly controllers: readonly Pick<BrokerState, "id" | "machine" | "rack" | "state">[];
  readonly problems: readonly Omit<Problem, "kind">[];
}

export interface Evidence {
  /** Whether the broker that serves the page answers. */
  readonly online: boolean;
  /** Whether the latest request for the cluster's description failed. */
  readonly failed: boolean;
  /** The brokers of the live picture, which learns of a failure sooner. */
  readonly sampled?: SampledBrokers | undefined;
  readonly disks?: readonly Disk[] | undefined;
}

/** Only a user without Describe on the cluster is told of a controller, but not of its quorum. */
export const isRestricted = (cluster: Pick<Cluster, "controllerId" | "quorum">): boolean =>
  cluster.quorum === null && cluster.controllerId !== null;

/** A user who may not describe the cluster gets no broker's traffic. */
export const seesTraffic = ({ brokers }: Pick<Cluster, "brokers">): boolean =>
  brokers.some(({ traffic }) => traffic !== null);

/** Why a figure is missing. */
export const WHY = {
  stale: "The cluster does not answer.",
  noController: "Without an active controller, the lists of in-sync replicas are out of date.",
  restricted: "It needs Describe on the cluster.",
  silent: "The broker has not reported it.",
} as const;

export function clusterState(cluster: Cluster, evidence: Evidence): ClusterState {
  const { online, failed, sampled = [], disks = [] } = evidence;
  const { controllers } = cluster;
  const diskOf = (id: number): DiskUse | undefined =>
    fullest(disks.filter(({ brokerId }) => brokerId === id).flatMap((disk) => diskUse(disk) ?? []));
  if (!online || failed) {
    const brokers = cluster.brokers.map((broker): BrokerState => {
      const isSilent = !online && broker.id === cluster.answeredBy;
      return { ...broker, state: isSilent ? "silent" : "unknown", disk: diskOf(broker.id) };
    });
    const unknown = controllers.map((each) => ({ ...each, state: "unknown" as const }));
    return { ...cluster, stale: true, brokers, controllers: unknown, problems: [] };
  }
  const silentIds = silentIdsOf(cluster.problems);
  const problems: Omit<Problem, "kind">[] = [...cluster.problems];
  const brokers = cluster.brokers.map((broker): BrokerState => {
    const { id } = broker;
    const sample = sampled.find((each) => each.id === id);
    const reported = silentIds.includes(id) ? "silent" : broker.state;
    let state: BrokerStatus = reported === "alive" ? (sample?.state ?? reported) : reported;
    if (state === "alive" && sample?.answered === false && !sample.refusal) state = "silent";
    if (state !== reported) {
      const sentence = `Broker ${id} ${state === "silent" ? "does not answer" : `is ${state}`}.`;
      problems.push({ severity: "warning", sentence, topics: [] });
    }
    if (state !== "alive") return { ...broker, state, refusal: undefined, disk: diskOf(id) };
    const refusal = broker.refusal ?? sample?.refusal;
    const condition = conditionOf(id, cluster.problems) ?? (refusal && "refused");
    return { ...broker, state, condition, refusal, disk: diskOf(id) };
  });
  problems.push(...refusalProblems(brokers));
  return { ...cluster, stale: false, brokers, controllers, problems };
}

/** One sentence for all brokers that give the same reason. */
function refusalProblems(brokers: readonly BrokerState[]): ClusterState["problems"] {
  return [...new Set(brokers.flatMap(({ refusal }) => refusal?.message ?? []))].map((reason) => {
    const ids = brokers.filter(({ refusal }) => refusal?.message === reason).map(({ id }) => id);
    const subject =
      ids.length === 1
        ? `Broker ${ids[0]} is up, but refuses`
        : `Brokers ${ids.join(", ")} are up, but refuse`;
    return { severity: "warning", sentence: `${subject} your requests: ${reason}.`, topics: [] };
  });
}
