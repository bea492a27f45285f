/** A bucket whose objects a test can damage, and whose reads it can count. */
import { crc32c } from "../../../../../src/adapters/codecs/codec-packages.ts";
import type { ObjectStore } from "../../../../../src/ports/object-store.ts";
import { Bucket } from "../../../../../src/server/tiering/bucket.ts";

export function memoryBucket(clusterId = "source", objects = new Map<string, Uint8Array>()) {
  const reads: string[] = [];
  const below = (folder: string) => [...objects].filter(([key]) => key.startsWith(folder));
  const store: ObjectStore = {
    url: "memory",
    async put(key, body) {
      const parts: Uint8Array[] = [];
      for await (const piece of "pieces" in body ? body.pieces : [body]) parts.push(...piece);
      objects.set(key, new Uint8Array(Buffer.concat(parts)));
    },
    delete: async (key) => void objects.delete(key),
    async get(key, range) {
      reads.push(key);
      return objects.get(key)?.slice(range?.start, range?.end);
    },
    list: async (folder) => ({
      objects: below(folder).map(([key, { length }]) => ({
        key,
        sizeBytes: length,
        modifiedMs: 0,
      })),
      continuation: undefined,
    }),
    folders: async (folder) => [
      ...new Set(below(folder).map(([key]) => key.slice(folder.length).split("/")[0]!)),
    ],
  };
  return { bucket: new Bucket(store, clusterId, crc32c), objects, reads };
}
