/**
 * Settings that demand protection which Ottla does not provide. Ignoring one would leave a broker
 * open while its operator believes that it is protected, so each is refused.
 */
import { OttlaError } from "../model/errors.ts";

const KERBEROS = "Kerberos";
const TOKENS = "delegation tokens";
const PLUG_INS = "security plug-ins";
const POLICIES = "policy plug-ins";
const OAUTH = "org.apache.kafka.common.security.oauthbearer";

export interface Protection {
  /** The missing feature. */
  readonly feature: string;
  /** The value that demands nothing, besides the empty one. */
  readonly neutral?: string;
  /** Other classes of Kafka whose work Ottla does itself. */
  readonly builtIn?: readonly string[];
}

export const PROTECTION_KEYS: ReadonlyMap<string, Protection> = new Map<string, Protection>([
  [
    "authorizer.class.name",
    { feature: PLUG_INS, neutral: "org.apache.kafka.metadata.authorizer.StandardAuthorizer" },
  ],
  ["alter.config.policy.class.name", { feature: POLICIES }],
  ["create.topic.policy.class.name", { feature: POLICIES }],
  ["delegation.token.master.key", { feature: TOKENS }],
  ["delegation.token.secret.key", { feature: TOKENS }],
  [
    "principal.builder.class",
    {
      feature: PLUG_INS,
      neutral: "org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder",
    },
  ],
  ["sasl.kerberos.service.name", { feature: KERBEROS }],
  [
    "sasl.oauthbearer.jwt.validator.class",
    {
      feature: PLUG_INS,
      neutral: `${OAUTH}.DefaultJwtValidator`,
      builtIn: [`${OAUTH}.BrokerJwtValidator`],
    },
  ],
  [
    "sasl.server.callback.handler.class",
    {
      feature: PLUG_INS,
      neutral: `${OAUTH}.OAuthBearerValidatorCallbackHandler`,
      builtIn: [`${OAUTH}.secured.OAuthBearerValidatorCallbackHandler`],
    },
  ],
  [
    "ssl.engine.factory.class",
    { feature: PLUG_INS, neutral: "org.apache.kafka.common.security.ssl.DefaultSslEngineFactory" },
  ],
]);

/** Also finds the key behind `listener.name.<listener>.` and an optional SASL mechanism. */
export function protectionOf(key: string): Protection | undefined {
  if (!key.startsWith("listener.name.")) return PROTECTION_KEYS.get(key);
  return [...PROTECTION_KEYS].find(([name]) => key.endsWith(`.${name}`))?.[1];
}

/** Throws INVALID_CONFIG naming every key that demands protection. It never prints a given value. */
export function refuseProtection(settings: Iterable<readonly [string, string]>): void {
  const keys: string[] = [];
  const features = new Set<string>();
  let own = "";
  for (const [key, value] of settings) {
    const protection = protectionOf(key);
    if (protection === undefined) continue;
    const given = value.trim().toLowerCase();
    if (given === "" || given === protection.neutral?.toLowerCase()) continue;
    if (protection.builtIn?.includes(value.trim())) continue;
    keys.push(key);
    features.add(protection.feature);
    if (protection.neutral !== undefined) own += `. Ottla's own ${key} is ${protection.neutral}`;
  }
  const [field] = keys;
  if (field === undefined) return;
  const [demands, them] = keys.length === 1 ? ["demands", "it"] : ["demand", "them"];
  throw new OttlaError(
    "INVALID_CONFIG",
    `${keys.join(", ")} ${demands} protection that Ottla does not provide (${[...features].join(", ")}); remove ${them} only if the broker may run without that protection${own}`,
    { field },
  );
}
