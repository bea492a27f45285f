/**
 * The files of one instance or one standalone global table:
 *
 *   instance-id      names the group member and its transactional producer
 *   stores/<name>/   one LevelDB
 *   trash/           stores that are being deleted, and the copy that is to replace one
 */

import { basename, dirname, posix, resolve } from "node:path";
import { nodeFiles } from "../../../adapters/disk/node-files.ts";
import { makePrivate } from "../../../adapters/disk/private-files.ts";
import { unmappedLevelStores } from "../../../adapters/leveldb/level-mappings.ts";
import { text, utf8 } from "../../../core/base/bytes.ts";
import { OttlaError, toOttlaError } from "../../../core/model/errors.ts";
import { uuidFrom } from "../../../core/model/ids.ts";
import type { FileLock, Files } from "../../../ports/files.ts";
import type { KeyValueStore, KeyValueStores } from "../../../ports/key-value-store.ts";
import type { Clients } from "../clients.ts";
import { LocalErasure } from "./local-erasure.ts";
import { RewritableStore } from "./rewritable-store.ts";

/** A store is kept this long after its task has left, as with Kafka's `state.cleanup.delay.ms`. */
const CLEANUP_DELAY_MS = 600_000;

interface Disk {
  readonly files: Files;
  readonly stores: KeyValueStores;
  readonly mayIgnoreCase?: boolean;
  readonly makePrivate?: (path: string) => Promise<unknown>;
}

export class StateDirectory {
  readonly #clients: Clients;
  readonly #disk: Disk;
  readonly #path: string;
  /** The stores on disk, and when each was closed. Infinity while it is open. */
  readonly #closedMs = new Map<string, number>();
  readonly #removals = new Map<string, Promise<void>>();
  readonly #erasure: LocalErasure;
  #lock: FileLock | undefined;

