/** A process's port to a simulated bucket. A change that was sent takes effect even if its sender dies. */
import {
  checkFolder,
  checkKey,
  pacedGroupsOf,
  unavailable,
} from "../../../adapters/object-store/store-calls.ts";
import { OttlaError } from "../../../core/model/errors.ts";
import type {
  ByteRange,
  ObjectBody,
  ObjectPage,
  ObjectStore,
  ObjectStream,
} from "../../../ports/object-store.ts";
import { WALL_EPOCH_MS } from "../machine-clock.ts";
import type { Incarnation } from "../sim-node.ts";
import type { BucketFaults, SimBucket } from "./sim-bucket.ts";

export const STORE_DEADLINE_MS = 3_000;
export const LATE_MS = 10_000;

type Method = keyof SimBucket["callsCount"];

/** What happens to one call. */
interface Fate {
  /** Undefined: it has no effect. */
  readonly effectMs: number | undefined;
  readonly answerMs: number;
  readonly error?: OttlaError;
}

export class SimObjectStore implements ObjectStore {
  readonly url: string;
  readonly #incarnation: Incarnation;
  readonly #bucket: SimBucket;

  constructor(incarnation: Incarnation, bucket: SimBucket) {
    this.url = bucket.url;
    this.#incarnation = incarnation;
    this.#bucket = bucket;
  }

  async put(key: string, body: ObjectBody): Promise<void> {
    checkKey(key);
    const parts = "pieces" in body ? await received(body) : body;
    return this.#change("put", key, new Uint8Array(Buffer.concat(parts)));
  }

  async get(key: string, range?: ByteRange): Promise<Uint8Array | undefined> {
    checkKey(key);
    return this.#read("get", key, () =>
      this.#bucket.objects.get(key)?.bytes.slice(range?.start, range?.end),
    );
  }

  async list(folder: string, continuation = ""): Promise<ObjectPage> {
    checkFolder(folder);
    return this.#read("list", folder, () => {
      const { objects, pageCount, prng } = this.#bucket;
      const rest = [...objects].filter(([key]) => key.startsWith(folder) && key > continuation);
      const page = rest.sort(([left], [right]) => (left < right ? -1 : 1)).slice(0, pageCount);
      const listed = page.map(([key, { bytes, modifiedMs }]) => ({
        key,
        sizeBytes: bytes.length,
        modifiedMs,
      }));
      return {
        objects: prng.shuffle(listed),
        continuation: rest.length > pageCount ? page.at(-1)?.[0] : undefined,
      };
    });
  }

  async folders(folder: string): Promise<readonly string[]> {
    checkFolder(folder);
    return this.#read("folders", folder, () => {
      const names = new Set<string>();
      for (const key of this.#bucket.objects.keys()) {
        const end = key.indexOf("/", folder.length);
        if (key.startsWith(folder) && end >= 0) names.add(key.slice(folder.length, end));
      }
      return this.#bucket.prng.shuffle([...names]);
    });
  }

  async delete(key: string): Promise<void> {
    checkKey(key);
    return this.#change("delete", key, undefined);
  }

  #change(method: Method, key: string, bytes: Uint8Array | undefined): Promise<void> {
    const bucket = this.#bucket;
    const { alive, node, world } = this.#incarnation;
    const fate = this.#fateOf(method, key);
    if (alive && fate.effectMs !== undefined) {
      bucket.pendingCount++;
      world.schedule(fate.effectMs, `the store applies a ${method}`, () => {
        bucket.pendingCount--;
        bucket.change(key, bytes, node.name, Math.floor(WALL_EPOCH_MS + world.nowMs));
      });
    }
    return this.#answer(method, fate, () => undefined);
  }

  #read<Result>(method: Method, key: string, read: () => Result): Promise<Result> {
    return this.#answer(method, this.#fateOf(method, key), read);
  }

  #answer<Result>(
    method: Method,
    { answerMs, error }: Fate,
    result: () => Result,
  ): Promise<Result> {
    return this.#incarnation.promise(answerMs, "network", `the store answers a ${method}`, () => {
      if (error !== undefined) throw error;
      return result();
    });
  }

  #isLocked(key: string): boolean {
    const { lockMs, objects, world } = this.#bucket;
    const object = objects.get(key);
    if (lockMs === 0 || object === undefined) return false;
    return WALL_EPOCH_MS + world.nowMs - object.modifiedMs < lockMs;
  }

  #fateOf(method: Method, key: string): Fate {
    const { prng, callsCount, faults: all } = this.#bucket;
    callsCount[method]++;
    const faults: BucketFaults =
      all.machines?.includes(this.#incarnation.node.name) === false ? {} : all;
    const strikes = (percent = 0): boolean => percent > 0 && prng.chance(percent, 100);
    const failure = (why: string) => unavailable(this.url, `${method} ${key}`, why);
    const timeout = (effectMs: number | undefined): Fate => ({
      effectMs,
      answerMs: STORE_DEADLINE_MS,
      error: failure(`no answer within ${STORE_DEADLINE_MS} ms`),
    });
    const effectMs = prng.between(2, 20) + prng.between(0, faults.delayMs ?? 0);
    const answerMs = effectMs + prng.between(1, 10);
    if (faults.denied === true) {
      const message = `cannot ${method} ${key} in ${this.url}: access is denied`;
      return { effectMs: undefined, answerMs, error: new OttlaError("INVALID_CONFIG", message) };
    }
    if ((method === "put" || method === "delete") && this.#isLocked(key)) {
      const message = `cannot ${method} ${key} in ${this.url}: the object is locked`;
      return { effectMs: undefined, answerMs, error: new OttlaError("INVALID_CONFIG", message) };
    }
    if (strikes(faults.hangPercent)) return timeout(undefined);
    if (strikes(faults.latePercent)) return timeout(STORE_DEADLINE_MS + prng.between(1, LATE_MS));
    if (answerMs > STORE_DEADLINE_MS) return timeout(effectMs);
    if (strikes(faults.failPercent))
      return { effectMs: undefined, answerMs, error: failure("503") };
    if (strikes(faults.lostAnswerPercent)) {
      return { effectMs, answerMs, error: failure("the connection was reset") };
    }
    return { effectMs, answerMs };
  }
}

/** As with S3, the whole stream is read before its first byte is sent. */
async function received({ pieces, pace }: ObjectStream): Promise<Uint8Array[]> {
  const read: (readonly Uint8Array[])[] = [];
  const sent: Uint8Array[][] = [];
  for await (const piece of pieces) read.push(piece);
  for await (const group of pacedGroupsOf(read.flat(), Number.POSITIVE_INFINITY, pace))
    sent.push(group);
  return sent.flat();
}
