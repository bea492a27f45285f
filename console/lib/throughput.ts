/** Turns the brokers' traffic counters into rates. */
import type { Cluster, Traffic } from "./contract.ts";

export interface Sample {
  /** Ms since 1970. */
  readonly time: number;
  /** Per second, by broker id. Only brokers that answered both times, without a restart, are here. */
  readonly brokers: ReadonlyMap<number, Traffic>;
}

export function sampleBetween(before: Cluster, after: Cluster): Sample {
  const seconds = (after.timeMs - before.timeMs) / 1000;
  const brokers = new Map<number, Traffic>();
  for (const { id, brokerEpoch, traffic } of after.brokers) {
    const old = before.brokers.find((each) => each.id === id && each.brokerEpoch === brokerEpoch);
    if (traffic === null || !old?.traffic || seconds <= 0) continue;
    const base = old.traffic;
    const rate = (name: keyof Traffic): number => Math.max(0, traffic[name] - base[name]) / seconds;
    brokers.set(id, {
      recordsIn: rate("recordsIn"),
      bytesIn: rate("bytesIn"),
      bytesOut: rate("bytesOut"),
    });
  }
  return { time: after.timeMs, brokers };
}

export function totalRate(sample: Sample | undefined, name: keyof Traffic): number | null {
  if (sample === undefined || sample.brokers.size === 0) return null;
  return [...sample.brokers.values()].reduce((sum, rates) => sum + rates[name], 0);
}
