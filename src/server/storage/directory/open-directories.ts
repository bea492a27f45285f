/** Opens the entries of `log.dirs`, and leaves out those whose drive is dead. */
import { type ErrorCode, toOttlaError } from "../../../core/model/errors.ts";
import type { Ports } from "../../../ports/ports.ts";
import { DamagedStatesError, DataDirectory, type DataDirectoryOptions } from "./data-directory.ts";

/** Other errors, such as a lock or a foreign directory, are mistakes that the operator must see. */
const DEAD_DRIVE: ReadonlySet<ErrorCode> = new Set([
  "KAFKA_STORAGE_ERROR",
  "DIRECTORY_DENIED",
  "DIRECTORY_READ_ONLY",
]);

/**
 * A directory is left out only if another one belongs to a cluster. On a new broker the error is
 * more likely a wrong path, and nothing is gained by starting.
 */
export async function openDirectories(
  ports: Ports,
  paths: readonly string[],
  options: Omit<DataDirectoryOptions, "path">,
): Promise<{ readonly directories: readonly DataDirectory[]; readonly dead: readonly string[] }> {
  const directories: DataDirectory[] = [];
  const dead = new Map<string, unknown>();
  try {
    for (const path of paths) {
      try {
        directories.push(await DataDirectory.open(ports, { ...options, path }));
      } catch (error) {
        const isDead =
          error instanceof DamagedStatesError || DEAD_DRIVE.has(toOttlaError(error).code);
        if (!isDead) throw error;
        dead.set(path, error);
      }
    }
    const hasCluster = directories.some(({ clusterId }) => clusterId !== undefined);
    if (dead.size > 0 && !hasCluster) throw dead.values().next().value;
  } catch (error) {
    for (const directory of directories) await directory.close().catch(() => undefined);
    throw error;
  }
  for (const [directory, error] of dead) {
    ports.logger.error("a log directory is offline: the broker starts without it", {
      directory,
      reason: toOttlaError(error).message,
      action:
        "Its replicas are rebuilt in the other directories. Repair or replace the drive, then restart the broker.",
    });
  }
  return { directories, dead: [...dead.keys()] };
}
