/** The two ways to run the prober: as an exporter, and once as a smoke test. */
import { setTimeout as sleep } from "node:timers/promises";
import { MonitorExporter } from "../../adapters/metrics/monitor-exporter.ts";
import { OttlaError, toOttlaError } from "../../core/model/errors.ts";
import { EXIT, formatInOneLine } from "../../main/exit-codes.ts";
import type { ClusterOptions, OutputOptions } from "../common.ts";
import { serveMetrics } from "../metrics-server.ts";
import { formatTable, note, styledIf, writeJson, writeLine } from "../output.ts";
import { type Finding, RESULTS } from "./core/ledger.ts";
import { summarize } from "./core/summary.ts";
import { Prober } from "./prober.ts";

export interface MonitorOptions extends ClusterOptions, OutputOptions {
  readonly topic: string;
  readonly intervalMs: number;
  readonly probeTimeoutMs: number;
  readonly metricsHost: string;
  readonly metricsPort: number;
  readonly once: boolean;
}

const REFRESH_MS = 2_000;
const ONCE_REFRESH_MS = 250;
const POLL_MS = 50;
/** An error with the same code is printed at most this often. */
const REPEAT_MS = 30_000;

function proberOptions(options: MonitorOptions) {
  const { bootstrapServer, intervalMs, probeTimeoutMs, security, timeoutMs, topic } = options;
  const client = {
    bootstrapServers: bootstrapServer,
    ...security,
    clientId: "ottla-monitor",
    requestTimeoutMs: timeoutMs,
  };
  return { client, topic, intervalMs, probeTimeoutMs };
}

/** Errors that prevent probing, and that waiting does not cure. */
function isRefusal(error: unknown, prober: Prober | undefined): boolean {
  const { code } = toOttlaError(error);
  // Probes do not need the right to move partitions and elect leaders.
  if (code === "CLUSTER_AUTHORIZATION_FAILED") return prober?.layout === undefined;
  return /_AUTH(ENTIC|ORIZ)ATION_FAILED$|^INVALID_(ARGUMENT|TOPIC)/.test(code);
}

/** Runs until SIGINT or SIGTERM. Rejects if it is refused before its first successful probe. */
export async function runExporter(options: MonitorOptions): Promise<void> {
  const exporter = new MonitorExporter();
  const log = (text: string): void => note(`${new Date().toISOString()} ${text}`);
  const succeeding = new Set<number>();
  const printedMs = new Map<string, number>();
  let hasSucceeded = false;
  let prober: Prober | undefined;

  const collect = (): void => {
    exporter.topicReady.set(prober?.isTopicReady === true ? 1 : 0);
    exporter.available.reset();
    const leaders = new Set(prober?.layout?.topic?.partitions.map(({ leader }) => leader));
    for (const { id: broker } of prober?.layout?.brokers ?? []) {
      exporter.available.set({ broker }, leaders.has(broker) && succeeding.has(broker) ? 1 : 0);
      // Prometheus sees the first increase of a counter only if it has scraped the 0.
      for (const result of RESULTS) exporter.probes.inc({ broker, result }, 0);
    }
  };
  const onFinding = (finding: Finding): void => {
    const { broker, partition } = finding;
    switch (finding.type) {
      case "result":
        exporter.probes.inc({ broker, result: finding.result });
        hasSucceeded ||= finding.result === "ok";
        if (finding.result === "ok") succeeding.add(broker);
        else succeeding.delete(broker);
        break;
      case "acknowledged":
        exporter.produceLatency.observe({ broker }, finding.latencyMs / 1_000);
        break;
      case "read":
        exporter.endToEndLatency.observe({ broker }, finding.latencyMs / 1_000);
        break;
      default:
        exporter[finding.type].inc();
        log(`a probe was ${finding.type}: ${options.topic}-${partition}, offset ${finding.offset}`);
    }
  };

  const server = await serveMetrics(exporter, { ...options, collect, log });
  try {
    await new Promise<void>((resolve, reject) => {
      process.once("SIGINT", () => resolve()).once("SIGTERM", () => resolve());
      const onError = (error: unknown): void => {
        const { code } = toOttlaError(error);
        if (!hasSucceeded && isRefusal(error, prober)) reject(error);
        else if (performance.now() - (printedMs.get(code) ?? -Infinity) >= REPEAT_MS) {
          printedMs.set(code, performance.now());
          log(formatInOneLine(error));
        }
      };
      const events = { onFinding, onError, onChange: log };
      prober = new Prober({ ...proberOptions(options), refreshMs: REFRESH_MS, ...events });
    });
  } finally {
    server.close();
    await prober?.close();
  }
}

/** Probes until every live broker has served, or `--timeout-ms` has passed. */
export async function runOnce(options: MonitorOptions): Promise<void> {
  const findings: Finding[] = [];
  let error: unknown;
  const prober: Prober = new Prober({
    ...proberOptions(options),
    refreshMs: ONCE_REFRESH_MS,
    onFinding: (finding) => findings.push(finding),
    onChange: note,
    onError: (thrown) => {
      if (error === undefined || !isRefusal(error, prober)) error = thrown;
    },
  });
  const current = () => summarize(prober.layout?.brokers ?? [], findings);
  const isDone = (): boolean =>
    prober.layout === undefined
      ? error !== undefined
      : (error !== undefined && isRefusal(error, prober)) ||
        current().brokers.every(({ status }) => status === "ok" || status === "down");
  const deadlineMs = performance.now() + options.timeoutMs;
  while (!isDone() && performance.now() < deadlineMs) await sleep(POLL_MS);
  const summary = current();
  await prober.close();
  if (prober.layout === undefined) {
    const message = `the cluster did not respond within ${options.timeoutMs} ms`;
    throw error ?? new OttlaError("REQUEST_TIMED_OUT", message);
  }
  if (!summary.ok && error !== undefined) {
    if (isRefusal(error, prober)) throw error;
    note(formatInOneLine(error));
  }
  if (!summary.ok) process.exitCode = EXIT.RECORDS_FAILED;
  if (options.output === "json") return await writeJson(summary);
  const rows = summary.brokers.map(({ failed, id, latencyMs, status, succeeded }) => [
    id,
    styledIf(status !== "ok", "bad", status),
    succeeded,
    failed,
    latencyMs === null ? "-" : `${latencyMs} ms`,
  ]);
  await writeLine(formatTable(["BROKER", "STATUS", "SUCCEEDED", "FAILED", "LATENCY"], rows));
  const { duplicated, lost, ok } = summary;
  await writeLine(`${ok ? "ok" : "FAILED"}: ${lost} lost, ${duplicated} duplicated`);
}
