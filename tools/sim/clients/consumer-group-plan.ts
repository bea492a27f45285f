/** Which members of a run speak the consumer group protocol (KIP-848), and how brokers serve them. */
import type { Prng } from "../../../src/core/base/prng.ts";

export interface ConsumerProtocolPlan {
  /**
   * Which of the SDK's processes use the protocol. `random`: each with even odds. `migrating`: all
   * restart with the other protocol every `phaseMs`, so the group converts in both directions.
   */
  readonly users: "all" | "random" | "migrating";
  readonly phaseMs: number;
  readonly assignor: "uniform" | "range";
  /** Half of those processes subscribe with a pattern that the broker matches. */
  readonly hasPatterns: boolean;
}

export function drawConsumerProtocol(prng: Prng): ConsumerProtocolPlan {
  return {
    users: prng.pick(["all", "random", "migrating", "migrating"] as const),
    phaseMs: prng.pick([1_500, 4_000]),
    assignor: prng.pick(["uniform", "range"] as const),
    hasPatterns: prng.chance(1, 3),
  };
}

export function drawConsumerProperties(prng: Prng): Readonly<Record<string, string>> {
  return consumerProperties(prng.pick([600, 1_500, 4_000]), prng.pick([0, 100, 1_000]));
}

export function consumerProperties(
  sessionMs: number,
  assignmentIntervalMs: number,
): Readonly<Record<string, string>> {
  return {
    "group.consumer.min.session.timeout.ms": "300",
    "group.consumer.session.timeout.ms": String(sessionMs),
    "group.consumer.min.heartbeat.interval.ms": "50",
    "group.consumer.heartbeat.interval.ms": String(sessionMs / 4),
    "group.consumer.assignment.interval.ms": String(assignmentIntervalMs),
  };
}

/** Whether a migrating group's members should use the consumer protocol at this time. */
export function isConsumerPhase({ phaseMs }: ConsumerProtocolPlan, nowMs: number): boolean {
  return Math.floor(nowMs / phaseMs) % 2 === 1;
}

/** Decides for a process that starts now. */
export function usesConsumerProtocol(
  plan: ConsumerProtocolPlan | undefined,
  prng: Prng,
  nowMs: number,
): boolean {
  if (plan === undefined) return false;
  if (plan.users === "migrating") return isConsumerPhase(plan, nowMs);
  return plan.users === "all" || prng.chance(1, 2);
}
