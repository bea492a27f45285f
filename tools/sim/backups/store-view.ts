/** Reads restore points from the simulated store, for checks. */

import type { ClusterId } from "../../../src/core/model/ids.ts";
import type { Batch } from "../../../src/core/record/batch.ts";
import type { PartitionBackup } from "../../../src/core/tier/restore-point.ts";
import type { ObjectStore } from "../../../src/ports/object-store.ts";
import { Bucket } from "../../../src/server/tiering/bucket.ts";
import type { SimBucket } from "../../../src/simulation/world/objects/sim-bucket.ts";
import { crc32c } from "../../../src/simulation/world/sim-codecs.ts";
import { objectsOf } from "../../support/backup-objects.ts";

/** A view of the store that takes no virtual time and has no faults. */
export function storeView({ objects, url }: SimBucket, clusterId: ClusterId = ""): Bucket {
  const refuse = (): Promise<never> => Promise.reject(new Error("the view only gets and lists"));
  const store: ObjectStore = {
    url,
    get: async (key, range) => objects.get(key)?.bytes.slice(range?.start, range?.end),
    list: async (folder) => ({
      objects: [...objects]
        .filter(([key]) => key.startsWith(folder))
        .map(([key, { bytes, modifiedMs }]) => ({ key, sizeBytes: bytes.length, modifiedMs })),
      continuation: undefined,
    }),
    put: refuse,
    delete: refuse,
    folders: refuse,
  };
  return new Bucket(store, clusterId, crc32c);
}

/** Includes what the objects hold below the backup's start. */
export async function batchesOf(bucket: Bucket, backup: PartitionBackup): Promise<Batch[]> {
  const batches: Batch[] = [];
  for await (const object of objectsOf(bucket, backup)) {
    const { blocks } = await bucket.readFooter(backup, object);
    batches.push(...(await bucket.readBlocks(backup, object, blocks)));
  }
  return batches.filter(({ header }) => header.baseOffset < backup.endOffset);
}
