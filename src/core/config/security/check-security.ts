/** Checks the security settings as a whole: what stops the start, and what deserves a warning. */
import { OttlaError } from "../../model/errors.ts";
import { GROUP_PREFIX, GROUPS_CLAIM_KEY } from "../../model/principals.ts";
import type { Listener } from "../broker-config.ts";
import { BROKER_CONFIG_KEYS, validateConfigValue } from "../definitions.ts";
import { isLoopback } from "../quorum-bootstrap.ts";
import {
  authorizerSettingsOf,
  hasGroupsClaim,
  malformedPrincipalsOf,
  principalsOf,
} from "./access-config.ts";
import { interBrokerSettingsOf, withInterBrokerTls } from "./inter-broker-config.ts";
import { ListenerValues, type SecuritySources, splitListenerKey } from "./listener-values.ts";
import { loginSettingsOf, MECHANISMS_KEY, SASL_MECHANISMS, withLogin } from "./login-config.ts";
import { TLS_VERSIONS, tlsSettingsOf } from "./tls-config.ts";

const CLIENT_AUTH_KEY = "ssl.client.auth";
const PRINCIPAL_KEYS = ["super.users", "inter.broker.principals"];

/** Sets `tls` and `login` where a setting other than the protocol decides. Throws INVALID_CONFIG. */
export function securedListeners(given: SecuritySources): readonly Listener[] {
  const { properties } = given;
  const listeners = given.listeners.map((listener) =>
    listener.protocol === "INTERNAL"
      ? withInterBrokerTls(given, listener)
      : withLogin(properties, listener),
  );
  const config = { properties, listeners };
  checkListenerKeys(config);
  if ((properties.get(CLIENT_AUTH_KEY) ?? "none") !== "none" && !listeners.some(({ tls }) => tls)) {
    const message = `${CLIENT_AUTH_KEY} would protect nothing: no listener uses TLS`;
    throw new OttlaError("INVALID_CONFIG", message, { field: CLIENT_AUTH_KEY });
  }
  for (const listener of listeners) {
    tlsSettingsOf(config, listener);
    loginSettingsOf(config, listener);
  }
  interBrokerSettingsOf(config);
  authorizerSettingsOf(config);
  return listeners;
}

function checkListenerKeys({ properties, listeners }: SecuritySources): void {
  for (const [field, value] of properties) {
    const { listenerName, setting } = splitListenerKey(field) ?? {};
    if (setting === undefined) continue;
    try {
      validateConfigValue("broker", setting, value);
    } catch (cause) {
      const message = `${field}: ${(cause as Error).message}`;
      throw new OttlaError("INVALID_CONFIG", message, { cause, field });
    }
    const demandsTls = setting === CLIENT_AUTH_KEY && value !== "none";
    // Beside a listener with logins, the users of a missing one are only unused.
    const demandsLogin =
      setting === MECHANISMS_KEY ||
      (setting === "sasl.jaas.config" && !listeners.some(({ login }) => login));
    if (!demandsTls && (!demandsLogin || value === "")) continue;
    const listener = listeners.find(({ name }) => name === listenerName);
    if (listener !== undefined && (listener.tls || !demandsTls)) continue;
    const reason =
      listener === undefined
        ? `there is no listener ${listenerName}; the listeners are ${listeners.map(({ name }) => name).join(", ")}`
        : `listener ${listenerName} does not use TLS`;
    throw new OttlaError("INVALID_CONFIG", `${field} would protect nothing: ${reason}`, { field });
  }
}

/** Whether the key is a TLS or SASL setting of one listener that Ottla acts on. */
export function isListenerSecurityKey(key: string): boolean {
  return BROKER_CONFIG_KEYS.get(splitListenerKey(key)?.setting ?? "")?.effect === true;
}

/**
 * Throws INVALID_CONFIG for a dynamic change of a listener's TLS or SASL setting, because brokers read
 * these only at start. A default is accepted, and so is the password of a store, which is not kept.
 */
export function refuseDynamicSecurity(field: string, value: string): void {
  const definition = BROKER_CONFIG_KEYS.get(splitListenerKey(field)?.setting ?? "");
  if (!definition?.effect || definition.name.endsWith(".password")) return;
  if (value.trim() === (definition.defaultValue ?? "")) return;
  const message = `${field} cannot be changed dynamically: set it in the broker's properties and restart the broker; changed certificate files reload by themselves`;
  throw new OttlaError("INVALID_CONFIG", message, { field });
}

