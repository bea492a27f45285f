/**
 * Makes data private that an earlier release or a copy left open to other users. A log directory itself
 * stays as it is: it may be a mount point of another owner, or hold files of other programs.
 */
import { readdir } from "node:fs/promises";
import { makePrivate } from "../adapters/disk/private-files.ts";
import type { Logger } from "../ports/logger.ts";

/** What a broker keeps directly in a log directory; see docs/internals/storage.md. */
const OWN_ENTRY =
  /^(\.lock|\.draft~|agreed-time|broker|journal|(latency-)?probe|logs|marks|meta\.json|processes|raft(-.+)?|reserve(-inodes)?|schedules|snapshots|unreported-losses)$/;

/** Never rejects: a file system without modes must not stop a broker. */
export async function makeDataPrivate(
  directories: readonly string[],
  logger: Pick<Logger, "info" | "warn">,
): Promise<void> {
  for (const directory of directories) {
    // The storage reports a directory that cannot be read.
    const names = await readdir(directory).catch(() => []);
    const results = await Promise.allSettled(
      names
        .filter((name) => OWN_ENTRY.test(name))
        .map((name) => makePrivate(`${directory}/${name}`)),
    );
    const failure = results.find((result) => result.status === "rejected");
    if (failure !== undefined) {
      logger.warn("other users of this machine may be able to read the data", {
        directory,
        cause: (failure.reason as Error).message,
        action: "Make the broker's user the owner of the data, or run chmod o= on the directory.",
      });
    } else if (results.some((result) => result.status === "fulfilled" && result.value)) {
      logger.info("removed other users' access to the data", { directory });
    }
  }
}
