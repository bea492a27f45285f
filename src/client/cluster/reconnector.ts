/** Reconnects to lost brokers with backoff, in one loop per broker. */
import { toOttlaError } from "../../core/model/errors.ts";
import type { BrokerId } from "../../core/model/ids.ts";
import { isUnreachable } from "../errors.ts";
import type { ClusterClient } from "./cluster-client.ts";
import { type RetryLimits, retryDelayMs } from "./core/retry-delay.ts";

/** Timeout of one connection attempt. */
const ATTEMPT_MS = 1_000;
const BACKOFF: RetryLimits = { minMs: 50, maxMs: 1_000 };

export class Reconnector {
  readonly #cluster: ClusterClient;
  readonly #closing: AbortSignal;
  readonly #onConnected: (brokerId: BrokerId) => void;
  readonly #reconnecting = new Set<BrokerId>();

  constructor(
    cluster: ClusterClient,
    closing: AbortSignal,
    onConnected: (brokerId: BrokerId) => void,
  ) {
    this.#cluster = cluster;
    this.#closing = closing;
    this.#onConnected = onConnected;
  }

  /** Retries until the broker is connected or `closing` aborts. Does nothing if already retrying. */
  start(brokerId: BrokerId): void {
    if (this.#reconnecting.has(brokerId)) return;
    this.#reconnecting.add(brokerId);
    const done = (): boolean => this.#reconnecting.delete(brokerId);
    this.#reconnect(brokerId).then(done, done);
  }

  async #reconnect(brokerId: BrokerId): Promise<void> {
    const { timers } = this.#cluster.environment;
    let sinceMs = this.#cluster.nowMs();
    while (!this.#closing.aborted) {
      const connection = this.#cluster.connection(brokerId);
      if (connection === undefined) {
        // Metadata omits a fenced broker. The client may next hear of it as a new leader, and a
        // backoff would then prolong the failover.
        await this.#cluster.nextAddresses();
        sinceMs = this.#cluster.nowMs();
        continue;
      }
      try {
        await connection.ready(ATTEMPT_MS);
        this.#onConnected(brokerId);
        return;
      } catch (thrown) {
        if (!isUnreachable(toOttlaError(thrown))) throw thrown;
      }
      await timers.sleep(retryDelayMs(this.#cluster.nowMs() - sinceMs, BACKOFF), this.#closing);
    }
  }
}
