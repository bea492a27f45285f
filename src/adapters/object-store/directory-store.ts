/**
 * An object store in a directory, such as a shared mount. An object is a file that is written under a
 * temporary name, fsynced and renamed. The directory itself is never created: if a mount is missing,
 * backups must not go to the local disk instead.
 */

import { randomUUID } from "node:crypto";
import type { Dirent } from "node:fs";
import { mkdir, open, readdir, rm, rmdir, stat, unlink } from "node:fs/promises";
import { basename, dirname, join, resolve } from "node:path";
import { OttlaError } from "../../core/model/errors.ts";
import type {
  ByteRange,
  ListedObject,
  ObjectBody,
  ObjectPage,
  ObjectStore,
} from "../../ports/object-store.ts";
import { rename } from "../disk/busy-files.ts";
import { isMissing, syncDirectory } from "../disk/durable-directory.ts";
import { directoryOfUrl } from "../disk/file-url.ts";
import { makePrivate, PRIVATE_DIRECTORY_MODE } from "../disk/private-files.ts";
import { CallLimit } from "./call-limit.ts";
import {
  checkFolder,
  checkKey,
  deadlineMs,
  listing,
  PAGE_COUNT,
  pacedGroupsOf,
  unavailable,
} from "./store-calls.ts";
import { SYNC_BYTES, TemporaryFile } from "./temporary-file.ts";

/** Holds the files that are being written. No key starts with a dot. */
const UPLOADING = ".uploading";
/** A temporary file of this age was left by a process that died. */
const ABANDONED_MS = 86_400_000;
/** A hung mount blocks one thread of Node's pool per call, and the logs need the others. */
const CALLS_COUNT = 3;
const ATTEMPTS = 10;

export class DirectoryStore implements ObjectStore {
  readonly url: string;
  readonly #root: string;
  readonly #pageCount: number;
  readonly #calls = new CallLimit(CALLS_COUNT);
  readonly #privateFolders = new Set<string>();
  #isSwept = false;

  constructor(url: string, pageCount: number = PAGE_COUNT) {
    this.#pageCount = pageCount;
    this.url = url;
    this.#root = directoryOfUrl(url, "remote.log.storage.url");
  }

