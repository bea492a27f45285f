import type { StorageReport } from "../../core/metadata/reassignment-commands.ts";
import { toOttlaError } from "../../core/model/errors.ts";
import type { Ports } from "../../ports/ports.ts";

/** The controller asks with every heartbeat's answer until it has a report. */
const PAUSE_MS = 1_000;

/** Returns a function that sends this broker's disk space and replica sizes, one report at a time. */
export function storageReporter(
  { clock, logger }: Ports,
  measure: () => Promise<StorageReport["directories"]>,
  send: (directories: StorageReport["directories"]) => Promise<unknown>,
): () => void {
  let nextMs = 0;
  const pause = (): void => {
    nextMs = clock.monotonicMs() + PAUSE_MS;
  };
  return () => {
    if (clock.monotonicMs() < nextMs) return;
    nextMs = Number.POSITIVE_INFINITY;
    measure()
      .then(send)
      .then(pause, (error: unknown) => {
        pause();
        logger.warn("could not report the disk space to the controller", {
          reason: toOttlaError(error).message,
        });
      });
  };
}
