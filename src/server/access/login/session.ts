/** A successful login, which lasts until it expires or is revoked. */
import type { ItemError } from "../../../core/metadata/commands.ts";
import type { Identity } from "../../../core/security/identity.ts";
import type { Timer } from "../../../ports/clock.ts";
import type { Ports } from "../../../ports/ports.ts";
import type { CallerSession } from "../../operations/caller.ts";
import { LOGIN_LIMITS } from "./limits.ts";

const code = "SASL_AUTHENTICATION_FAILED";
export const EXPIRED: ItemError = { code, message: "the session has expired; log in again" };
export const REVOKED: ItemError = {
  code,
  message: "the user was changed or deleted; log in again",
};

export interface Session extends CallerSession, Identity {
  readonly mechanism: string;
  /** The credential was set again, perhaps to the same password. A new request must log in anew. */
  readonly isOutdated: () => boolean;
}

export interface SessionTerms extends Identity {
  readonly mechanism: string;
  readonly expiresAtMs: number;
  readonly isOutdated?: () => boolean;
  /** Why the session has ended before its expiry. It is called for each request. */
  readonly endedEarly: () => ItemError | undefined;
}

interface Watch {
  readonly session: Session;
  readonly listener: (reason: ItemError) => void;
}

/** Opens sessions, and notifies the streams and connections that wait for their end. */
export class Sessions {
  readonly #ports: Pick<Ports, "clock" | "timers">;
  readonly #watches = new Set<Watch>();
  #timer: Timer | undefined;

  constructor(ports: Pick<Ports, "clock" | "timers">) {
    this.#ports = ports;
  }

  open({ endedEarly, ...terms }: SessionTerms): Session {
    const { clock } = this.#ports;
    let ended: ItemError | undefined;
    const session: Session = {
      isOutdated: () => false,
      ...terms,
      get ended() {
        ended ??= endedEarly() ?? (clock.wallMs() >= terms.expiresAtMs ? EXPIRED : undefined);
        return ended;
      },
      onEnd: (listener) => this.#watch({ session, listener }),
    };
    return session;
  }

  #watch(watch: Watch): () => void {
    this.#watches.add(watch);
    this.#timer ??= this.#ports.timers.every(LOGIN_LIMITS.sessionCheckMs, () => this.#check());
    return () => this.#unwatch(watch);
  }

  #unwatch(watch: Watch): void {
    this.#watches.delete(watch);
    if (this.#watches.size > 0) return;
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #check(): void {
    for (const watch of this.#watches) {
      const { ended } = watch.session;
      if (ended === undefined) continue;
      this.#unwatch(watch);
      watch.listener(ended);
    }
  }
}