  /** Each step is a call of its own, so a paced put holds no thread and meets no deadline while it waits. */
  async put(key: string, body: ObjectBody): Promise<void> {
    const path = this.#pathOf(key);
    const what = `write ${key}`;
    const { pieces, pace } = "pieces" in body ? body : { pieces: [body], pace: undefined };
    const directory = await this.#call(what, 0, async () => {
      // This comes first, because it fails while the mount is missing.
      const uploading = await this.#uploading();
      for (const name of [UPLOADING, key.split("/", 1)[0]!]) await this.#makePrivate(name);
      return uploading;
    });
    const file = new TemporaryFile(join(directory, randomUUID()));
    try {
      for await (const piece of pieces) {
        for await (const group of pacedGroupsOf(piece, SYNC_BYTES, pace)) {
          await this.#call(what, SYNC_BYTES, () => file.append(group));
        }
      }
      await this.#call(what, SYNC_BYTES, async () => {
        await file.finish();
        await this.#moveInto(file.path, path);
      });
    } catch (thrown) {
      // The mount may hang, so the caller does not wait. A later process removes a file that remains.
      this.#calls.run(() => file.discard(), ABANDONED_MS, Error).catch(() => {});
      throw thrown;
    }
  }

  get(key: string, range?: ByteRange): Promise<Uint8Array | undefined> {
    return this.#call(
      `read ${key}`,
      range === undefined ? 0 : range.end - range.start,
      async () => {
        const file = await this.#unlessMissing(this.#pathOf(key), (path) => open(path, "r"));
        if (file === undefined) return undefined;
        try {
          const { size } = await file.stat();
          const start = range?.start ?? 0;
          const bytes = Buffer.allocUnsafeSlow(
            Math.max(0, Math.min(range?.end ?? size, size) - start),
          );
          for (let at = 0; at < bytes.length;) {
            const { bytesRead } = await file.read(bytes, at, bytes.length - at, start + at);
            if (bytesRead === 0) throw new Error("the file shrank while it was read");
            at += bytesRead;
          }
          return new Uint8Array(bytes.buffer);
        } finally {
          await file.close();
        }
      },
    );
  }

  list(folder: string, continuation?: string): Promise<ObjectPage> {
    return this.#call(listing(folder), 0, async () => {
      checkFolder(folder);
      const objects: ListedObject[] = [];
      let keys = this.#keysBelow(folder, continuation ?? "");
      for (let next = await keys.next(); !next.done; next = await keys.next()) {
        const key = next.value;
        if (objects.length === this.#pageCount)
          return { objects, continuation: objects.at(-1)?.key };
        const found = await this.#unlessMissing(join(this.#root, key), (path) => stat(path));
        // A sweep deletes many objects at once, and each missing one would cost a listing.
        if (found === undefined) keys = this.#keysBelow(folder, key);
        else objects.push({ key, sizeBytes: found.size, modifiedMs: Math.floor(found.mtimeMs) });
      }
      return { objects, continuation: undefined };
    });
  }

  folders(folder: string): Promise<readonly string[]> {
    return this.#call(listing(folder), 0, async () => {
      checkFolder(folder);
      const entries = await this.#entriesOf(folder);
      return entries.filter((entry) => entry.isDirectory()).map(({ name }) => name);
    });
  }

  delete(key: string): Promise<void> {
    return this.#call(`delete ${key}`, 0, async () => {
      const path = this.#pathOf(key);
      await this.#unlessMissing(path, unlink);
      // As in a bucket, a folder exists only while it holds an object.
      for (let parent = dirname(path); parent !== this.#root; parent = dirname(parent)) {
        try {
          await rmdir(parent);
        } catch {
          return;
        }
      }
    });
  }

  async #call<Result>(what: string, bytes: number, run: () => Promise<Result>): Promise<Result> {
    const timeoutMs = deadlineMs(bytes);
    const late = () => unavailable(this.url, what, `no answer within ${timeoutMs} ms`);
    try {
      return await this.#calls.run(run, timeoutMs, late);
    } catch (thrown) {
      throw this.#errorOf(what, thrown);
    }
  }

  #errorOf(what: string, thrown: unknown): OttlaError {
    const { code, message } = thrown as NodeJS.ErrnoException;
    if (thrown instanceof OttlaError) return thrown;
    const wrong = (reason: string) =>
      new OttlaError("INVALID_CONFIG", `cannot ${what} in ${this.url}: ${reason}`, {
        cause: thrown,
      });
    if (code === "EACCES" || code === "EPERM" || code === "EROFS") {
      const advice =
        code === "EACCES"
          ? "; the brokers' user needs access, and a reader needs that user's group"
          : "";
      return wrong(`this user has no access (${message})${advice}`);
    }
    if (code === "ENOTDIR") return wrong(`a part of the path is not a directory (${message})`);
    if (code === "ENOENT")
      return wrong(`the directory ${this.#root} does not exist; create or mount it`);
    return unavailable(this.url, what, message, thrown);
  }

  #pathOf(key: string): string {
    checkKey(key);
    return join(this.#root, key);
  }

  /**
   * A missing object is an answer, but a missing store is an error. A mount can come and go between
   * two calls, so a path counts as missing only if the listing of a parent lacks it.
   */
  async #unlessMissing<Value>(
    path: string,
    operation: (path: string) => Promise<Value>,
  ): Promise<Value | undefined> {
    for (let attempt = 1; ; attempt++) {
      try {
        return await operation(path);
      } catch (thrown) {
        if (!isMissing(thrown) || resolve(path) === resolve(this.#root) || attempt === ATTEMPTS)
          throw thrown;
        const names = await this.#unlessMissing(dirname(path), (parent) => readdir(parent));
        if (!names?.includes(basename(path))) return undefined;
      }
    }
  }

  /** An earlier release or a copy may have left the folder open. A mount that refuses must not stop backups. */
  async #makePrivate(name: string): Promise<void> {
    if (this.#privateFolders.has(name)) return;
    await makePrivate(join(this.#root, name)).then(
      () => this.#privateFolders.add(name),
      () => undefined,
    );
  }

  async #uploading(): Promise<string> {
    const directory = join(this.#root, UPLOADING);
    await makeDirectory(directory);
    if (this.#isSwept) return directory;
    this.#isSwept = true;
    for (const name of await readdir(directory)) {
      const found = await this.#unlessMissing(join(directory, name), (path) => stat(path));
      if (found === undefined || Date.now() - found.mtimeMs < ABANDONED_MS) continue;
      await rm(join(directory, name), { force: true });
    }
    return directory;
  }

  async #moveInto(temporary: string, path: string): Promise<void> {
    const parents: string[] = [];
    for (let parent = dirname(path); parent !== this.#root; parent = dirname(parent)) {
      parents.unshift(parent);
    }
    for (let attempt = 1; ; attempt++) {
      try {
        for (const parent of parents) await makeDirectory(parent);
        await rename(temporary, path);
        break;
      } catch (thrown) {
        // A concurrent delete removes a folder that is still empty.
        if (!isMissing(thrown) || attempt === ATTEMPTS) throw thrown;
      }
    }
    // Another process may have created a parent without having synced it yet.
    for (const parent of [this.#root, ...parents]) await this.#unlessMissing(parent, syncDirectory);
  }

  async #entriesOf(folder: string): Promise<readonly Dirent[]> {
    const entries = (path: string) => readdir(path, { withFileTypes: true });
    return ((await this.#unlessMissing(join(this.#root, folder), entries)) ?? []).filter(
      ({ name }) => !name.startsWith(".") && name !== "lost+found",
    );
  }

  /** The keys that sort after `after`, in order. Folders that lie wholly before it are not read. */
  async *#keysBelow(folder: string, after: string): AsyncGenerator<string> {
    const entries = await this.#entriesOf(folder);
    const paths = entries.map((entry) => `${folder}${entry.name}${entry.isDirectory() ? "/" : ""}`);
    for (const path of paths.sort()) {
      if (!path.endsWith("/")) {
        if (path > after) yield path;
      } else if (path > after || after.startsWith(path)) {
        yield* this.#keysBelow(path, after);
      }
    }
  }
}

async function makeDirectory(path: string): Promise<void> {
  try {
    await mkdir(path, PRIVATE_DIRECTORY_MODE);
  } catch (thrown) {
    if ((thrown as NodeJS.ErrnoException).code !== "EEXIST") throw thrown;
  }
}
