/**
 * The internal listener applies no logins or ACLs, so a host that reaches it can join the cluster and bypass
 * them. A broker that has either must authenticate its peers or opt out, from a certain `metadata.version`.
 */

import { OttlaError } from "../../model/errors.ts";
import {
  CLOSED_PEERS_METADATA_VERSION,
  LOWEST_METADATA_VERSION,
  type MetadataVersionRange,
  SUPPORTED_METADATA_VERSIONS,
} from "../../model/metadata-version.ts";
import { isLoopback } from "../quorum-bootstrap.ts";
import { authorizerSettingsOf } from "./access-config.ts";
import { isOpen } from "./check-security.ts";
import { INTER_BROKER_TLS_KEY } from "./inter-broker-config.ts";
import type { SecuritySources } from "./listener-values.ts";

export interface Bypass {
  /** Says how peers can bypass the protection, and what to set. */
  readonly message: string;
  /** The lowest level that refuses it. */
  readonly level: number;
}

/** Undefined if the configuration is in order. */
export function bypassOf(config: SecuritySources): Bypass | undefined {
  if (config.properties.has(INTER_BROKER_TLS_KEY)) return undefined;
  const listener = config.listeners.find(({ protocol }) => protocol === "INTERNAL");
  if (listener === undefined || listener.tls || isLoopback(listener.host)) return undefined;
  const how = `but any host that reaches listener ${listener.name} can join the cluster and bypass them; set ${INTER_BROKER_TLS_KEY} to required for mutual TLS (in a running cluster, follow docs/security/migration.md), or to off if only brokers can reach that listener`;
  if (authorizerSettingsOf(config)?.mode === "enforce")
    return { message: `ACLs are enforced, ${how}`, level: LOWEST_METADATA_VERSION };
  const exposed = config.listeners.filter(
    ({ host, protocol }) => (protocol === "PLAINTEXT" || protocol === "GRPC") && !isLoopback(host),
  );
  if (exposed.length === 0 || exposed.some((one) => isOpen(config, one))) return undefined;
  return { message: `clients need logins, ${how}`, level: CLOSED_PEERS_METADATA_VERSION };
}

/** Throws INVALID_CONFIG if a cluster at this level does not allow the configuration. */
export function checkPeerAuthentication(config: SecuritySources, metadataVersion: number): void {
  const bypass = bypassOf(config);
  if (bypass === undefined || metadataVersion < bypass.level) return;
  const field = INTER_BROKER_TLS_KEY;
  throw new OttlaError("INVALID_CONFIG", `${field} is missing: ${bypass.message}`, { field });
}

/** The levels that a broker registers. They keep the cluster below a level that would stop it. */
export function supportedLevelsOf(config: SecuritySources): MetadataVersionRange {
  const bypass = bypassOf(config);
  return bypass ? [LOWEST_METADATA_VERSION, bypass.level - 1] : SUPPORTED_METADATA_VERSIONS;
}
