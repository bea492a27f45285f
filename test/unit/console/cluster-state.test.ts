import { describe, expect, it } from "vitest";
import { clusterState, type Evidence } from "../../../console/lib/cluster-state.ts";
import type { Cluster } from "../../../console/lib/contract.ts";
import { silenceProblem } from "../../../src/api/services/inspect/broker-conditions.ts";

const refusal = {
  code: "CLUSTER_AUTHORIZATION_FAILED",
  message: "bob lacks a right",
  field: null,
  retriable: false,
  action: "",
};

/** The broker states and the problems of three brokers, of which `answering` report traffic. */
function shown(
  answering: readonly number[],
  evidence: Partial<Evidence> = {},
  refusing: readonly number[] = [],
) {
  const traffic = { recordsIn: 0, bytesIn: 0, bytesOut: 0 };
  const brokers = [1, 2, 3].map((id) => ({
    id,
    state: "alive",
    traffic: answering.includes(id) ? traffic : null,
    refusal: refusing.includes(id) ? refusal : undefined,
  }));
  const silent = brokers.filter(({ refusal, traffic }) => !refusal && !traffic);
  const problems = answering.length === 0 ? [] : silent.map(({ id }) => silenceProblem(id));
  const cluster = { answeredBy: 1, brokers, controllers: [], problems } as unknown as Cluster;
  const state = clusterState(cluster, { online: true, failed: false, ...evidence });
  return {
    stale: state.stale,
    states: state.brokers.map((broker) => broker.condition ?? broker.state).join(),
    problems: state.problems.map(({ sentence }) => sentence),
  };
}

describe("the state of the cluster", () => {
  it("counts a broker that does not answer as a problem before it is fenced", () => {
    expect(shown([1, 3])).toEqual({
      stale: false,
      states: "alive,silent,alive",
      problems: [silenceProblem(2).sentence],
    });
  });

  it("takes a failure from the picture if that knows of it first", () => {
    const sampled = [
      { id: 2, state: "fenced", answered: false },
      { id: 3, state: "alive", answered: false },
    ] as const;
    expect(shown([1, 2, 3], { sampled: [...sampled] })).toMatchObject({
      states: "alive,fenced,silent",
      problems: ["Broker 2 is fenced.", "Broker 3 does not answer."],
    });
  });

  it("does not count a broker that refuses as silent", () => {
    const sampled = [{ id: 3, state: "alive", answered: false, refusal } as const];
    expect(shown([1, 3], { sampled }, [2])).toMatchObject({
      states: "alive,refused,refused",
      problems: ["Brokers 2, 3 are up, but refuse your requests: bob lacks a right."],
    });
  });

  it("is healthy for a user who may not see traffic", () => {
    expect(shown([])).toEqual({ stale: false, states: "alive,alive,alive", problems: [] });
  });

  it("calls no broker alive once the figures stop arriving", () => {
    expect(shown([1, 2, 3], { online: false })).toMatchObject({
      stale: true,
      states: "silent,unknown,unknown",
    });
    expect(shown([1, 2, 3], { failed: true })).toMatchObject({
      stale: true,
      states: "unknown,unknown,unknown",
    });
  });
});
