/**
 * The internal listener applies no ACLs, so a host that reaches it can join the cluster and bypass
 * them. From `metadata.version` 8, a broker that enforces ACLs must authenticate its peers or opt out.
 */
import { OttlaError } from "../../model/errors.ts";
import {
  type MetadataVersionRange,
  PEER_AUTHENTICATION_METADATA_VERSION,
  SUPPORTED_METADATA_VERSIONS,
} from "../../model/metadata-version.ts";
import { isLoopback } from "../quorum-bootstrap.ts";
import { authorizerSettingsOf } from "./access-config.ts";
import { INTER_BROKER_TLS_KEY } from "./inter-broker-config.ts";
import type { SecuritySources } from "./listener-values.ts";

/** Says how peers can bypass the ACLs and what to set. Undefined if the configuration is in order. */
export function aclBypassOf(config: SecuritySources): string | undefined {
  if (config.properties.has(INTER_BROKER_TLS_KEY)) return undefined;
  const listener = config.listeners.find(({ protocol }) => protocol === "INTERNAL");
  if (listener === undefined || listener.tls || isLoopback(listener.host)) return undefined;
  if (authorizerSettingsOf(config)?.mode !== "enforce") return undefined;
  return `ACLs are enforced, but any host that reaches listener ${listener.name} can join the cluster and bypass them; set ${INTER_BROKER_TLS_KEY} to required for mutual TLS (in a running cluster, follow docs/security/migration.md), or to off if only brokers can reach that listener`;
}

/** Throws INVALID_CONFIG if a cluster at this level does not allow the configuration. */
export function checkPeerAuthentication(config: SecuritySources, metadataVersion: number): void {
  if (metadataVersion < PEER_AUTHENTICATION_METADATA_VERSION) return;
  const bypass = aclBypassOf(config);
  if (bypass === undefined) return;
  const field = INTER_BROKER_TLS_KEY;
  throw new OttlaError("INVALID_CONFIG", `${field} is missing: ${bypass}`, { field });
}

/** The levels that a broker registers. They keep the cluster below a level that would stop it. */
export function supportedLevelsOf(config: SecuritySources): MetadataVersionRange {
  if (aclBypassOf(config) === undefined) return SUPPORTED_METADATA_VERSIONS;
  return [SUPPORTED_METADATA_VERSIONS[0], PEER_AUTHENTICATION_METADATA_VERSION - 1];
}
