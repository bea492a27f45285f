/**
 * An object store of the simulated world. It outlives every machine, so a new cluster can be restored
 * from it. `SimObjectStore` is a process's port to it.
 */
import { Prng } from "../../../core/base/prng.ts";
import { textHash, type World } from "../world.ts";

export interface StoredObject {
  readonly bytes: Uint8Array;
  readonly modifiedMs: number;
}

/** Each share is in percent of the calls. */
export interface BucketFaults {
  /** Added to every call, at most. */
  readonly delayMs?: number;
  /** Fails without effect. */
  readonly failPercent?: number;
  /** Takes effect, and then fails. */
  readonly lostAnswerPercent?: number;
  /** Fails at its deadline, without effect. */
  readonly hangPercent?: number;
  /** Fails at its deadline. A put or a delete takes effect up to `LATE_MS` after that. */
  readonly latePercent?: number;
  /** Every call fails with INVALID_CONFIG, as with a revoked key. */
  readonly denied?: boolean;
  /** The names of the machines that are affected. Default: all. */
  readonly machines?: readonly string[];
}

export interface BucketChange {
  readonly kind: "put" | "delete";
  readonly key: string;
  /** The name of the machine that asked for it. Its process may be dead by now. */
  readonly machine: string;
}

const BUCKETS = new WeakMap<World, Map<string, SimBucket>>();

export class SimBucket {
  readonly world: World;
  readonly url: string;
  readonly prng: Prng;
  /** Tests may read, damage and remove objects directly. */
  readonly objects = new Map<string, StoredObject>();
  /** Called after each change that a process asked for. */
  readonly onChange: ((change: BucketChange) => void)[] = [];
  faults: BucketFaults = {};
  /** A retention lock: an object younger than this cannot be overwritten or deleted. */
  lockMs = 0;
  /** Small, so that callers page. */
  pageCount = 20;
  /** Calls that were made, by method. */
  readonly callsCount = { put: 0, get: 0, list: 0, folders: 0, delete: 0 };
  /** Puts and deletes that are still to take effect. */
  pendingCount = 0;

  private constructor(world: World, url: string) {
    this.world = world;
    this.url = url;
    // Forking the world's generator would change the draws of everything that is made later.
    this.prng = new Prng((world.seed ^ textHash(url)) >>> 0);
  }

  /** The same bucket for the same world and URL. */
  static at(world: World, url: string): SimBucket {
    const buckets = BUCKETS.get(world) ?? new Map<string, SimBucket>();
    const bucket = buckets.get(url) ?? new SimBucket(world, url);
    BUCKETS.set(world, buckets.set(url, bucket));
    return bucket;
  }

  heal(): void {
    this.faults = {};
  }

  /** A put has `bytes`, and a delete has none. */
  change(key: string, bytes: Uint8Array | undefined, machine: string, modifiedMs: number): void {
    if (bytes === undefined) this.objects.delete(key);
    else this.objects.set(key, { bytes, modifiedMs });
    const kind = bytes === undefined ? "delete" : "put";
    for (const told of this.onChange) told({ kind, key, machine });
  }
}
