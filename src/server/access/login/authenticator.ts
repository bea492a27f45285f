/** The broker's logins. All listeners share its users, its password queue and its sessions. */
import type { Listener } from "../../../core/config/broker-config.ts";
import type { LoginSettings } from "../../../core/config/security/login-config.ts";
import type { MetadataImage } from "../../../core/metadata/image.ts";
import { OttlaError } from "../../../core/model/errors.ts";
import type { Hashes, TokenVerifier } from "../../../ports/login-crypto.ts";
import type { Ports } from "../../../ports/ports.ts";
import type { Audit } from "../guard/audit.ts";
import { LOGIN_LIMITS } from "./limits.ts";
import { ListenerLogin, type SharedLogins } from "./listener-login.ts";
import { PasswordChecks } from "./password-checks.ts";
import { Sessions } from "./session.ts";
import { Users } from "./users.ts";

export interface AuthenticatorOptions {
  readonly ports: Ports;
  readonly hashes: Hashes;
  readonly broker: { image(): MetadataImage; health(): { readonly ready: boolean } };
  readonly audit: Audit;
  readonly adminPassword: string | undefined;
  readonly reserved: SharedLogins["reserved"];
}

export class Authenticator {
  readonly #shared: SharedLogins;
  readonly #listeners = new Map<string, ListenerLogin>();
  readonly #stop: () => void;

  constructor({ adminPassword, audit, broker, hashes, ports, reserved }: AuthenticatorOptions) {
    const { random, timers } = ports;
    // A broker that later loses the quorum keeps using the users that it knows.
    let wasReady = false;
    const knowsUsers = (): boolean => {
      wasReady ||= broker.health().ready;
      if (wasReady) poll.cancel();
      return wasReady;
    };
    const poll = timers.every(LOGIN_LIMITS.sessionCheckMs, knowsUsers);
    this.#stop = () => poll.cancel();
    this.#shared = {
      ports,
      hashes,
      audit,
      knowsUsers,
      reserved,
      image: () => broker.image(),
      users: new Users({ hashes, random, image: () => broker.image(), adminPassword }),
      passwords: new PasswordChecks(hashes, random),
      sessions: new Sessions(ports),
    };
  }

  /** Without `settings`, the listener knows its clients by their certificates only. */
  addListener(name: string, settings?: LoginSettings, tokens?: TokenVerifier): void {
    this.#listeners.set(name, new ListenerLogin(this.#shared, { name, settings, tokens }));
  }

  of(listenerName: string): ListenerLogin | undefined {
    return this.#listeners.get(listenerName);
  }

  close(): void {
    this.#stop();
  }
}

/** Undefined for a listener whose clients are anonymous. Never for one that demands a login. */
export function loginOf(
  authenticator: Authenticator | undefined,
  listener: Pick<Listener, "name" | "login">,
): ListenerLogin | undefined {
  const login = authenticator?.of(listener.name);
  if (listener.login !== true || login?.settings !== undefined) return login;
  const message = `listeners: ${listener.name} demands a login, but has no login settings`;
  throw new OttlaError("INVALID_CONFIG", message, { field: "listeners" });
}
