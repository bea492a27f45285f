/** The client on whose behalf a listener calls the broker. */
import type { ItemError } from "../../core/metadata/commands.ts";
import { ANONYMOUS } from "../../core/model/principals.ts";
import { type Identity, NO_GROUPS } from "../../core/security/identity.ts";

export { ANONYMOUS };

/** The broker itself, which no ACL restricts. No login yields it, since logins yield `User:`. */
export const BROKER_PRINCIPAL = "Ottla:broker";

export type ClientProtocol = "kafka" | "grpc" | "http" | "internal";

export interface Caller extends Identity {
  readonly protocol: ClientProtocol;
  /** The client is given the addresses of the other brokers' listeners of this name. */
  readonly listenerName: string;
  /** As the transport reports it: a host for the Kafka protocol, host and port for gRPC. */
  readonly clientAddress: string;
  /** The client's IP address without a port, which ACLs match. */
  readonly host: string;
  /** From a Kafka request's header or a gRPC call's metadata. Empty if the client sent none. */
  readonly clientId: string;
  /** The login, if it can end. It stays on the broker that the client is connected to. */
  readonly session?: CallerSession | undefined;
}

/** A login ends when its token expires, or when its user is changed or deleted. */
export interface CallerSession {
  /** Wall-clock time, or Infinity. */
  readonly expiresAtMs: number;
  /** Why the login has ended, or undefined while it lasts. */
  readonly ended: ItemError | undefined;
  /** Calls `listener` once, when the login ends. Returns a function that unsubscribes. */
  onEnd(listener: (reason: ItemError) => void): () => void;
}

/** For a login, spread the result and then `identityOf(session)`, and add `session`. */
export function anonymousCaller(
  listenerName: string,
  clientAddress: string,
  clientId = "",
  protocol: ClientProtocol = "kafka",
): Caller {
  const host = hostOf(clientAddress, protocol);
  return {
    principal: ANONYMOUS,
    groups: NO_GROUPS,
    subject: undefined,
    protocol,
    listenerName,
    clientAddress,
    host,
    clientId,
  };
}

/** The broker's own work, such as reading the schema registry's log. */
export function internalCaller(listenerName: string, clientId: string): Caller {
  return {
    ...anonymousCaller(listenerName, "", clientId, "internal"),
    principal: BROKER_PRINCIPAL,
  };
}

/** grpc-js appends the port without brackets, also to an IPv6 address. */
function hostOf(address: string, protocol: ClientProtocol): string {
  const host = protocol === "grpc" ? address.replace(/:\d+$/, "") : address;
  // A socket that listens on both families reports IPv4 clients in this form.
  return host.startsWith("::ffff:") && host.includes(".") ? host.slice("::ffff:".length) : host;
}
