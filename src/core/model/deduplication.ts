/** What clients and brokers agree on about deduplication: headers, limits and routing. */
import { utf8 } from "../base/bytes.ts";
import { partitionOfKey } from "../base/murmur2.ts";
import type { PartitionIndex } from "./ids.ts";
import { SCHEDULE_LIMITS } from "./schedules.ts";

/** Headers with this prefix are valid only in a write to `__scheduled`, and are not delivered. */
export const DEDUPLICATION_PREFIX = "ottla.deduplication.";

export const DEDUPLICATION_HEADERS = {
  deduplicationId: "ottla.deduplication.id",
  ttlMs: "ottla.deduplication.ttl.ms",
  /** Unique to one send, so that its own retry is not reported as a duplicate. A fingerprint follows a line feed. */
  token: "ottla.deduplication.token",
} as const;

/** The id on a delivered record. It has no effect, so the record can be copied to any topic. */
export const DEDUPLICATED_HEADER = "ottla.deduplicated.id";

export const DEDUPLICATION_LIMITS: Readonly<
  Record<
    "idBytes" | "fingerprintCharacters" | "tokenCharacters" | "ttlMs" | "requestKeyCharacters",
    number
  >
> = {
  idBytes: 1_024,
  fingerprintCharacters: 32,
  tokenCharacters: 64,
  ttlMs: SCHEDULE_LIMITS.aheadMs,
  requestKeyCharacters: 255,
};

/** Of `Idempotency-Key` and `--deduplication-id`. */
export const DEFAULT_REQUEST_TTL_MS = 86_400_000;

/** One partition of `__scheduled` has all ids of a topic, so deduplicated records keep their order. */
export function partitionOfDeduplication(topic: string, partitionsCount: number): PartitionIndex {
  return partitionOfKey(topic, partitionsCount);
}

/** Returns what an id must be, if this one is not. */
export function deduplicationIdProblem(id: string): string | undefined {
  const { idBytes } = DEDUPLICATION_LIMITS;
  const fits = id.length * 3 <= idBytes || utf8(id).length <= idBytes;
  // Bytes that are not UTF-8 decode to U+FFFD, which would make different ids equal.
  if (id !== "" && fits && !/[\p{Cs}\uFFFD\uFEFF]/u.test(id)) return undefined;
  return `a string of 1 to ${idBytes} bytes of valid UTF-8`;
}

/** Like `deduplicationIdProblem`, for a key that names all records of a request or an input. */
export function requestKeyProblem(key: string): string | undefined {
  const { requestKeyCharacters: most } = DEDUPLICATION_LIMITS;
  if (key !== "" && key.length <= most && !/\p{Cc}/u.test(key)) return deduplicationIdProblem(key);
  return `1 to ${most} characters, without control characters`;
}

/** A key has no line feed, so the ids of two keys never collide. */
export function idInRequest(key: string, recordIndex: number): string {
  return recordIndex === 0 ? key : `${key}\n${recordIndex}`;
}

/** A record that an older release stored may have such a header, and its copies must leave it out. */
export function isDeduplicationHeader({ key }: { readonly key: string }): boolean {
  return key.startsWith(DEDUPLICATION_PREFIX);
}
