/** What the adapters of the object store have in common. */
import { OttlaError } from "../../core/model/errors.ts";
import type { Pace } from "../../ports/object-store.ts";

/** Objects in a page of a listing; S3's maximum. */
export const PAGE_COUNT = 1_000;

export const DEADLINE_MS = 60_000;
/** The slowest transfer that is still waited for: 256 KiB/s. */
const SLOWEST_BYTES_PER_MS = 262;
const KEY = /^[^./\\\0][^/\\\0]*(\/[^./\\\0][^/\\\0]*)*$/;

/** The time that a call may take if it moves so many bytes, and its progress cannot be seen. */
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
  const take = takerOf(parts);
  for (let left = sizeOf(parts); left > 0; left -= groupBytes) yield take(groupBytes);
}

/** Like `groupsOf`, but `pace` decides when each group comes, and may make it smaller. */
export async function* pacedGroupsOf(
  parts: readonly Uint8Array[],
  groupBytes: number,
  pace: Pace | undefined,
): AsyncGenerator<Uint8Array[]> {
  const take = takerOf(parts);
  for (let left = sizeOf(parts); left > 0;) {
    const wantedBytes = Math.min(left, groupBytes);
    const bytes = (await pace?.(wantedBytes)) ?? wantedBytes;
    left -= bytes;
    yield take(bytes);
  }
}

/** Each call returns the next bytes as views, none of them empty. */
function takerOf(parts: readonly Uint8Array[]): (bytes: number) => Uint8Array[] {
  let index = 0;
  let at = 0;
  return (bytes) => {
    const group: Uint8Array[] = [];
    for (let free = bytes; free > 0 && index < parts.length;) {
      const view = (parts[index] as Uint8Array).subarray(at, at + free);
      at += view.length;
      free -= view.length;
      if (view.length > 0) group.push(view);
      else [index, at] = [index + 1, 0];
    }
    return group;
  };
}
