/** Combines what the page hears about the cluster into one state, so that no two parts disagree. */
import type { ReplicaSample } from "../../src/api/http/v1/replicas-contract.ts";
import { conditionOf } from "../../src/api/services/inspect/broker-conditions.ts";
import type { Broker, Cluster, Problem } from "./contract.ts";

/** A silent broker does not answer and is not yet fenced. Without a controller it never is. */
export type BrokerStatus = Broker["state"] | "silent" | "unknown";

export type SampledBrokers = ReplicaSample["brokers"];

export interface BrokerState extends Omit<Broker, "state"> {
  readonly state: BrokerStatus;
  /** Shown instead of the state. */
  readonly condition?: ReturnType<typeof conditionOf>;
}

export interface ClusterState extends Omit<Cluster, "brokers" | "problems"> {
  /** The figures are the last that arrived, from `timeMs`. */
  readonly stale: boolean;
  readonly brokers: readonly BrokerState[];
  readonly problems: readonly Omit<Problem, "kind">[];
}

export interface Evidence {
  /** Whether the broker that serves the page answers. */
  readonly online: boolean;
  /** Whether the latest request for the cluster's description failed. */
  readonly failed: boolean;
  /** The brokers of the live picture, which learns of a failure sooner. */
  readonly sampled?: SampledBrokers | undefined;
}

/** Only a user without Describe on the cluster is told of a controller, but not of its quorum. */
export const isRestricted = (cluster: Pick<Cluster, "controllerId" | "quorum">): boolean =>
  cluster.quorum === null && cluster.controllerId !== null;

export function clusterState(cluster: Cluster, evidence: Evidence): ClusterState {
  const { online, failed, sampled = [] } = evidence;
  if (!online || failed) {
    const brokers = cluster.brokers.map((broker): BrokerState => {
      const isSilent = !online && broker.id === cluster.answeredBy;
      return { ...broker, state: isSilent ? "silent" : "unknown" };
    });
    return { ...cluster, stale: true, brokers, problems: [] };
  }
  // A user who may not describe the cluster gets no broker's traffic.
  const seesTraffic = cluster.brokers.some(({ traffic }) => traffic !== null);
  const problems: Omit<Problem, "kind">[] = [...cluster.problems];
  const brokers = cluster.brokers.map((broker): BrokerState => {
    const { id } = broker;
    const sample = sampled.find((each) => each.id === id);
    let state: BrokerStatus = broker.state;
    if (state === "alive") state = sample?.state ?? state;
    const isSilent = sample?.answered === false || (seesTraffic && broker.traffic === null);
    if (state === "alive" && isSilent) state = "silent";
    if (state !== broker.state) {
      const sentence = `Broker ${id} ${state === "silent" ? "does not answer" : `is ${state}`}.`;
      problems.push({ severity: "warning", sentence, topics: [] });
    }
    const condition = state === "alive" ? conditionOf(id, cluster.problems) : undefined;
    return { ...broker, state, condition };
  });
  return { ...cluster, stale: false, brokers, problems };
}
