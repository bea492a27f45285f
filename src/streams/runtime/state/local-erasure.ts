/**
 * Removes old values from the files of local stores. A store that has changed is rewritten once per half
 * of its topic's limit, so that the other half is left for the copying.
 */
import { toOttlaError } from "../../../core/model/errors.ts";
import { CHECK_INTERVAL_MS, type Clients, RETRY_MS } from "../clients.ts";
import type { RewritableStore } from "./rewritable-store.ts";

/** A pause of this many times its duration follows each rewrite, however short the limit is. */
const PAUSE_FACTOR = 3;
/** A shutdown rewrites stores up to this total size. The others are rewritten after the next start. */
const SHUTDOWN_BYTES = 32 * 1024 * 1024;

interface Stores {
  isOpen(name: string): boolean;
  sizeBytes(name: string): Promise<number>;
  reopen(name: string): Promise<RewritableStore>;
}

export class LocalErasure {
  readonly #clients: Clients;
  readonly #stores: Stores;
  /** The last opening of each store. */
  readonly #watched = new Map<string, { store: RewritableStore; topic: string }>();
  readonly #stop = new AbortController();
  #running: Promise<void> | undefined;

  constructor(clients: Clients, stores: Stores) {
    this.#clients = clients;
    this.#stores = stores;
  }

  /** Half of the smallest limit of any store. */
  get shortestPeriodMs(): number {
    return Math.min(...this.#clients.erasureLimitsMs.values()) / 2;
  }

  watch(name: string, store: RewritableStore, topic: string): void {
    this.#watched.set(name, { store, topic });
    // Only `close` ends it.
    this.#running ??= this.#run().catch(() => undefined);
  }

  forget(name: string): void {
    this.#watched.delete(name);
  }

  /** Call it when all stores are closed. Nothing erases them until the next start. */
  async close(): Promise<void> {
    this.#stop.abort();
    await this.#running;
    let leftBytes = SHUTDOWN_BYTES;
    for (const [name, { store, topic }] of this.#watched) {
      if (!store.isDirty || this.#periodMs(topic) === Infinity) continue;
      await this.#attempt(name, async () => {
        const bytes = await this.#stores.sizeBytes(name);
        if (bytes > leftBytes) return;
        leftBytes -= bytes;
        const reopened = await this.#stores.reopen(name);
        await reopened.rewrite(this.#clients.wallMs()).finally(() => reopened.close());
      });
    }
    this.#watched.clear();
  }

  async #run(): Promise<void> {
    const clients = this.#clients;
    const sleep = (ms: number) => clients.environment.timers.sleep(ms, this.#stop.signal);
    for (;;) {
      await sleep(Math.min(CHECK_INTERVAL_MS, Math.max(RETRY_MS, this.shortestPeriodMs / 4)));
      for (const [name, { store, topic }] of this.#watched) {
        const periodMs = this.#periodMs(topic);
        if (!store.isDirty || periodMs === Infinity || !this.#stores.isOpen(name)) continue;
        const startMs = clients.nowMs();
        await this.#attempt(name, async () => {
          const ageMs = clients.wallMs() - (await store.copiedMs());
          // After the clock was set back, the age is unknown.
          if (ageMs >= periodMs || ageMs < 0) await store.rewrite(clients.wallMs());
        });
        await sleep(PAUSE_FACTOR * (clients.nowMs() - startMs));
      }
    }
  }

  #periodMs(topic: string): number {
    return (this.#clients.erasureLimitsMs.get(topic) ?? Infinity) / 2;
  }

  async #attempt(store: string, erase: () => Promise<void>): Promise<void> {
    await erase().catch((err: unknown) => {
      if (toOttlaError(err).code === "CLOSED") return;
      const message = `cannot erase old values from the local store ${store}: ${toOttlaError(err).message}`;
      this.#clients.alertOnce("OTTLA_STREAMS_ERASURE", { store }, message);
    });
  }
}
