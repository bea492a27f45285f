/** Shares SDK clients among requests. The pool is bounded, and closes clients that are idle. */
import { OttlaError } from "../../../core/model/errors.ts";
import type { Timer, Timers } from "../../../ports/clock.ts";

interface Client {
  close(options: { readonly timeoutMs: number }): Promise<void>;
}

interface Entry {
  readonly client: Client;
  usersCount: number;
  idle: Timer | undefined;
}

export interface PoolLimits {
  readonly clientsCount: number;
  readonly clientIdleMs: number;
}

export class ClientPool {
  readonly #timers: Timers;
  readonly #limits: PoolLimits;
  /** Least recently used first. */
  readonly #entries = new Map<string, Entry>();

  constructor(timers: Timers, limits: PoolLimits) {
    this.#timers = timers;
    this.#limits = limits;
  }

  /**
   * Runs `work` with the client of `key`. A key must always stand for one kind of client. Rejects
   * with THROTTLING_QUOTA_EXCEEDED if the pool is full and every client is in use.
   */
  async use<Kind extends Client, Result>(
    key: string,
    create: () => Kind,
    work: (client: Kind) => Promise<Result>,
  ): Promise<Result> {
    const entry = this.#entries.get(key) ?? this.#newEntry(create);
    this.#entries.delete(key);
    this.#entries.set(key, entry);
    entry.idle?.cancel();
    entry.usersCount++;
    try {
      return await work(entry.client as Kind);
    } finally {
      if (--entry.usersCount === 0 && this.#entries.get(key) === entry) {
        entry.idle = this.#timers.after(this.#limits.clientIdleMs, () => this.#remove(key));
      }
    }
  }

  close(): void {
    for (const key of [...this.#entries.keys()]) this.#remove(key);
  }

  #newEntry(create: () => Client): Entry {
    const { clientsCount } = this.#limits;
    if (this.#entries.size >= clientsCount) {
      const unused = [...this.#entries].find(([, { usersCount }]) => usersCount === 0);
      if (unused === undefined) {
        const message = `the broker is serving ${clientsCount} callers, which is its limit; try again`;
        throw new OttlaError("THROTTLING_QUOTA_EXCEEDED", message);
      }
      this.#remove(unused[0]);
    }
    return { client: create(), usersCount: 0, idle: undefined };
  }

  #remove(key: string): void {
    const entry = this.#entries.get(key);
    this.#entries.delete(key);
    entry?.idle?.cancel();
    // No request waits for this client, so a failure to close has no recipient.
    entry?.client.close({ timeoutMs: 0 }).catch(() => undefined);
  }
}
