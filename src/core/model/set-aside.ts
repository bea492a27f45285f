/** What brokers measure of each other, and what the active controller concludes from it. */
import type { BrokerId } from "./ids.ts";

/** What was waited for: a leader's own disk, a follower's copy, or the answer to a ping. */
export const WAIT_CAUSES = ["disk", "replication", "response"] as const;
export type WaitCause = (typeof WAIT_CAUSES)[number];

export interface Wait {
  readonly brokerId: BrokerId;
  readonly cause: WaitCause;
  readonly waitMs: number;
  /** How long the other brokers took for the same work. */
  readonly usualMs: number;
}

/** The replication that a broker sends to its followers. */
export interface UplinkReport {
  readonly bytesPerSecond: number;
  /** The longest pause of the broker's event loop. Undefined unless the replication has a backlog. */
  readonly backlogPauseMs?: number | undefined;
}

/** One broker's latest measurements. */
export interface PeerReport {
  readonly waits: readonly Wait[];
  /** The unfenced brokers that do not answer the sender. */
  readonly unreachable: readonly BrokerId[];
  /** The sender's own CPU use. 100 is one core. */
  readonly cpuPercent: number;
  /** How long a sync took in the sender's test write, if it has just made one. */
  readonly syncMs?: number | undefined;
  readonly uplink?: UplinkReport | undefined;
}

export interface SetAsideBroker {
  readonly brokerId: BrokerId;
  readonly cause: WaitCause | "unreachable";
  /** A sentence with the measurements. */
  readonly reason: string;
  /** In the cluster time. */
  readonly sinceMs: number;
  /** How often the broker has been set aside lately, this time included. */
  readonly timesCount: number;
  /** The broker looks healthy, and is taken back if it stays so. */
  readonly recovering: boolean;
}

const IF_DISTANT = "If it is far away on purpose, raise broker.slow.threshold.ms on the voters.";

export const SET_ASIDE_ADVICE: Readonly<Record<SetAsideBroker["cause"], string>> = {
  disk: "Check its volume's load, IOPS limit and burst credits.",
  replication: `Check its disk, CPU limit and bandwidth. ${IF_DISTANT}`,
  response: `Check its CPU limit, pauses and network latency. ${IF_DISTANT}`,
  unreachable: "Check the firewall, DNS and its advertised internal listener.",
};

/** The median wait for the brokers other than `id`. Of two, the longer one counts. */
export function usualWaitMs(
  waits: Iterable<readonly [BrokerId, number]>,
  id: BrokerId,
): number | undefined {
  const others: number[] = [];
  for (const [other, waitMs] of waits) if (other !== id) others.push(waitMs);
  return others.sort((left, right) => left - right)[others.length >> 1];
}

/** The slow brokers that may leave this ISR. One stays if the others would all be in another rack. */
export function dispensable(
  slow: ReadonlySet<BrokerId>,
  isr: readonly BrokerId[],
  rackOf: (id: BrokerId) => string | null | undefined,
): ReadonlySet<BrokerId> {
  if (slow.size === 0) return slow;
  const racks = new Set(isr.filter((id) => !slow.has(id)).map((id) => rackOf(id) || ""));
  return racks.size !== 1 ? slow : new Set([...slow].filter((id) => racks.has(rackOf(id) || "")));
}
