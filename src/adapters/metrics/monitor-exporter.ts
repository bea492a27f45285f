/** Serves the metrics of `ottla monitor` to Prometheus. */
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { Counter, Gauge, Histogram, Registry } from "prom-client";
import { MONITOR_METRICS, type MonitorMetricName } from "../../core/model/monitor-metrics.ts";
import { HTTP_TIMEOUTS } from "../network/http-timeouts.ts";
import { wouldSharePort } from "../network/shared-ports.ts";

const BUCKETS = [0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30];

export class MonitorExporter {
  readonly #registry = new Registry();
  readonly probes = new Counter(this.#options("ottla_monitor_probes_total"));
  readonly lost = new Counter(this.#options("ottla_monitor_records_lost_total"));
  readonly duplicated = new Counter(this.#options("ottla_monitor_records_duplicated_total"));
  readonly available = new Gauge(this.#options("ottla_monitor_broker_available"));
  readonly topicReady = new Gauge(this.#options("ottla_monitor_topic_ready"));
  readonly produceLatency = new Histogram({
    ...this.#options("ottla_monitor_produce_latency_seconds"),
    buckets: BUCKETS,
  });
  readonly endToEndLatency = new Histogram({
    ...this.#options("ottla_monitor_end_to_end_latency_seconds"),
    buckets: BUCKETS,
  });

  /** Calls `collect` before each scrape. Rejects if the address cannot be bound. */
  async listen(
    host: string,
    port: number,
    collect: () => void,
  ): Promise<{ readonly port: number; close(): void }> {
    const server = createServer(HTTP_TIMEOUTS, (request, response) => {
      if (request.url?.split("?")[0] !== "/metrics") {
        response.writeHead(404).end("The metrics are at /metrics.\n");
        return;
      }
      collect();
      this.#registry.metrics().then(
        (text) => response.writeHead(200, { "content-type": this.#registry.contentType }).end(text),
        (error: unknown) => response.writeHead(500).end(`${error}\n`),
      );
    });
    if (await wouldSharePort({ host, port })) throw new Error("the port is in use");
    await once(server.listen(port, host), "listening");
    return {
      port: (server.address() as AddressInfo).port,
      close: () => server.close().closeAllConnections(),
    };
  }

  #options(name: MonitorMetricName) {
    const { help, labels } = MONITOR_METRICS[name];
    return { name, help, labelNames: labels as readonly string[], registers: [this.#registry] };
  }
}