interface Warning {
  readonly message: string;
  readonly fields: Readonly<Record<string, readonly string[]>>;
}

export function securityWarnings(config: SecuritySources): readonly Warning[] {
  const exposed = config.listeners.filter(({ host }) => !isLoopback(host));
  const namesOf = (test: (listener: Listener) => boolean): readonly string[] =>
    exposed.filter(test).map(({ name }) => name);
  const warnings: Warning[] = [
    {
      message:
        "anyone who reaches these listeners can connect without a login; see docs/security.md",
      fields: { listeners: namesOf((each) => each.protocol !== "HTTP" && isOpen(config, each)) },
    },
    {
      message: "passwords and tokens cross the network unencrypted; use SASL_SSL",
      fields: { listeners: namesOf((each) => !each.tls && sendsSecrets(config, each)) },
    },
    {
      message: "these settings protect nothing, because no listener uses them",
      fields: { settings: [...config.properties.keys()].filter((key) => isUnused(config, key)) },
    },
    {
      message: `only ${TLS_VERSIONS.join(" and ")} are offered; these entries of ssl.enabled.protocols are ignored`,
      fields: {
        protocols: listed(config, "tls", "ssl.enabled.protocols").filter(
          (name) => !TLS_VERSIONS.some((each) => each === name),
        ),
      },
    },
    {
      message: "these SASL mechanisms are not supported, so clients that use them cannot log in",
      fields: {
        mechanisms: listed(config, "login", MECHANISMS_KEY).filter(
          (name) => !SASL_MECHANISMS.some((each) => each === name.toUpperCase()),
        ),
      },
    },
    {
      message: `these entries of ${PRINCIPAL_KEYS.join(" or ")} are ignored; expected principals such as User:alice, separated by semicolons`,
      fields: { entries: PRINCIPAL_KEYS.flatMap((key) => malformedPrincipalsOf(config, key)) },
    },
    {
      message:
        'these settings list "User:", the principal of every trusted certificate without a name',
      fields: {
        settings: PRINCIPAL_KEYS.filter((key) => principalsOf(config, key).includes("User:")),
      },
    },
    {
      message: `these entries of super.users match nobody; set ${GROUPS_CLAIM_KEY}`,
      fields: {
        entries: hasGroupsClaim(config)
          ? []
          : principalsOf(config, "super.users").filter((each) => each.startsWith(GROUP_PREFIX)),
      },
    },
  ];
  return warnings.filter(({ fields }) => Object.values(fields).flat().length > 0);
}

/** The entries of a list setting on all listeners with TLS, or with a login, each once. */
function listed(config: SecuritySources, having: "tls" | "login", key: string): readonly string[] {
  const listeners = config.listeners.filter((listener) => listener[having]);
  return [
    ...new Set(listeners.flatMap((each) => new ListenerValues(config.properties, each).list(key))),
  ];
}

/** Whether a connection needs neither a login nor a certificate. */
export function isOpen(config: SecuritySources, listener: Listener): boolean {
  if (listener.protocol === "INTERNAL") return interBrokerSettingsOf(config)?.mode !== "required";
  return !listener.login && tlsSettingsOf(config, listener)?.clientAuth !== "required";
}

function sendsSecrets(config: SecuritySources, listener: Listener): boolean {
  const mechanisms = loginSettingsOf(config, listener)?.mechanisms ?? [];
  return mechanisms.includes("PLAIN") || mechanisms.includes("OAUTHBEARER");
}

function isUnused({ listeners, properties }: SecuritySources, key: string): boolean {
  const { listenerName, setting = key } = splitListenerKey(key) ?? {};
  const definition = BROKER_CONFIG_KEYS.get(setting);
  if (!definition?.effect || properties.get(key) === (definition.defaultValue ?? "")) return false;
  if (key === "sasl.jaas.config") return true;
  const users = listeners.filter(({ name }) => name === (listenerName ?? name));
  if (setting.startsWith("ssl.")) return !users.some(({ tls }) => tls);
  if (setting.startsWith("sasl.") || key === "admin.password.file") {
    return !users.some(({ login }) => login);
  }
  return false;
}
