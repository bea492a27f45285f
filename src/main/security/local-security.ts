/** What `ottla dev --secure` and `startCluster({ secure: true })` share. */
import { existsSync } from "node:fs";
import { join, resolve } from "node:path";
import { LOOPBACK, type LocalBroker } from "../local-cluster.ts";
import { readManifest, readPassword } from "./files.ts";
import { ADMIN_USERNAME, securityFiles } from "./layout.ts";
import { secureListeners, securitySettings } from "./settings.ts";

/** How to connect to a secure local cluster as its super user. */
export interface ClusterSecurity {
  /** Holds `java.properties`, `librdkafka.properties` and the command's profile `ottla.json`. */
  readonly directory: string;
  /** The certificate of the cluster's authority, in PEM. */
  readonly caFile: string;
  readonly username: string;
  readonly password: string;
  /** The `tls` option of a client. */
  readonly tls: { readonly caFile: string };
  /** The `auth` option of a client. */
  readonly auth: { readonly username: string; readonly password: string };
}

export function securityDirectoryOf(dataDirectory: string): string {
  return resolve(dataDirectory, "security");
}

/** Undefined if no broker has run in the directory. */
export function wasSecure(dataDirectory: string): boolean | undefined {
  if (!existsSync(join(dataDirectory, "broker-1"))) return undefined;
  return existsSync(securityFiles(securityDirectoryOf(dataDirectory)).manifest);
}

export function readClusterSecurity(directory: string): ClusterSecurity {
  const caFile = securityFiles(directory).ca;
  const auth = { username: ADMIN_USERNAME, password: readPassword(directory) };
  return { directory, caFile, ...auth, tls: { caFile }, auth };
}

/** Replaces the plaintext listeners of `localBrokerProperties`. */
export function localSecuritySettings(
  directory: string,
  broker: LocalBroker,
  clusterId = readManifest(directory).clusterId,
): ReadonlyMap<string, string> {
  return new Map([
    ["listeners", secureListeners(broker, LOOPBACK)],
    ...securitySettings({ clusterId, installDirectory: directory }, broker.id),
  ]);
}
