/**
 * `agreed-time` holds the last time on which a voter and another node agreed. A sole voter can start
 * alone, and then has nothing else to show that its clock is behind. A recovery can make any voter
 * the sole one.
 */
import { toOttlaError } from "../../core/model/errors.ts";
import type { Ports } from "../../ports/ports.ts";
import { decodeChecked, encodeChecked } from "../storage/directory/checked-value.ts";

const INTERVAL_MS = 60_000;

export class AgreedTimeFile {
  /** What an earlier process stored. Undefined if the file is missing or damaged. */
  readonly foundMs: number | undefined;
  readonly #ports: Ports;
  readonly #path: string;
  #dueMs = Number.NEGATIVE_INFINITY;
  #writing: Promise<void> | undefined;

  private constructor(ports: Ports, path: string, found: unknown) {
    this.#ports = ports;
    this.#path = path;
    this.foundMs = typeof found === "number" ? found : undefined;
  }

  static async open(ports: Ports, directory: string): Promise<AgreedTimeFile> {
    const path = `${directory}/agreed-time`;
    const bytes = await ports.files.read(path);
    return new AgreedTimeFile(ports, path, bytes && decodeChecked(bytes, ports.codecs.crc32c));
  }

  /** Writes in the background, at most once a minute. */
  store(wallMs: number): void {
    const { clock, codecs, files, logger } = this.#ports;
    if (this.#writing !== undefined || clock.monotonicMs() < this.#dueMs) return;
    this.#dueMs = clock.monotonicMs() + INTERVAL_MS;
    this.#writing = files
      .replace(this.#path, encodeChecked(wallMs, codecs.crc32c))
      .catch((thrown: unknown) => {
        logger.warn("failed to store the cluster time", { cause: toOttlaError(thrown).message });
      })
      .finally(() => {
        this.#writing = undefined;
      });
  }

  async close(): Promise<void> {
    this.#dueMs = Number.POSITIVE_INFINITY;
    await this.#writing;
  }
}
