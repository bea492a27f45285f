/** Temporary directories. One that outlives its process is removed when another is created. */
import { readdirSync, rmSync } from "node:fs";
import { mkdtemp } from "node:fs/promises";
import { hostname, tmpdir } from "node:os";
import { join } from "node:path";
import { isAlive } from "../system/is-alive.ts";

/**
 * The name includes the host, because containers that share a directory do not share process ids.
 */
const PREFIX = `ottla-${hostname().replaceAll(/[^A-Za-z0-9]/g, "")}-`;

export async function makeTemporaryDirectory(): Promise<string> {
  removeAbandoned();
  return mkdtemp(join(tmpdir(), `${PREFIX}${process.pid}-`));
}

function removeAbandoned(): void {
  for (const name of readdirSync(tmpdir())) {
    const pid = name.startsWith(PREFIX)
      ? /^(\d+)-/.exec(name.slice(PREFIX.length))?.[1]
      : undefined;
    if (pid === undefined || isAlive(Number(pid))) continue;
    try {
      rmSync(join(tmpdir(), name), { recursive: true, force: true });
    } catch {
      // The directory belongs to another user, or its brokers are still exiting. The next run tries
      // again.
    }
  }
}
