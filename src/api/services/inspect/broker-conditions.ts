/** Names the brokers that are down, silent, set aside or saturated, and says what to do about each. */
import type { ClusterProblem } from "../../../client/index.ts";
import { SET_ASIDE_ADVICE, type SetAsideBroker } from "../../../core/model/set-aside.ts";

const SATURATION_ADVICE = {
  commits:
    "writes arrive faster than they can be stored and replicated. Check the disks and the network, add brokers, or set quotas.",
  cpu: "requests wait for its CPU. Spread the leaders, add brokers, batch more in the producers, or set quotas.",
} as const;

export function fencedAdvice(brokerId: number): string {
  return `Start it, or check its log and network. If it is gone for good, run "ottla cluster decommission --id ${brokerId}".`;
}

export function silenceProblem(brokerId: number): ClusterProblem {
  const sentence = `Broker ${brokerId} does not answer. Check that it runs, and that the other brokers can reach it.`;
  return { kind: "broker-silent", severity: "warning", sentence, topics: [], brokerId };
}

export function silentIdsOf(
  problems: readonly Pick<ClusterProblem, "brokerId" | "kind">[] = [],
): readonly number[] {
  return problems.flatMap(({ brokerId, kind }) =>
    kind === "broker-silent" ? (brokerId ?? []) : [],
  );
}

export function setAsideProblem(broker: SetAsideBroker): ClusterProblem {
  const { brokerId, cause, reason, recovering } = broker;
  const advice = recovering
    ? "It looks healthy again, and returns by itself if it stays so."
    : SET_ASIDE_ADVICE[cause];
  const sentence = `Broker ${brokerId} is set aside: ${reason}. ${advice} See OttlaBrokerSetAside in the runbook.`;
  return { kind: "broker-set-aside", severity: "warning", sentence, topics: [], brokerId, cause };
}

export function saturationProblem(
  brokerId: number,
  cause: keyof typeof SATURATION_ADVICE,
): ClusterProblem {
  const sentence = `Broker ${brokerId} is saturated and slows its clients down: ${SATURATION_ADVICE[cause]} See OttlaBrokerSaturated in the runbook.`;
  return { kind: "broker-saturated", severity: "warning", sentence, topics: [], brokerId, cause };
}

/** The more serious condition of a broker, in a word. */
export function conditionOf(
  id: number,
  problems: readonly Pick<ClusterProblem, "brokerId" | "kind">[] = [],
): "set aside" | "saturated" | undefined {
  const kinds = problems.filter(({ brokerId }) => brokerId === id).map(({ kind }) => kind);
  if (kinds.includes("broker-set-aside")) return "set aside";
  return kinds.includes("broker-saturated") ? "saturated" : undefined;
}
