/** What the adapters of the object store have in common. */
import { OttlaError } from "../../core/model/errors.ts";

/** Objects in a page of a listing; S3's maximum. */
export const PAGE_COUNT = 1_000;

const DEADLINE_MS = 60_000;
/** The slowest transfer that is still waited for: 256 KiB/s. */
const SLOWEST_BYTES_PER_MS = 262;
const KEY = /^[^./\\\0][^/\\\0]*(\/[^./\\\0][^/\\\0]*)*$/;

/** The time that a call may take, with its retries, if it moves so many bytes. */
export function deadlineMs(bytes: number): number {
  return DEADLINE_MS + Math.ceil(Math.min(bytes, 2 ** 30) / SLOWEST_BYTES_PER_MS);
}

/** Keys come from manifests and from users, and must not lead out of the store. */
export function checkKey(key: string): void {
  if (KEY.test(key)) return;
  throw new OttlaError(
    "INVALID_REQUEST",
    `${JSON.stringify(key.slice(0, 200))} is not the key of an object; expected names that do not start with a dot, with single slashes between them`,
  );
}

export function checkFolder(folder: string): void {
  if (folder !== "") checkKey(folder.endsWith("/") ? folder.slice(0, -1) : `${folder}/`);
}

/** What an error calls the listing of a folder. */
export const listing = (folder: string): string => `list ${folder === "" ? "the objects" : folder}`;

export function unavailable(url: string, what: string, why: string, cause?: unknown): OttlaError {
  return new OttlaError("REMOTE_STORAGE_UNAVAILABLE", `cannot ${what} in ${url}: ${why}`, {
    cause,
  });
}

export function sizeOf(parts: readonly Uint8Array[]): number {
  return parts.reduce((sum, { length }) => sum + length, 0);
}

/** The same bytes in groups of `groupBytes`; the last may be smaller. Nothing is copied. */
export function* groupsOf(
  parts: readonly Uint8Array[],
  groupBytes: number,
): Generator<Uint8Array[]> {
  let group: Uint8Array[] = [];
  let free = groupBytes;
  for (const part of parts) {
    for (let at = 0; at < part.length; ) {
      const piece = part.subarray(at, at + free);
      group.push(piece);
      at += piece.length;
      free -= piece.length;
      if (free > 0) continue;
      yield group;
      group = [];
      free = groupBytes;
    }
  }
  if (group.length > 0) yield group;
}
