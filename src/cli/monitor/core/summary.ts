/** The verdict of `ottla monitor --once`. */
import type { Finding } from "./ledger.ts";
import type { ProbedBroker } from "./placement.ts";

/** The first probe also opens connections, so one alone would misreport the latency. */
const PROBES_COUNT = 3;

export interface BrokerSummary {
  readonly id: number;
  readonly status: "ok" | "down" | "no_partition" | "failed";
  readonly succeeded: number;
  readonly failed: number;
  /** The median end-to-end latency. */
  readonly latencyMs: number | null;
}

export interface Summary {
  readonly ok: boolean;
  readonly brokers: readonly BrokerSummary[];
  readonly lost: number;
  readonly duplicated: number;
}

export function summarize(brokers: readonly ProbedBroker[], findings: readonly Finding[]): Summary {
  const rows = brokers.map(({ id, live }): BrokerSummary => {
    const own = findings.filter(({ broker }) => broker === id);
    const results = own.flatMap((each) => (each.type === "result" ? [each.result] : []));
    const latencies = own.flatMap((each) => (each.type === "read" ? [each.latencyMs] : []));
    const median = latencies.sort((one, other) => one - other)[latencies.length >> 1];
    const succeeded = results.filter((result) => result === "ok").length;
    const probed =
      succeeded >= PROBES_COUNT ? "ok" : results.length > 0 ? "failed" : "no_partition";
    return {
      id,
      status: live ? probed : "down",
      succeeded,
      failed: results.length - succeeded,
      latencyMs: median === undefined ? null : Math.round(median * 10) / 10,
    };
  });
  const lost = findings.filter(({ type }) => type === "lost").length;
  const duplicated = findings.filter(({ type }) => type === "duplicated").length;
  const served = rows.length > 0 && rows.every(({ status }) => status === "ok");
  return { ok: served && lost + duplicated === 0, brokers: rows, lost, duplicated };
}
