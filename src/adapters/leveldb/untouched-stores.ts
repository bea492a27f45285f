/**
 * Reads a stopped broker's databases, and takes its lock, without changing a byte of its directory.
 * LevelDB rewrites a database's files whenever it opens them, so each is opened as a temporary copy.
 * Where no copy can be made, the original is opened. That changes its files, but not its content.
 */
import { existsSync } from "node:fs";
import { copyFile, link, mkdir, mkdtemp, readdir, rm, symlink } from "node:fs/promises";
import { tmpdir } from "node:os";
import { basename, dirname, join, resolve } from "node:path";
import { OttlaError, toOttlaError } from "../../core/model/errors.ts";
import type { KeyValueStore, KeyValueStores, StoreOptions } from "../../ports/key-value-store.ts";
import { LOCK_NAME } from "../disk/directory-lock.ts";
import { isMissing } from "../disk/durable-directory.ts";
import { levelStores, openEmptyStore } from "./level-stores.ts";

/** Tables and stored values are never modified, and the kernel's lock must be on the original file. */
const LINKED = /^LOCK$|^values$|\.ldb$/;
/** On Windows, a symbolic link needs a privilege. */
const makeLink = process.platform === "win32" ? link : symlink;

export class UntouchedStores implements KeyValueStores {
  readonly #copies = new Set<string>();
  readonly #locks: KeyValueStore[] = [];

  async open(path: string, options?: StoreOptions): Promise<KeyValueStore> {
    return this.#openCopy(
      path,
      (name) => !name.startsWith("LOG"),
      (place) => levelStores.open(place, options),
    );
  }

  /** Keeps a broker from starting on the directory until `close`. Rejects with DIRECTORY_LOCKED. */
  async lock(directory: string): Promise<void> {
    const path = join(directory, LOCK_NAME);
    if (!existsSync(path)) return;
    try {
      const open = (place: string) => openEmptyStore(place, {});
      this.#locks.push(await this.#openCopy(path, (name) => name === "LOCK", open));
    } catch (cause) {
      if (toOttlaError(cause).code !== "DIRECTORY_LOCKED") throw cause;
      const message = `${directory} is in use by another process: stop the broker first`;
      throw new OttlaError("DIRECTORY_LOCKED", message, { cause, field: "log.dirs" });
    }
  }

  /** Call it after closing the stores. */
  async close(): Promise<void> {
    for (const lock of this.#locks) await lock.close();
    for (const copy of this.#copies) await rm(copy, { recursive: true, force: true });
  }

  async #openCopy(
    path: string,
    isWanted: (name: string) => boolean,
    open: (path: string) => Promise<KeyValueStore>,
  ): Promise<KeyValueStore> {
    const copy = await this.#copy(path, isWanted).catch(() => path);
    try {
      const store = await open(copy);
      return copy === path ? store : this.#removingOnClose(store, dirname(copy));
    } catch (cause) {
      const { code, message } = toOttlaError(cause);
      if (code === "DISK_FULL" && copy !== path) return await open(path);
      throw new OttlaError(code, message.replaceAll(copy, path), { cause });
    }
  }

  /** The copies of all segments together might not fit in the temporary directory. */
  #removingOnClose(store: KeyValueStore, root: string): KeyValueStore {
    const close = store.close.bind(store);
    store.close = async () => {
      await close();
      await rm(root, { recursive: true, force: true });
      this.#copies.delete(root);
    };
    return store;
  }

  async #copy(path: string, isWanted: (name: string) => boolean): Promise<string> {
    const root = await mkdtemp(join(tmpdir(), "ottla-store-"));
    this.#copies.add(root);
    const copy = join(root, "store");
    await mkdir(copy);
    const names = await readdir(path).catch((thrown: unknown) => {
      if (isMissing(thrown)) return [];
      throw thrown;
    });
    for (const name of names.filter(isWanted)) {
      const [from, to] = [resolve(path, name), join(copy, name)];
      if (!LINKED.test(name)) await copyFile(from, to);
      else if (basename(path) === LOCK_NAME) await makeLink(from, to);
      // A hard link cannot cross drives. The directory's lock still keeps a broker out.
      else await makeLink(from, to).catch(() => copyFile(from, to));
    }
    return copy;
  }
}
