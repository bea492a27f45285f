/** Takes a replica's files out of a log directory: deletes them, or moves them to the quarantine. */

import { OttlaError, toOttlaError } from "../../../core/model/errors.ts";
import { partitionKey, type TopicPartition } from "../../../core/model/ids.ts";
import type { Ports } from "../../../ports/ports.ts";
import type { Quarantine } from "../directory/quarantine.ts";
import type { SpareCopy } from "../directory/replica-copies.ts";
import { DELETED_SUFFIX } from "../directory/replica-names.ts";
import type { StorePool } from "../segments/store-pool.ts";
import type { LogManagerParts } from "./manager-parts.ts";
import type { ReplicaSlot, ReplicaSlots } from "./replica-slots.ts";

export class ReplicaRemover {
  readonly #ports: Ports;
  readonly #pool: StorePool;
  readonly #quarantine: Quarantine;
  readonly #slots: ReplicaSlots;

  constructor(parts: LogManagerParts) {
    this.#ports = parts.ports;
    this.#pool = parts.pool;
    this.#quarantine = parts.quarantine;
    this.#slots = parts.slots;
  }

  async delete(replica: TopicPartition): Promise<void> {
    const key = partitionKey(replica.topicId, replica.partition);
    const slot = this.#slots.get(key);
    if (slot === undefined) return;
    await slot.serial.run(async () => {
      if (this.#slots.get(key) !== slot) return;
      await slot.log?.abandon();
      slot.log = undefined;
      await this.discardSpares(slot);
      const { directory, path } = slot;
      await directory.reopenFailedStates();
      await this.#closeSegments(path);
      // Delete the mark first. At the next start, a mark without a log would look like a lost log.
      directory.marks.delete(key);
      await directory.marks.write();
      const { files } = this.#ports;
      await this.#quarantine.removeOf(key);
      await files.remove(path + DELETED_SUFFIX);
      // An earlier attempt may have renamed the directory and then failed.
      if (slot.deletionStarted) await files.makeDirectory(path);
      slot.deletionStarted = true;
      await directory.states.forget(key, () => files.rename(path, path + DELETED_SUFFIX));
      directory.journal.release(key);
      // The replica stays listed until its space is freed, so that a failed removal is retried.
      await files.remove(path + DELETED_SUFFIX);
      this.#slots.remove(slot);
      this.#slots.lost.delete(key);
    });
  }

  /** A spare that cannot be removed is found again at the next start. */
  async discardSpares(slot: ReplicaSlot): Promise<void> {
    const { spares } = slot;
    slot.spares = [];
    for (const spare of spares) {
      await this.discard(slot.key, spare).catch((error: unknown) => {
        const fields = { directory: spare.path, reason: toOttlaError(error).message };
        this.#ports.logger.warn("an unused copy of a replica could not be removed", fields);
      });
    }
  }

  /** Removes all that a directory has of a replica that lives elsewhere, or quarantines it. */
  async discard(key: string, { differs, directory, path }: SpareCopy): Promise<void> {
    const { files } = this.#ports;
    await directory.reopenFailedStates();
    await this.#closeSegments(path);
    const to = differs ? this.#quarantine.pathFor(path) : path + DELETED_SUFFIX;
    await files.remove(to);
    const exists = (await files.list(`${directory.path}/logs`)).includes(baseName(path));
    await directory.states.forget(key, async () => (exists ? files.rename(path, to) : undefined));
    directory.journal.release(key);
    directory.marks.delete(key);
    await directory.marks.write();
    if (differs) this.#quarantine.add(directory, baseName(to));
    else await files.remove(to);
  }

  /**
   * Quarantines the replica's directory and replaces it with an empty one. Rejects if the directory
   * might hold the only copy.
   */
  async quarantine(slot: ReplicaSlot, reason: string, isRebuildable: () => boolean): Promise<void> {
    const { files, logger } = this.#ports;
    const { directory, path, key } = slot;
    if (!isRebuildable()) {
      const message = `${key} is damaged, and kept until another replica leads: ${reason}`;
      throw new OttlaError("KAFKA_STORAGE_ERROR", message);
    }
    await this.#closeSegments(path);
    // Clear the clean flag first. The head outlives the log if the state write below fails, and
    // recovery skips clean logs.
    const { head } = directory.states.get(key);
    if (head !== undefined && head.cleanEnd !== null) {
      await directory.states.commit([
        { type: "head", replica: key, head: { ...head, cleanEnd: null } },
      ]);
    }
    // An earlier attempt may have renamed the directory and then failed.
    await files.makeDirectory(path);
    const quarantined = this.#quarantine.pathFor(path);
    // The mark stays, so that every start reports the replica as lost until it has caught up.
    directory.marks.forgetEpoch(key);
    await directory.marks.write();
    await directory.states.forget(key, () => files.rename(path, quarantined));
    directory.journal.release(key);
    await files.makeDirectory(path);
    this.#quarantine.add(directory, quarantined.slice(quarantined.lastIndexOf("/") + 1));
    slot.damage = undefined;
    logger.error("replica quarantined: it must be rebuilt from its peers", {
      replica: key,
      reason,
      directory: quarantined,
    });
  }

  /** Closes the replica's segments, including those that a failed load left open. */
  async #closeSegments(path: string): Promise<void> {
    const names = await this.#ports.files.list(path);
    for (const name of names) await this.#pool.close(`${path}/${name}`);
  }
}

function baseName(path: string): string {
  return path.slice(path.lastIndexOf("/") + 1);
}
