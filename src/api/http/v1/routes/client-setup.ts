/** The addresses and the security settings with which a client reaches this cluster. */
import { resolve } from "node:path";
import { formatAddress } from "../../../../core/base/text.ts";
import type { Listener, ListenerProtocol } from "../../../../core/config/broker-config.ts";
import { isLoopback } from "../../../../core/config/quorum-bootstrap.ts";
import { ADMIN_USER, adminPasswordFileOf } from "../../../../core/config/security/access-config.ts";
import { loginSettingsOf } from "../../../../core/config/security/login-config.ts";
import type { BrokerRegistration } from "../../../../core/metadata/image.ts";
import { hostName } from "../../browser-checks.ts";
import type { Exchange } from "../../exchange.ts";
import type { ClientSecurity } from "../cluster-contract.ts";

export function bootstrapOf(exchange: Exchange, brokers: readonly BrokerRegistration[]) {
  const addresses = (protocol: ListenerProtocol): readonly string[] => {
    const chosen = listenerOf(exchange, protocol);
    return brokers.flatMap(({ endpoints }) =>
      endpoints.filter(({ name }) => name === chosen?.name).map(formatAddress),
    );
  };
  return { kafka: addresses("PLAINTEXT"), grpc: addresses("GRPC"), http: addresses("HTTP") };
}

export function clientSecurityOf(exchange: Exchange): ClientSecurity {
  const { config } = exchange.context;
  const securityOf = (protocol: ListenerProtocol): ClientSecurity["kafka"] => {
    const { name } = listenerOf(exchange, protocol) ?? {};
    const listener = config.listeners.find((each) => each.name === name);
    const mechanisms = listener && loginSettingsOf(config, listener)?.mechanisms;
    return { tls: listener?.tls === true, mechanisms: [...(mechanisms ?? [])] };
  };
  // The address of the request proves nothing, because a proxy or a tunnel also uses loopback.
  const isLocal = config.listeners.every(({ host }) => isLoopback(host));
  const local = (file: string | undefined) => (isLocal && file ? resolve(file) : null);
  const isAdmin = exchange.caller.principal === `User:${ADMIN_USER}`;
  return {
    kafka: securityOf("PLAINTEXT"),
    grpc: securityOf("GRPC"),
    caFile: local(config.properties.get("ssl.ca.location")),
    passwordFile: isAdmin ? local(adminPasswordFileOf(config)) : null,
  };
}

/** Of several listeners, it prefers the one in the network from which the request came. */
function listenerOf(
  { context, request }: Exchange,
  protocol: ListenerProtocol,
): Listener | undefined {
  const listeners = context.config.advertisedListeners.filter((each) => each.protocol === protocol);
  const isLocal = isLoopback(hostName(request.headers.host));
  return (
    listeners.find(({ name }) => name === context.listenerName) ??
    listeners.find(({ host }) => isLoopback(host) === isLocal) ??
    listeners[0]
  );
}
