/** Builds a broker's `Authenticator` from its configuration. */
import { readFile } from "node:fs/promises";
import { NODE_HASHES } from "../adapters/login/node-hashes.ts";
import { savedText } from "../adapters/system/saved-text.ts";
import { onlyLine } from "../core/base/only-line.ts";
import type { BrokerConfig, Listener } from "../core/config/broker-config.ts";
import {
  adminPasswordFileOf,
  reservedPrincipalsOf,
} from "../core/config/security/access-config.ts";
import { usersOfJaasFile } from "../core/config/security/jaas.ts";
import {
  type LoginSettings,
  loginSettingsOf,
  type OAuthSettings,
} from "../core/config/security/login-config.ts";
import { OttlaError } from "../core/model/errors.ts";
import type { TokenVerifier } from "../ports/login-crypto.ts";
import type { Ports } from "../ports/ports.ts";
import { Authenticator, type AuthenticatorOptions } from "../server/access/login/authenticator.ts";
import { LOGIN_OUTCOMES } from "../server/access/login/listener-login.ts";
import { readJaasFile } from "./jaas-file.ts";

/**
 * Undefined if no client listener has TLS or a login. `javaOptions` may name a JAAS file. Rejects with
 * INVALID_CONFIG.
 */
export async function openAuthenticator(
  config: Pick<BrokerConfig, "listeners" | "properties">,
  parts: Pick<AuthenticatorOptions, "audit" | "broker" | "ports">,
  javaOptions?: string,
): Promise<Authenticator | undefined> {
  const adminPassword = await readAdminPassword(adminPasswordFileOf(config));
  const forClients = config.listeners.filter(({ protocol }) => protocol !== "INTERNAL");
  // Starts the series at 0, because Prometheus sees no increase in a series' first sample.
  for (const { name: listener } of forClients) {
    for (const outcome of LOGIN_OUTCOMES) {
      parts.ports.meter.count("ottla_logins_total", { listener, outcome }, 0);
    }
  }
  const listeners = forClients.filter(({ login, tls }) => login || tls);
  if (listeners.length === 0) return undefined;
  const authenticator = new Authenticator({
    ...parts,
    hashes: NODE_HASHES,
    adminPassword,
    reserved: reservedPrincipalsOf(config),
  });
  const verifiers = new Map<string, TokenVerifier>();
  for (const listener of listeners) {
    const given = loginSettingsOf(config, listener);
    const settings =
      given && (await withJaasFile(given, { javaOptions, listener, ports: parts.ports }));
    const key = JSON.stringify(settings?.oauth ?? null);
    if (settings?.oauth !== undefined && !verifiers.has(key)) {
      verifiers.set(key, await openVerifier(parts.ports, settings.oauth));
    }
    authenticator.addListener(listener.name, settings, verifiers.get(key));
  }
  return authenticator;
}

/** As in Kafka, a listener's own `sasl.jaas.config` replaces the JAAS file. */
async function withJaasFile(
  settings: LoginSettings,
  options: {
    readonly javaOptions: string | undefined;
    readonly listener: Listener;
    readonly ports: Ports;
  },
): Promise<LoginSettings> {
  if (settings.staticUsers !== undefined || !settings.mechanisms.includes("PLAIN")) return settings;
  const file = await readJaasFile(options.javaOptions);
  if (file === undefined) return settings;
  const { logger } = options.ports;
  const staticUsers = usersOfJaasFile(file, options.listener.name);
  const fields = { listener: options.listener.name, file: file.path, usersCount: staticUsers.size };
  if (staticUsers.size > 0) logger.info("PLAIN users were read from the JAAS file", fields);
  else logger.warn("the JAAS file has no PLAIN users in its KafkaServer section", fields);
  return { ...settings, staticUsers };
}

const KEY_CHECK_MS = 1_000;

/** A provider that is down does not delay the start, but the log shows the problem at once. */
async function openVerifier(ports: Ports, settings: OAuthSettings): Promise<TokenVerifier> {
  const { JoseTokenVerifier } = await import("../adapters/login/jose-token-verifier.ts");
  const verifier = new JoseTokenVerifier(ports, settings);
  void verifier.load();
  setInterval(() => void verifier.refresh(), KEY_CHECK_MS).unref();
  return verifier;
}

async function readAdminPassword(path: string | undefined): Promise<string | undefined> {
  if (path === undefined) return undefined;
  const field = "admin.password.file";
  const refusal = (problem: string): OttlaError =>
    new OttlaError("INVALID_CONFIG", `${field}: ${path} ${problem}`, { field });
  const bytes = await readFile(path).catch(({ code }: NodeJS.ErrnoException) => {
    throw refusal(`cannot be read (${code})`);
  });
  const name = `${field}: ${path}`;
  const password = onlyLine(savedText(bytes, { name, code: "INVALID_CONFIG", field }));
  if (!password) throw refusal("must hold one line with the password");
  return password;
}
