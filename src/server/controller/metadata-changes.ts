import type { MetadataImage } from "../../core/metadata/image.ts";
import type { MetadataRecord } from "../../core/metadata/records.ts";
import { OttlaError } from "../../core/model/errors.ts";
import type { LogIndex } from "../../core/model/ids.ts";
import type { Ports } from "../../ports/ports.ts";
import type { ActiveTerm } from "./active-term.ts";
import type { ChangeOutcomes } from "./broker-fencing.ts";
import { reportChanges } from "./committed-changes.ts";
import { type LeaveReason, logIsrChanges } from "./isr-log.ts";

export interface MetadataChangesOptions {
  readonly committedImage: () => MetadataImage;
  readonly isClosed: () => boolean;
}

export class MetadataChanges {
  readonly #ports: Ports;
  readonly #committedImage: () => MetadataImage;
  readonly #isClosed: () => boolean;

  constructor(ports: Ports, options: MetadataChangesOptions) {
    this.#ports = ports;
    this.#committedImage = options.committedImage;
    this.#isClosed = options.isClosed;
  }

  async commit(
    active: ActiveTerm,
    records: readonly MetadataRecord[],
    leaveReason: LeaveReason,
  ): Promise<LogIndex> {
    const before = active.image;
    const index = await active.propose(records);
    reportChanges(this.#ports, { before, after: this.#committedImage() }, records);
    logIsrChanges(this.#ports.logger, before, records, leaveReason);
    return index;
  }

  /** Commits a change that no request is waiting for. */
  start(
    active: ActiveTerm,
    purpose: string,
    records: readonly MetadataRecord[],
    {
      committed,
      failed,
      leaveReason = () => `the controller had to ${purpose}`,
    }: ChangeOutcomes = {},
  ): void {
    if (records.length === 0) return;
    this.commit(active, records, leaveReason)
      .then(committed)
      .catch((error: unknown) => {
        failed?.();
        this.failed(purpose, error);
      });
  }

  /** Logs a failed change. The next tick or the next controller retries it. */
  failed(purpose: string, error: unknown): void {
    if (error instanceof OttlaError) {
      this.#ports.logger.warn("metadata change failed", { purpose, reason: error.message });
    } else if (!this.#isClosed()) {
      this.#ports.fatal(`the controller could not ${purpose}`, error);
    }
  }
}
