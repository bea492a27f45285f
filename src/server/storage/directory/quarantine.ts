/**
 * Damaged logs that are kept for inspection, as `<replica>.quarantined-<seconds since 1970>` next
 * to the other replicas. The leader is presumed to have their records, and the replica is rebuilt
 * from it. A quarantined log is removed automatically: after a week if the replica has caught up,
 * when the replica is deleted, or as soon as the disk needs the space. While the replica is behind
 * and has no leader, the quarantined log may hold the only copy of some records, and is kept.
 */
import { toOttlaError } from "../../../core/model/errors.ts";
import { partitionKey } from "../../../core/model/ids.ts";
import type { Ports } from "../../../ports/ports.ts";
import type { DataDirectory } from "./data-directory.ts";
import { parseQuarantinedName, QUARANTINED_SUFFIX } from "./replica-names.ts";

const KEPT_SECONDS = 7 * 24 * 3_600;

interface QuarantinedLog {
  readonly key: string;
  readonly directory: DataDirectory;
  readonly path: string;
  readonly sinceSeconds: number;
}

export interface ReplicaProgress {
  /** Whether the replica has caught up, or is no longer here. */
  isReplaced(key: string, directory: DataDirectory): boolean;
  /** Whether the replica has a leader to copy from. */
  isRebuildable(key: string): boolean;
}

export class Quarantine {
  readonly #ports: Ports;
  /** The oldest first. */
  #logs: readonly QuarantinedLog[] = [];
  #removing: Promise<void> | undefined;

  constructor(ports: Ports) {
    this.#ports = ports;
  }

  /** Registers an entry of a log directory. Entries that are not quarantined logs are ignored. */
  add(directory: DataDirectory, name: string): void {
    const parsed = parseQuarantinedName(name);
    if (parsed === undefined) return;
    const { replica, sinceSeconds } = parsed;
    const key = partitionKey(replica.topicId, replica.partition);
    const one = { key, directory, path: `${directory.path}/logs/${name}`, sinceSeconds };
    this.#logs = [...this.#logs, one].sort((a, b) => a.sinceSeconds - b.sinceSeconds);
  }

  /** Returns the quarantine path for the log at `path`. */
  pathFor(path: string): string {
    let seconds = Math.floor(this.#ports.clock.wallMs() / 1_000);
    while (this.#logs.some((one) => one.path === path + QUARANTINED_SUFFIX + seconds)) seconds++;
    return path + QUARANTINED_SUFFIX + seconds;
  }

  /** Removes a replica's quarantined logs when the replica is deleted. */
  async removeOf(key: string): Promise<void> {
    await this.#removing;
    for (const { path } of this.#logs.filter((one) => one.key === key)) {
      await this.#ports.files.remove(path);
    }
    this.#logs = this.#logs.filter((one) => one.key !== key);
  }

  /** Starts removing the oldest log that is due, unless a removal is in progress. */
  tidy({ isReplaced, isRebuildable }: ReplicaProgress): void {
    if (this.#removing !== undefined) return;
    const { clock } = this.#ports;
    const nowSeconds = clock.isUnconfirmed ? 0 : clock.wallMs() / 1_000;
    const due = this.#logs.find(({ key, directory, sinceSeconds }) =>
      isReplaced(key, directory)
        ? directory.isShort || nowSeconds - sinceSeconds > KEPT_SECONDS
        : directory.isShort && isRebuildable(key),
    );
    if (due === undefined) return;
    const { files, logger } = this.#ports;
    const { directory, path } = due;
    // If the removal fails, the next broker start finds the log again.
    this.#logs = this.#logs.filter((one) => one !== due);
    const reason = directory.isShort ? "the disk is low on space" : "it is a week old";
    this.#removing = files
      .remove(path)
      .then(
        () => logger.warn("a quarantined log was removed", { directory: path, reason }),
        (error: unknown) => {
          const { message } = toOttlaError(error);
          logger.warn("a quarantined log could not be removed", { directory: path, message });
        },
      )
      .finally(() => {
        this.#removing = undefined;
      });
  }

  /** Settles once nothing is being removed. */
  async settled(): Promise<void> {
    await this.#removing;
  }
}
