/** Generates the certificates and the password of a secure test cluster. */
import { execFile } from "node:child_process";
import { join } from "node:path";
import { PACKAGE_ROOT } from "../adapters/system/package-root.ts";
import { OttlaError } from "../core/model/errors.ts";
import type { LocalBroker } from "../main/local-cluster.ts";
import {
  type ClusterSecurity,
  readClusterSecurity,
  securityDirectoryOf,
  wasSecure,
} from "../main/security/local-security.ts";
import type { LocalSecurityRequest } from "../main/security/prepare-local.ts";
import type { StartClusterOptions } from "./options.ts";

const SCRIPT = join(PACKAGE_ROOT, "dist", "main", "security", "prepare-local-script.js");

/** Undefined for a plaintext cluster. */
export async function prepareSecurity(
  dataDirectory: string,
  brokers: readonly LocalBroker[],
  { properties, secure = false }: StartClusterOptions,
): Promise<ClusterSecurity | undefined> {
  if (wasSecure(dataDirectory) === !secure) {
    const message = `secure is ${secure}, but the cluster in ${dataDirectory} was created with secure: ${!secure}; give that, or another directory`;
    throw new OttlaError("INVALID_ARGUMENT", message, { field: "secure" });
  }
  if (!secure) return undefined;
  const directory = securityDirectoryOf(dataDirectory);
  const clusterId = properties?.["cluster.id"]?.toString();
  const request: LocalSecurityRequest = { directory, brokers, clusterId };
  await new Promise<void>((resolve, reject) => {
    execFile(process.execPath, [SCRIPT, JSON.stringify(request)], (cause, _stdout, stderr) => {
      if (cause === null) return resolve();
      const message = `cannot prepare ${directory}: ${stderr || cause.message}`;
      reject(new OttlaError("INVALID_ARGUMENT", message, { field: "directory", cause }));
    });
  });
  return readClusterSecurity(directory);
}
