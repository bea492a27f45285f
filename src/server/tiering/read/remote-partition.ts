/** One replica's access to its partition's objects. See `RemotePart`. */
import { OttlaError, toOttlaError } from "../../../core/model/errors.ts";
import type { Offset } from "../../../core/model/ids.ts";
import { damagedObject } from "../../../core/tier/document.ts";
import { lostMarkers, withoutOpenTransactions } from "../../../core/tier/joining.ts";
import type { Manifest, ObjectEntry } from "../../../core/tier/manifest.ts";
import { type Outline, outlineOf } from "../../../core/tier/outline.ts";
import type { Timer } from "../../../ports/clock.ts";
import type {
  LogPart,
  RemotePart,
  RemotePartOwner,
  RestartPoint,
} from "../../replication/remote-part.ts";
import type { ReplicaName, TimestampedOffset } from "../../storage/log-api.ts";
import { type ChunkPlace, chunkAt } from "./chunk.ts";
import type { Chunk, Chunks } from "./chunk-cache.ts";
import { type StoreReads, unavailable } from "./store-reads.ts";
import { TimeSearch } from "./time-search.ts";

/** Offsets of one partition that are looked up at a time. Other readers wait for their turn. */
const LOADS_COUNT = 8;
const AHEAD_CHUNKS_COUNT = 2;
/** The pause after a failed download. Damage is reported for this long before it is checked again. */
const RETRY_MS = 1_000;
/** A replica has no role while it waits for a restart point. */
const RESTART_TIMEOUT_MS = 3_000;
const LOAD_TIMEOUT_MS = 30_000;

export class RemotePartition implements RemotePart {
  outline: Outline | undefined;
  readonly #store: StoreReads;
  readonly #name: ReplicaName;
  readonly #owner: RemotePartOwner;
  readonly #chunks: Chunks = new Map();
  /** The offsets that `at` is loading, or whose load has failed and is not yet due again. */
  readonly #loads = new Map<Offset, { damage?: OttlaError; retry?: Timer }>();
  #isRefreshing = false;
  /** The footers of the objects below this offset were read. */
  #confirmedEnd: Offset = 0;
  #closed = false;

  constructor(store: StoreReads, name: ReplicaName, owner: RemotePartOwner) {
    this.#store = store;
    this.#name = name;
    this.#owner = owner;
  }

