/** TLS and identity between brokers. */
import type { Listener } from "../broker-config.ts";
import { isLoopback } from "../quorum-bootstrap.ts";
import { refuse } from "../refuse.ts";
import { principalsOf } from "./access-config.ts";
import type { SecuritySources } from "./listener-values.ts";
import { type TlsSettings, tlsSettingsOf } from "./tls-config.ts";

export const INTER_BROKER_TLS_KEY = "inter.broker.tls";

export interface InterBrokerSettings {
  /** `accept` serves TLS and plaintext and connects in plaintext; `send` connects with TLS. */
  readonly mode: "accept" | "send" | "required";
  /** Who counts as a broker without a broker's URI in the certificate. */
  readonly principals: ReadonlySet<string>;
  readonly tls: TlsSettings;
}

/** Undefined if brokers use only plaintext. Throws INVALID_CONFIG. */
export function interBrokerSettingsOf(config: SecuritySources): InterBrokerSettings | undefined {
  const listener = config.listeners.find(({ protocol }) => protocol === "INTERNAL");
  const tls = listener && tlsSettingsOf(config, listener);
  if (tls === undefined) return undefined;
  const key = "inter.broker.principals";
  return {
    mode: (config.properties.get(INTER_BROKER_TLS_KEY) ??
      "required") as InterBrokerSettings["mode"],
    principals: new Set(principalsOf(config, config.properties.has(key) ? key : "super.users")),
    tls,
  };
}

/**
 * Applies `inter.broker.tls` to the internal listener. Without that key, it refuses a configuration
 * in which Kafka would protect traffic between brokers in a way that Ottla does not: Ottla has no
 * SASL between brokers, and it replicates over the controller's listener.
 */
export function withInterBrokerTls(config: SecuritySources, listener: Listener): Listener {
  const { properties, listeners } = config;
  const { tls, login, ...plain } = listener;
  const mode = properties.get(INTER_BROKER_TLS_KEY);
  if (mode !== undefined) return mode === "off" ? plain : { ...plain, tls: true };
  const demand = (reason: string): never =>
    refuse(
      INTER_BROKER_TLS_KEY,
      undefined,
      `required (mutual TLS) or off (no protection), because ${reason}`,
    );
  if (login)
    demand(`listener ${listener.name} uses SASL, which Ottla does not use between brokers`);
  if (tls || isLoopback(listener.host)) return listener;
  const instead = `but Ottla replicates over ${listener.name}, which has no TLS`;
  const protocol = properties.get("security.inter.broker.protocol") ?? "PLAINTEXT";
  if (protocol !== "PLAINTEXT") demand(`security.inter.broker.protocol is ${protocol}, ${instead}`);
  const name = properties.get("inter.broker.listener.name")?.toUpperCase();
  if (listeners.some((each) => each.name === name && (each.tls || each.login))) {
    demand(`inter.broker.listener.name names the protected listener ${name}, ${instead}`);
  }
  return listener;
}
