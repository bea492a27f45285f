/** What the controller must know of a node's properties. It holds no secret. */

import { utf8 } from "../base/bytes.ts";
import { murmur2 } from "../base/murmur2.ts";
import { compareText } from "../base/text.ts";
import { type BrokerId, sortedIds } from "../model/ids.ts";
import { GROUPS_CLAIM_KEY } from "../model/principals.ts";
import type { BrokerConfig, Listener } from "./broker-config.ts";
import { httpApisOf } from "./http-config.ts";
import { hasOnlyRole } from "./roles.ts";
import { authorizerSettingsOf } from "./security/access-config.ts";
import { ListenerValues } from "./security/listener-values.ts";
import { loginSettingsOf, MECHANISMS_KEY } from "./security/login-config.ts";
import { SIGN_ON_KEYS, scopesOf, signOnSettingsOf } from "./security/sign-on-config.ts";

export interface NodeProfile {
  /** False with `process.roles=broker`, or if the node's address changes at each start. */
  readonly mayVote: boolean;
  /** Its listener for other nodes, which need not have the same name as theirs. */
  readonly listenerName: string;
  /** The ids in `controller.quorum.voters`, sorted. Empty with bootstrap servers. */
  readonly listedVoters: readonly BrokerId[];
  /** A digest of each setting that decides logins and rights on this node, by the setting's name. */
  readonly digests: Readonly<Record<string, number>>;
}

type Setting = readonly [name: string, value: unknown];

export function profileOf(config: BrokerConfig): NodeProfile {
  const { bootstrapServers = [], listeners, properties, voters } = config;
  const internal = listeners.find(({ name }) => name === config.interBrokerListenerName);
  const settings = [
    ...rightsOf(config),
    ...listeners
      .filter(({ protocol }) => protocol !== "INTERNAL")
      .flatMap((listener) =>
        loginsOf(config, listener).map(
          ([key, value]): Setting => [`${key} of listener ${listener.name}`, value],
        ),
      ),
  ];
  return {
    mayVote: !hasOnlyRole(properties, "broker") && internal?.port !== 0,
    listenerName: config.interBrokerListenerName,
    listedVoters: bootstrapServers.length > 0 ? [] : sortedIds(voters.map(({ id }) => id)),
    digests: Object.fromEntries(
      settings.map(([name, value]) => [name, murmur2(utf8(JSON.stringify(value ?? null))) >>> 0]),
    ),
  };
}

function rightsOf(config: BrokerConfig): readonly Setting[] {
  const authorizer = authorizerSettingsOf(config);
  const enabled: Setting = ["authorizer.class.name", authorizer !== undefined];
  if (authorizer === undefined) return [enabled];
  return [
    enabled,
    ["authorizer.mode", authorizer.mode],
    ["super.users", [...authorizer.superUsers].sort(compareText)],
    ["allow.everyone.if.no.acl.found", authorizer.allowEveryoneIfNoAclFound],
  ];
}

/** The values in effect, so that two ways to write one value do not differ. */
function loginsOf(config: BrokerConfig, listener: Listener): readonly Setting[] {
  const { mechanisms, oauth, staticUsers } = loginSettingsOf(config, listener) ?? {};
  const values = new ListenerValues(config.properties, listener);
  const settings: Setting[] = [[MECHANISMS_KEY, mechanisms?.toSorted()]];
  if (listener.tls) {
    for (const key of ["ssl.client.auth", "ssl.principal.mapping.rules"])
      settings.push([key, values.text(key)]);
  }
  if (mechanisms?.includes("PLAIN")) {
    settings.push(["sasl.jaas.config", [...(staticUsers?.keys() ?? [])].sort(compareText)]);
  }
  if (oauth === undefined) return settings;
  // A URL can hold a password, and each node may keep a file elsewhere.
  const { host, pathname } = new URL(oauth.jwksUrl);
  settings.push(
    ["sasl.oauthbearer.jwks.endpoint.url", host && host + pathname],
    [SIGN_ON_KEYS.issuer, oauth.issuer],
    ["sasl.oauthbearer.expected.audience", oauth.audiences.toSorted()],
    ["sasl.oauthbearer.sub.claim.name", oauth.subClaimNames.join()],
    [GROUPS_CLAIM_KEY, oauth.groupsClaimName],
  );
  if (listener.protocol === "HTTP" && httpApisOf(config, listener).includes("console")) {
    const signOn = signOnSettingsOf(config, listener);
    settings.push([SIGN_ON_KEYS.clientId, signOn?.clientId]);
    if (signOn === undefined) return settings;
    settings.push(
      [SIGN_ON_KEYS.parameters, Object.entries(signOn.parameters ?? {}).sort()],
      [SIGN_ON_KEYS.scopes, scopesOf(signOn)?.toSorted()],
      [SIGN_ON_KEYS.token, signOn.token],
    );
  }
  return settings;
}
