/** The file operations that Ottla needs besides LevelDB. Paths are absolute and `/`-separated. */
export interface Files {
  /** Undefined if there is no such file. */
  read(path: string): Promise<Uint8Array | undefined>;
  /**
   * Replaces the file atomically: after a crash or power loss it has either the old or the new
   * content. The steps are temporary file, fsync, rename, fsync of the directory.
   */
  replace(path: string, content: Uint8Array): Promise<void>;
  /** Names in a directory, sorted; empty if there is no such directory. */
  list(path: string): Promise<readonly string[]>;
  makeDirectory(path: string): Promise<void>;
  /** Durable once settled. */
  rename(from: string, to: string): Promise<void>;
  /**
   * Makes a directory's entries durable. Does nothing if the directory is missing. If a process
   * dies between a change and its sync, the next process sees a change that a power loss can still
   * undo.
   */
  syncDirectory(path: string): Promise<void>;
  /** Removes a file or a whole directory; nothing happens if it is missing. */
  remove(path: string): Promise<void>;
  /** The total size of all files under `path`, or 0 if it is missing. */
  sizeBytes(path: string): Promise<number>;
  /** Bytes that can still be written in the file system of `path`. */
  freeBytes(path: string): Promise<number>;
  /** Size of the file system of `path`. */
  totalBytes(path: string): Promise<number>;
  /** Undefined if the file system of `path` has no limit on the number of files. */
  inodes?(path: string): Promise<Inodes | undefined>;
  /**
   * Grows or shrinks a file that only occupies space, and creates it if necessary. Shrinking frees
   * the space at once, even on a full disk. After a rejection or a crash the size may be anywhere
   * between the old and the new one.
   */
  holdSpace(path: string, sizeBytes: number): Promise<void>;
  /** Locks the directory for this process. Rejects with DIRECTORY_LOCKED. */
  lock(path: string): Promise<FileLock>;
  openSlotFile(path: string): Promise<SlotFile>;
  /**
   * Creates a journal file with `sizeBytes` allocated. Its name is durable once settled. With
   * `usedPath`, it is that file, renamed and cut to the size, and appends overwrite it from its start.
   */
  createJournalFile(path: string, sizeBytes: number, usedPath?: string): Promise<JournalFile>;
}

export interface Inodes {
  readonly freeCount: number;
  readonly totalCount: number;
}

/** A file for synced appends. `Files.read` returns what was appended, and then any zeros or old bytes. */
export interface JournalFile {
  /**
   * Resolves when `bytes` survive a power loss, also beyond the allocated size. After a crash or a
   * rejection, any part of them may be there. Calls must not overlap, nor follow a rejection.
   */
  append(bytes: Uint8Array): Promise<void>;
  close(): Promise<void>;
}

export interface FileLock {
  release(): Promise<void>;
}

/**
 * A small value that is often rewritten in place. Two slots alternate, each with a sequence number
 * and a CRC-32C, and each write costs one fdatasync. After a crash during `write`, the older value
 * is read.
 */
export interface SlotFile {
  /** The newest intact value, at most 4,000 bytes. Undefined if none was ever written. */
  read(): Uint8Array | undefined;
  /** Settles when `value` survives power loss. Calls must not overlap. */
  write(value: Uint8Array): Promise<void>;
  close(): Promise<void>;
}