  close(): void {
    this.#closed = true;
    for (const { retry } of this.#loads.values()) retry?.cancel();
    this.#store.chunks.drop(this.#chunks);
  }

  refreshOutline(): void {
    if (this.#isRefreshing) return;
    this.#isRefreshing = true;
    const done = (): void => {
      this.#isRefreshing = false;
    };
    this.#withManifest(async () => undefined).then(done, done);
  }

  at(offset: Offset): LogPart | undefined {
    const chunk = this.#chunkOf(offset);
    if (chunk?.batches !== undefined) {
      if (!chunk.wasRead) this.#readAhead(chunk.endOffset);
      return chunk;
    }
    const known = this.#loads.get(offset);
    if (known?.damage !== undefined) throw known.damage;
    if (known !== undefined || this.#loads.size >= LOADS_COUNT) return undefined;
    this.#loads.set(offset, {});
    const end = (): void => {
      this.#loads.delete(offset);
      if (!this.#closed) this.#owner.onLoaded();
    };
    this.#load(offset).then(end, (thrown: unknown) => {
      if (this.#closed) return;
      const error = toOttlaError(thrown);
      const retry = this.#store.ports.timers.after(RETRY_MS, end);
      const isFinal = ["REMOTE_OBJECT_DAMAGED", "NEWER_RELEASE_REQUIRED"].includes(error.code);
      this.#loads.set(offset, isFinal ? { retry, damage: error } : { retry });
      if (isFinal) this.#owner.onLoaded();
    });
    return undefined;
  }

  load(offset: Offset): Promise<LogPart> {
    const chunk = this.#chunkOf(offset);
    if (chunk?.batches !== undefined) return Promise.resolve(chunk);
    return this.#store.within(LOAD_TIMEOUT_MS, () => this.#load(offset));
  }

  async offsetForTimestamp(
    timestamp: number,
    from: Offset,
    upTo: Offset,
  ): Promise<TimestampedOffset | undefined> {
    if (this.#endsBefore(timestamp)) return undefined;
    return await this.#search(from, (search) => search.first(timestamp, upTo));
  }

  async offsetOfMaxTimestamp(from: Offset, least: number): Promise<TimestampedOffset | undefined> {
    if (this.#endsBefore(least)) return undefined;
    return await this.#search(from, (search) => search.max(least));
  }

  confirm(): Promise<Offset> {
    const store = this.#store;
    const at = this.#name;
    const from = Math.max(this.#confirmedEnd, this.#owner.localStart());
    return this.#withManifest(async (manifest, name) => {
      let end: Offset | undefined;
      for await (const object of store.objects(at, manifest, [from, Infinity])) {
        await store.call((bucket) => bucket.readFooter(at, object));
        end = object.endOffset;
        this.#confirmedEnd = end;
      }
      // The manifest may have come from the cache, which proves nothing about the store.
      if (end === undefined) await store.call((bucket) => bucket.readManifest(at, name));
      return this.#confirmedEnd;
    });
  }

  restartPoint(offset: Offset): Promise<RestartPoint | undefined> {
    if (offset <= (this.#owner.committed()?.startOffset ?? offset)) {
      return Promise.resolve(undefined);
    }
    const store = this.#store;
    const find = async (manifest: Manifest, name: string): Promise<RestartPoint> => {
      const object = await this.#objectAt(manifest, name, offset - 1);
      const footer = await store.call((bucket) => bucket.readFooter(this.#name, object));
      const [{ producers }, markers] = [footer, lostMarkers(footer)];
      return { offset: object.endOffset, markers, producers: withoutOpenTransactions(producers) };
    };
    return store.within(RESTART_TIMEOUT_MS, () => this.#withManifest(find)).catch(() => undefined);
  }

  /** Whether all remote records are known to be older, so that a lookup works during an outage. */
  #endsBefore(timestamp: number): boolean {
    const last = this.outline?.samples.at(-1);
    if (last === undefined) return false;
    return last.endOffset >= this.#owner.localStart() && last.maxTimestamp < timestamp;
  }

  #search<Found>(from: Offset, find: (search: TimeSearch) => Promise<Found>): Promise<Found> {
    const store = this.#store;
    return store.within(store.settings().listOffsetsTimeoutMs, (isLate) =>
      this.#withManifest((manifest) =>
        find(new TimeSearch(store, { at: this.#name, manifest, from, isLate })),
      ),
    );
  }

  #chunkOf(offset: Offset): Chunk | undefined {
    for (const chunk of this.#chunks.values()) {
      if (chunk.baseOffset <= offset && offset < chunk.endOffset) return chunk;
    }
    return undefined;
  }

  #load(offset: Offset): Promise<Chunk> {
    return this.#withManifest(async (manifest, name) =>
      this.#download(await this.#locate(manifest, name, offset)),
    );
  }

  #download(place: ChunkPlace): Promise<Chunk> {
    if (this.#closed) return Promise.reject(new OttlaError("CLOSED", "the log was closed"));
    const { object, blocks } = place;
    return this.#store.chunks.get(this.#chunks, place, () =>
      this.#store.blocks(this.#name, object, blocks),
    );
  }

  /** A failure is ignored: the reader meets it again when it gets there. */
  #readAhead(from: Offset): void {
    const { chunks } = this.#store;
    if (from >= this.#owner.localStart() || !chunks.hasSpareSpace) return;
    const name = this.#owner.committed()?.manifest ?? null;
    if (name === null) return;
    const run = async (): Promise<void> => {
      const manifest = await this.#store.manifest(this.#name, name);
      this.#remember(manifest, await this.#oldestOf(manifest));
      let offset = from;
      for (let count = 0; count < AHEAD_CHUNKS_COUNT; count++) {
        if (offset >= this.#owner.localStart()) return;
        const place = await this.#locate(manifest, name, offset);
        if (!chunks.hasSpareSpace) return;
        this.#download(place).catch(() => undefined);
        offset = place.endOffset;
      }
    };
    run().catch(() => undefined);
  }

  async #locate(manifest: Manifest, name: string, offset: Offset): Promise<ChunkPlace> {
    const object = await this.#objectAt(manifest, name, offset);
    return chunkAt(object, await this.#store.index(this.#name, object), offset);
  }

  async #objectAt(manifest: Manifest, name: string, offset: Offset): Promise<ObjectEntry> {
    for await (const object of this.#store.objects(this.#name, manifest, [offset, offset + 1])) {
      return object;
    }
    if (offset < (manifest.startOffset ?? 0))
      throw unavailable(`offset ${offset} has just been deleted`);
    throw damagedObject(name, `it lists no object with offset ${offset}`);
  }

  /** Runs `work` on the committed manifest, and reports a failure. */
  async #withManifest<Result>(
    work: (manifest: Manifest, name: string) => Promise<Result>,
  ): Promise<Result> {
    const before = this.#owner.committed();
    const name = before?.manifest ?? null;
    if (name === null) throw unavailable("the partition's objects have just been deleted");
    try {
      const manifest = await this.#store.manifest(this.#name, name);
      if (this.#isNewer(manifest)) this.#remember(manifest, await this.#oldestOf(manifest));
      return await work(manifest, name);
    } catch (thrown) {
      const { code, message } = toOttlaError(thrown);
      if (code !== "REMOTE_OBJECT_DAMAGED") throw this.#store.failed(this.#name, thrown);
      // The sweep deletes what a newer commit has replaced, so only current metadata proves damage.
      const isCurrent = await this.#store.catchUp();
      if (this.#closed || this.#owner.committed()?.revision !== before?.revision) {
        throw unavailable("the partition's objects changed during the read");
      }
      const doubt = `${message}, but this broker's metadata may be stale`;
      throw this.#store.failed(this.#name, isCurrent ? thrown : unavailable(doubt));
    }
  }

  #isNewer({ pages, objects }: Manifest): boolean {
    return ((objects.at(-1) ?? pages.at(-1))?.endOffset ?? 0) > (this.outline?.endOffset ?? 0);
  }

  /** It only refines estimates, so a failure must not stop a read of other pages. */
  async #oldestOf({ pages: [first] }: Manifest): Promise<readonly ObjectEntry[]> {
    return first === undefined ? [] : await this.#store.page(this.#name, first).catch(() => []);
  }

  #remember(manifest: Manifest, oldest: readonly ObjectEntry[]): void {
    if (this.#isNewer(manifest)) this.outline = outlineOf(manifest, oldest);
  }
}
