/** Whether the drive of one log directory works, for a broker that has other directories to use. */
import { utf8 } from "../../../core/base/bytes.ts";
import { OttlaError, toOttlaError } from "../../../core/model/errors.ts";
import type { Ports } from "../../../ports/ports.ts";
import { storageError } from "../storage-error.ts";

export class DriveHealth {
  readonly #ports: Ports;
  readonly #path: string;
  #failure: OttlaError | undefined;
  #sinceMs = 0;

  constructor(ports: Ports, path: string) {
    this.#ports = ports;
    this.#path = path;
  }

  /** The error of the latest probe, if it failed. */
  get failure(): OttlaError | undefined {
    return this.#failure;
  }

  hasFailedFor(durationMs: number): boolean {
    const failingMs = this.#ports.clock.monotonicMs() - this.#sinceMs;
    return this.#failure !== undefined && failingMs >= durationMs;
  }

  /** Reads one file and writes another. A full drive counts as working. Never rejects. */
  async probe(): Promise<void> {
    const { clock, files, logger } = this.#ports;
    const directory = this.#path;
    let failure: OttlaError | undefined;
    try {
      if ((await files.read(`${directory}/meta.json`)) === undefined) {
        throw new OttlaError("KAFKA_STORAGE_ERROR", "meta.json is missing");
      }
      await files.replace(`${directory}/probe`, utf8("ok\n"));
    } catch (error) {
      if (toOttlaError(error).code !== "DISK_FULL") failure = storageError(error, directory);
    }
    if (failure !== undefined && this.#failure === undefined) {
      this.#sinceMs = clock.monotonicMs();
      logger.error("a log directory is offline", {
        directory,
        reason: failure.message,
        action:
          "Check the drive. After log.dir.failure.timeout.ms its replicas are rebuilt in the other directories.",
      });
    } else if (failure === undefined && this.#failure !== undefined) {
      logger.info("a log directory is online again", { directory });
    }
    this.#failure = failure;
  }
}
