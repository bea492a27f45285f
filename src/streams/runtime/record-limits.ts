/**
 * The largest record and the latest timestamp of each topic that an instance writes. A limit is learned
 * from the broker's refusal, because an application needs no right to read the settings of its outputs.
 * The repeated transaction then finds the input that is to blame.
 */
import type { ClientEnvironment } from "../../client/environment.ts";
import type { Compression } from "../../core/model/compression.ts";
import { sizeRefusalIn, timestampRefusalIn } from "../../core/model/error-sentences.ts";
import { OttlaError, toOttlaError } from "../../core/model/errors.ts";
import { LIMITS } from "../../core/model/limits.ts";
import { BATCH_HEADER_BYTES } from "../../core/record/batch.ts";
import type { RecordLimit } from "../plan.ts";

const BATCH_KEY = "max.message.bytes";
/** The most that a batch adds to the content of its only record. */
const FRAME_BYTES = BATCH_HEADER_BYTES + 32;
/** The content compresses a little differently inside its record, and may even grow. */
const COMPRESSION_MARGIN = 1.01;
/** A limit is then forgotten, because it may have been raised. */
const KEEP_MS = 60_000;
const SAFE_BYTES = safeBytesOf(LIMITS.batchBytes);

interface Learned {
  readonly key: string;
  readonly bytes: number;
  readonly compression: Compression;
  readonly atMs: number;
}

type Environment = Pick<ClientEnvironment, "clock" | "codecs">;

export class RecordLimits {
  readonly #environment: Environment;
  readonly #compression: Compression;
  readonly #learned = new Map<string, readonly Learned[]>();
  readonly #timestamps = new Map<
    string,
    { readonly maxTimestamp: number; readonly atMs: number }
  >();

  constructor(environment: Environment, compression: Compression) {
    this.#environment = environment;
    this.#compression = compression;
  }

  of(topic: string): RecordLimit {
    const learned = this.#learned;
    const timestamps = this.#timestamps;
    const { clock } = this.#environment;
    return {
      get maxTimestamp(): number | undefined {
        const known = timestamps.get(topic);
        return known && known.maxTimestamp + clock.monotonicMs() - known.atMs;
      },
      get safeBytes(): number {
        const limits = learned.size === 0 ? undefined : learned.get(topic);
        return limits ? safeBytesOf(Math.min(...limits.map(({ bytes }) => bytes))) : SAFE_BYTES;
      },
      check: (content, extraBytes) => this.#check(topic, content, extraBytes + FRAME_BYTES),
    };
  }

  /** Returns whether the error of a transaction has tightened a limit. */
  learn(error: unknown): boolean {
    const outer = toOttlaError(error);
    const { message } = outer.code === "TRANSACTION_ABORTED" ? toOttlaError(outer.cause) : outer;
    const refusal = sizeRefusalIn(message);
    if (refusal === undefined) return this.#learnTimestamp(message);
    const { allowedBytes: bytes, key, topic } = refusal;
    const limits = this.#learned.get(topic) ?? [];
    const known = limits.find((each) => each.key === key);
    if (known?.bytes === bytes && known.compression === "none") return false;
    // A second refusal shows that the topic does not keep the producer's compression.
    const compression = key !== BATCH_KEY || known?.bytes === bytes ? "none" : this.#compression;
    const limit = { key, bytes, compression, atMs: this.#environment.clock.monotonicMs() };
    this.#learned.set(topic, [...limits.filter((each) => each !== known), limit]);
    return true;
  }

  /** Call it after a commit, so that a limit outlasts the restoration that follows its refusal. */
  forgetOld(): void {
    const nowMs = this.#environment.clock.monotonicMs();
    for (const [topic, limits] of this.#learned) {
      if (limits.every(({ atMs }) => nowMs - atMs > KEEP_MS)) this.#learned.delete(topic);
    }
    for (const [topic, { atMs }] of this.#timestamps)
      if (nowMs - atMs > KEEP_MS) this.#timestamps.delete(topic);
  }

  /** A second refusal is not about a result, because no result above the limit is sent. */
  #learnTimestamp(message: string): boolean {
    const refusal = timestampRefusalIn(message);
    if (refusal === undefined || this.#timestamps.has(refusal.topic)) return false;
    const atMs = this.#environment.clock.monotonicMs();
    this.#timestamps.set(refusal.topic, { maxTimestamp: refusal.maxTimestamp, atMs });
    return true;
  }

  async #check(topic: string, content: Uint8Array, extraBytes: number): Promise<void> {
    const plainBytes = content.length + extraBytes;
    if (plainBytes > LIMITS.batchBytes)
      throw tooLarge(topic, plainBytes, `no topic allows more than ${LIMITS.batchBytes}`);
    for (const limit of this.#learned.get(topic) ?? []) {
      let bytes = limit.key === BATCH_KEY ? plainBytes : plainBytes - BATCH_HEADER_BYTES;
      if (limit.compression !== "none") {
        const { length } = await this.#environment.codecs.compress(limit.compression, content);
        bytes = Math.ceil(length * COMPRESSION_MARGIN) + extraBytes;
      }
      if (bytes > limit.bytes)
        throw tooLarge(topic, bytes, `its ${limit.key} allows ${limit.bytes}`, limit.key);
    }
  }
}

function safeBytesOf(limitBytes: number): number {
  return Math.floor(limitBytes / COMPRESSION_MARGIN) - FRAME_BYTES;
}

export function isTooLargeFor(topic: string, error: unknown): boolean {
  return sizeRefusalIn(toOttlaError(error).message)?.topic === topic;
}

function tooLarge(topic: string, bytes: number, limit: string, field = BATCH_KEY): OttlaError {
  const message = `a record for ${topic} takes about ${bytes} bytes, but ${limit}`;
  return new OttlaError("MESSAGE_TOO_LARGE", message, { field });
}
