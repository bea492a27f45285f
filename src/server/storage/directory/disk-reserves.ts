/** The reserves of a broker's directories, and which disk operations may draw on them. */
import type { Files } from "../../../ports/files.ts";
import type {
  KeyValueStore,
  KeyValueStores,
  StoreOptions,
} from "../../../ports/key-value-store.ts";
import type { Ports } from "../../../ports/ports.ts";
import { DiskReserve, type ReserveUse } from "./disk-reserve.ts";
import { ReopeningStore } from "./reopening-store.ts";

export class DiskReserves {
  /**
   * The given ports, except that metadata is written from the reserve on a full disk, and that the
   * reserve counts as free space. Appends and the journal never draw on it.
   */
  readonly ports: Ports;
  readonly #plain: Ports;
  /** The longest path first, because one directory may lie inside another. */
  #reserves: readonly DiskReserve[] = [];
  /** The reserves of the directories that this broker has locked or claimed. */
  readonly #kept = new Set<DiskReserve>();
  /** A hung drive delays only its own reserve. */
  readonly #growing = new Map<DiskReserve, Promise<void>>();

  constructor(ports: Ports) {
    this.#plain = ports;
    const { mergeTables } = ports.stores;
    const stores: Required<KeyValueStores> = {
      open: this.#openStore.bind(this),
      openAppender: async (...given) => ports.stores.openAppender?.(...given),
      mergeTables: mergeTables && ((path) => this.#spend(path, "logs", () => mergeTables(path))),
      openCountMax: ports.stores.openCountMax,
      pathCharactersMax: ports.stores.pathCharactersMax,
    };
    this.ports = { ...ports, files: this.#files(), stores };
  }

  /** From now on, writes below the directory may draw on its reserve. */
  of(directory: string): DiskReserve {
    const known = this.#reserves.find((each) => each.directory === directory);
    if (known !== undefined) return known;
    const reserve = new DiskReserve(this.#plain, directory);
    this.#reserves = [...this.#reserves, reserve].sort(
      (left, right) => right.directory.length - left.directory.length,
    );
    return reserve;
  }

  /** Starts to fill the reserve of a directory that belongs to this broker. */
  keep(directory: string): void {
    const reserve = this.of(directory);
    if (this.#kept.has(reserve)) return;
    this.#kept.add(reserve);
    this.#grow(reserve);
  }

  get kept(): Iterable<DiskReserve> {
    return this.#kept;
  }

  /** Lets each reserve grow by one step, in the background. */
  grow(): void {
    for (const reserve of this.#kept) this.#grow(reserve);
  }

  async settled(): Promise<void> {
    await Promise.all(this.#growing.values());
  }

  #grow(reserve: DiskReserve): void {
    if (this.#growing.has(reserve)) return;
    this.#growing.set(
      reserve,
      reserve.grow().finally(() => this.#growing.delete(reserve)),
    );
  }

  #holding(path: string): DiskReserve | undefined {
    return this.#reserves.find(
      ({ directory }) => path === directory || path.startsWith(`${directory}/`),
    );
  }

  #spend<Result>(path: string, use: ReserveUse, work: () => Promise<Result>): Promise<Result> {
    return this.#holding(path)?.spend(use, work) ?? work();
  }

  async #openStore(path: string, options?: StoreOptions): Promise<KeyValueStore> {
    const { stores } = this.#plain;
    const reserve = this.#holding(path);
    const open = (): Promise<KeyValueStore> => stores.open(path, options);
    if (reserve === undefined) return open();
    if (path.startsWith(`${reserve.directory}/logs/`)) return reserve.spend("logs", open);
    const reopen = (): Promise<KeyValueStore> =>
      stores.open(path, { ...options, createIfMissing: false });
    return new ReopeningStore(await reserve.spend("metadata", open), reserve, reopen);
  }

  #files(): Files {
    const { files } = this.#plain;
    return {
      lock: (path) => this.#spend(path, "metadata", () => files.lock(path)),
      rename: (from, to) => this.#spend(to, "metadata", () => files.rename(from, to)),
      // On a copy-on-write file system, even a removal needs space.
      remove: (path) => this.#spend(path, "metadata", () => files.remove(path)),
      replace: (path, content) => {
        const replace = (): Promise<void> => files.replace(path, content);
        // The drive's probe is written all the time, and a snapshot may be larger than the reserve.
        if (path.endsWith("/probe")) return replace();
        return this.#spend(path, /\/snapshots\/[^/]+$/.test(path) ? "logs" : "metadata", replace);
      },
      freeBytes: async (path) =>
        (await files.freeBytes(path)) + (this.#holding(path)?.heldBytes ?? 0),
      read: (path) => files.read(path),
      list: (path) => files.list(path),
      makeDirectory: (path) => files.makeDirectory(path),
      syncDirectory: (path) => files.syncDirectory(path),
      sizeBytes: (path) => files.sizeBytes(path),
      totalBytes: (path) => files.totalBytes(path),
      inodes: async (path) => files.inodes?.(path),
      holdSpace: (path, sizeBytes) => files.holdSpace(path, sizeBytes),
      openSlotFile: (path) => files.openSlotFile(path),
      createJournalFile: (...given) => files.createJournalFile(...given),
    };
  }
}
