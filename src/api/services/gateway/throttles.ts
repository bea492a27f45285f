/**
 * The writers that a partition's leader holds back for their quota. Each leader counts for itself, so the
 * broker that takes a request knows of this only from the notices on its Produce streams.
 */
import type { Clock } from "../../../ports/clock.ts";
import { THROTTLE_CHECK_MS } from "../../../server/access/quota-meter.ts";
import type { Caller } from "../../../server/operations/caller.ts";

/** A leader repeats its notice while it throttles. A raised quota or a lost leader ends the notices. */
const NOTICE_VALID_MS = 2 * THROTTLE_CHECK_MS;

type Client = Pick<Caller, "principal" | "clientId">;

interface Notice {
  readonly untilMs: number;
  readonly expiresMs: number;
}

export class Throttles {
  readonly #clock: Pick<Clock, "monotonicMs">;
  /** By client, then by leader. The client with the oldest notice comes first. */
  readonly #notices = new Map<string, Map<string, Notice>>();

  constructor(clock: Pick<Clock, "monotonicMs">) {
    this.#clock = clock;
  }

  note(client: Client, leader: string, waitMs: number): void {
    const nowMs = this.#clock.monotonicMs();
    const key = keyOf(client);
    const notices = this.#notices.get(key) ?? new Map<string, Notice>();
    this.#notices.delete(key);
    for (const [other, old] of this.#notices) {
      if (old.values().some(({ expiresMs }) => expiresMs > nowMs)) break;
      this.#notices.delete(other);
    }
    notices.set(leader, { untilMs: nowMs + waitMs, expiresMs: nowMs + NOTICE_VALID_MS });
    this.#notices.set(key, notices);
  }

  /** The time until no leader holds the client back. */
  waitMs(client: Client): number {
    const nowMs = this.#clock.monotonicMs();
    const notices = [...(this.#notices.get(keyOf(client))?.values() ?? [])];
    const valid = notices.filter(({ expiresMs }) => expiresMs > nowMs);
    return Math.max(0, ...valid.map(({ untilMs }) => untilMs - nowMs));
  }
}

function keyOf({ clientId, principal }: Client): string {
  return JSON.stringify([principal, clientId]);
}
