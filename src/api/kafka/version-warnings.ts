/** A client whose request version is not supported sees only a closed connection, so the log names it. */
import { APIS, type ApiName } from "../../core/kafka-wire/api-keys.ts";
import type { RequestHeader } from "../../core/kafka-wire/messages.ts";
import type { Ports } from "../../ports/ports.ts";
import type { Connection } from "./connection.ts";

/** Such a client reconnects at once. Each is named once in a period, up to this many. */
const PERIOD_MS = 60_000;
const WARNINGS_COUNT = 100;
const CLIENT_ID_CHARACTERS = 200;

export class VersionWarnings {
  readonly #ports: Pick<Ports, "clock" | "logger">;
  readonly #warned = new Set<string>();
  #periodEndMs = Number.NEGATIVE_INFINITY;

  constructor(ports: Pick<Ports, "clock" | "logger">) {
    this.#ports = ports;
  }

  warn(request: ApiName, header: RequestHeader, { listenerName, stream }: Connection): void {
    const { clock, logger } = this.#ports;
    if (clock.monotonicMs() >= this.#periodEndMs) {
      this.#periodEndMs = clock.monotonicMs() + PERIOD_MS;
      this.#warned.clear();
    }
    const clientId = header.clientId?.slice(0, CLIENT_ID_CHARACTERS) ?? "";
    const key = `${stream.remoteHost} ${request} ${clientId}`;
    if (this.#warned.has(key) || this.#warned.size >= WARNINGS_COUNT) return;
    this.#warned.add(key);
    const { lowest, highest } = APIS[request];
    logger.warn("a client sent an unsupported request version", {
      clientId,
      listener: listenerName,
      remoteHost: stream.remoteHost,
      remotePort: stream.remotePort,
      request,
      version: header.apiVersion,
      supportedVersions: `${lowest} to ${highest}`,
      action:
        header.apiVersion < lowest
          ? "Kafka 4 dropped this version. Upgrade the client, or set its Kafka version to 2.1 or later."
          : "Set the client to an earlier Kafka version.",
    });
  }
}
