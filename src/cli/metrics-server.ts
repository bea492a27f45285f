/** What `--metrics-host` and `--metrics-port` do. */
import type { Exporter, MetricsServer } from "../adapters/metrics/exporter.ts";
import { formatAddress } from "../core/base/text.ts";
import { UsageError } from "./output.ts";

interface ServeOptions {
  readonly metricsHost: string;
  /** Without it, the port is `preferredPort` if that can be bound, and else a free one. */
  readonly metricsPort?: number;
  readonly preferredPort?: number;
  readonly collect: () => void;
  readonly log: (text: string) => void;
}

export async function serveMetrics(
  exporter: Pick<Exporter<string>, "listen">,
  { collect, log, metricsHost: host, metricsPort, preferredPort = 0 }: ServeOptions,
): Promise<MetricsServer> {
  const port = metricsPort ?? preferredPort;
  let listening = exporter.listen(host, port, collect);
  if (metricsPort === undefined)
    listening = listening.catch(() => exporter.listen(host, 0, collect));
  const server = await listening.catch((error: Error) => {
    const advice = "choose another --metrics-host or --metrics-port";
    throw new UsageError(`cannot listen on ${host}:${port} (${error.message}); ${advice}`);
  });
  log(`metrics are at http://${formatAddress({ host, port: server.port })}/metrics`);
  return server;
}