  constructor(clients: Clients, stateDir: string, name: string) {
    // Only a simulation sets it. Its public type hides the storage ports.
    const disk = clients.environment.disk as Disk | undefined;
    this.#clients = clients;
    this.#path = disk === undefined ? resolve(stateDir, name) : posix.resolve("/", stateDir, name);
    this.#disk = disk ?? {
      files: nodeFiles,
      mayIgnoreCase: true,
      makePrivate,
      // Mapped tables would also make the process's resident memory grow with its state.
      stores: unmappedLevelStores((reason) => clients.warn({ reason }, "LevelDB maps its tables")),
    };
    this.#erasure = new LocalErasure(clients, {
      isOpen: (name) => this.#closedMs.get(name) === Infinity,
      sizeBytes: (name) => this.#disk.files.sizeBytes(`${this.#path}/stores/${name}`),
      reopen: (name) => this.#open(name),
    });
  }

  async checkExists(): Promise<void> {
    if ((await this.#disk.files.read(`${this.#path}/instance-id`)) !== undefined) return;
    const message = `${this.#path} has no state; expected the stateDir of one of the application's instances`;
    throw new OttlaError("INVALID_ARGUMENT", message, { field: "stateDir" });
  }

  /** Rejects with DIRECTORY_LOCKED. */
  async lock(): Promise<void> {
    const { files } = this.#disk;
    if (this.#disk.mayIgnoreCase) await this.#makeOwnDirectory(this.#path);
    await files.makeDirectory(`${this.#path}/stores`);
    this.#lock = await files.lock(this.#path).catch((cause: unknown) => {
      if (toOttlaError(cause).code !== "DIRECTORY_LOCKED") throw cause;
      const message = `${this.#path} is in use; expected a stateDir of its own for each instance`;
      throw new OttlaError("DIRECTORY_LOCKED", message, { cause, field: "stateDir" });
    });
    await this.#disk.makePrivate?.(this.#path).catch(({ message }: Error) => {
      const fields = { directory: this.#path, reason: message };
      this.#clients.warn(fields, "other users of this machine may be able to read the state");
    });
    await files.remove(`${this.#path}/trash`);
    for (const name of await files.list(`${this.#path}/stores`)) this.onClosed(name);
  }

  async unlock(): Promise<void> {
    await Promise.allSettled(this.#removals.values());
    await this.#erasure.close();
    await this.#lock?.release();
  }

  /** A restarted process has the same id, so it replaces its predecessor without any timeout. */
  async instanceId(): Promise<string> {
    const { files } = this.#disk;
    const path = `${this.#path}/instance-id`;
    const stored = await files.read(path);
    if (stored !== undefined && /^[\w-]{16,64}$/.test(text(stored))) return text(stored);
    const id = uuidFrom(this.#clients.environment.random.bytes(16));
    await files.replace(path, utf8(id));
    return id;
  }

  names(): string[] {
    return [...this.#closedMs.keys()];
  }

  /** The store keeps the limit for erasure of `topic`. */
  async open(name: string, topic?: string): Promise<KeyValueStore> {
    this.#closedMs.set(name, Number.POSITIVE_INFINITY);
    await this.#removals.get(name);
    const store = await this.#open(name);
    if (topic !== undefined) this.#erasure.watch(name, store, topic);
    return store;
  }

  onClosed(name: string): void {
    this.#closedMs.set(name, this.#clients.nowMs());
  }

  remove(name: string): Promise<void> {
    this.#closedMs.delete(name);
    this.#erasure.forget(name);
    const removal = this.#remove(name).finally(() => this.#removals.delete(name));
    this.#removals.set(name, removal);
    return removal;
  }

  /** An unused store gets no tombstones, so a limit for erasure shortens its stay. */
  async removeUnused(): Promise<void> {
    const delayMs = Math.min(CLEANUP_DELAY_MS, this.#erasure.shortestPeriodMs);
    for (const [name, closedMs] of this.#closedMs) {
      if (this.#clients.nowMs() - closedMs >= delayMs) await this.remove(name);
    }
  }

  async #open(name: string): Promise<RewritableStore> {
    const { files, mayIgnoreCase, stores } = this.#disk;
    const [path, trash] = [`${this.#path}/stores/${name}`, `${this.#path}/trash`];
    // No store's name has a "+".
    const [copy, old] = [`${trash}/${name}+copy`, `${trash}/${name}+old`];
    const removeSpare = (): Promise<void> => files.remove(copy).then(() => files.remove(old));
    if (mayIgnoreCase) await this.#makeOwnDirectory(path);
    return new RewritableStore(await stores.open(path), {
      async create() {
        await files.makeDirectory(trash);
        await removeSpare();
        return await stores.open(copy);
      },
      // After a crash between the two, the store is restored from its topic.
      async replace() {
        await files.rename(path, old);
        await files.rename(copy, path);
        return await stores.open(path);
      },
      removeSpare,
    });
  }

  /** On Windows and macOS, `counts` would otherwise open the rows of `Counts`. */
  async #makeOwnDirectory(path: string): Promise<void> {
    const { files } = this.#disk;
    await files.makeDirectory(path);
    const [parent, name] = [dirname(path), basename(path)];
    const names = await files.list(parent);
    const other = names.find((each) => each.toLowerCase() === name.toLowerCase());
    if (other === undefined || names.includes(name)) return;
    const message = `${name} would share the directory of ${other} in ${parent}, because the file system ignores case; use a name that differs in more than case, or delete that directory if it is unused`;
    throw new OttlaError("INVALID_ARGUMENT", message, { field: "stateDir" });
  }

  /** The rename keeps a crash from leaving a checkpoint without its rows. */
  async #remove(name: string): Promise<void> {
    const { files } = this.#disk;
    if (!(await files.list(`${this.#path}/stores`)).includes(name)) return;
    const trash = `${this.#path}/trash`;
    await files.makeDirectory(trash);
    await files.remove(`${trash}/${name}`);
    await files.rename(`${this.#path}/stores/${name}`, `${trash}/${name}`);
    await files.remove(`${trash}/${name}`);
  }
}
