/**
 * Detects which faults this machine supports. Network faults need root access to a container's
 * network, and the shim needs a compiler. An unsupported fault is reported as `unknown`.
 */
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { PACKAGE_ROOT } from "../../src/adapters/system/package-root.ts";
import { refusalOf } from "./command.ts";

/** Each: why not; undefined if it can be done. */
export interface Site {
  readonly noDocker: string | undefined;
  /** iptables in a container's network namespace. */
  readonly noFirewall: string | undefined;
  /** A file system of its own for a broker's data, whose size can be changed. */
  readonly noMount: string | undefined;
  /** The library that is preloaded into brokers. */
  readonly noShim: string | undefined;
}

const SHIM_SOURCE = join(PACKAGE_ROOT, "tools", "chaos", "shim", "chaos.c");
export const SHIM_FILE = "chaos.so";

/** Looks, and compiles the shim into `directory`. */
export function surveySite(directory: string): Site {
  mkdirSync(directory, { recursive: true });
  const root = process.getuid?.() === 0 ? undefined : "needs root on the host";
  return {
    noDocker: refusalOf(["docker", "info"]) ?? refusalOf(["docker-compose", "version"]),
    noFirewall: root ?? refusalOf(["nsenter", "--version"]) ?? refusalOf(["iptables", "--version"]),
    noMount: root ?? refusalOf(["mount", "--version"]),
    noShim: compileShim(join(directory, SHIM_FILE)),
  };
}

/** Returns the reason if it cannot be compiled. */
export function compileShim(output: string): string | undefined {
  return refusalOf([
    "cc",
    "-std=c23",
    "-O2",
    "-shared",
    "-fPIC",
    "-o",
    output,
    SHIM_SOURCE,
    "-ldl",
  ]);
}
