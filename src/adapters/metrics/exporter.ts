/** Serves the metrics of a command to Prometheus. */
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { Registry } from "prom-client";
import type { MetricRow } from "../../core/model/metrics.ts";
import { HTTP_TIMEOUTS } from "../network/http-timeouts.ts";
import { wouldSharePort } from "../network/shared-ports.ts";

export interface MetricsServer {
  readonly port: number;
  close(): void;
}

export class Exporter<Name extends string> {
  protected readonly registry = new Registry();
  readonly #table: Readonly<Record<Name, MetricRow>>;

  constructor(table: Readonly<Record<Name, MetricRow>>) {
    this.#table = table;
  }

  /** Calls `collect` before each scrape. Rejects if the address cannot be bound. */
  async listen(host: string, port: number, collect: () => void): Promise<MetricsServer> {
    const server = createServer(HTTP_TIMEOUTS, (request, response) => {
      if (request.url?.split("?")[0] !== "/metrics") {
        response.writeHead(404).end("The metrics are at /metrics.\n");
        return;
      }
      collect();
      this.registry.metrics().then(
        (text) => response.writeHead(200, { "content-type": this.registry.contentType }).end(text),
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

  protected options(name: Name) {
    const { help, labels } = this.#table[name];
    return { name, help, labelNames: labels, registers: [this.registry] };
  }
}
