/** The files of a security directory. Broker and client files use cert-manager's names. */
import paths from "node:path";
import type { BrokerId } from "../../core/model/ids.ts";

export const ADMIN_USERNAME = "admin";

/** On Windows, a path without a drive may be meant for a Linux host, so it keeps its slashes. */
function join(directory: string, ...names: readonly string[]): string {
  return (isPosixPath(directory) ? paths.posix : paths).join(directory, ...names);
}

function isPosixPath(path: string): boolean {
  return /^\/(?!\/)/.test(path);
}

export function resolveInstallDirectory(path: string): string {
  return (isPosixPath(path) ? paths.posix : paths).resolve(path);
}

export function securityFiles(directory: string) {
  return {
    manifest: join(directory, "cluster.json"),
    ca: join(directory, "ca.crt"),
    caKey: join(directory, "ca.key"),
    password: join(directory, "admin.password"),
    java: join(directory, "java.properties"),
    librdkafka: join(directory, "librdkafka.properties"),
    profile: join(directory, "ottla.json"),
  };
}

/** All that one broker needs. The authority's key is not among them. */
export function brokerFiles(directory: string, id: BrokerId) {
  const own = join(directory, `broker-${id}`);
  return {
    ...certificateFiles(own),
    password: join(own, "admin.password"),
    properties: join(own, "broker.properties"),
  };
}

export function clientFiles(directory: string, name: string) {
  return certificateFiles(join(directory, "clients", name));
}

export type CertificateFiles = ReturnType<typeof certificateFiles>;

function certificateFiles(directory: string) {
  return {
    directory,
    ca: join(directory, "ca.crt"),
    cert: join(directory, "tls.crt"),
    key: join(directory, "tls.key"),
  };
}
