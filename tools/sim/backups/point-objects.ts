/** B9 and B10: loses objects between backups, and checks what the objects of later points hold. */

import type { Prng } from "../../../src/core/base/prng.ts";
import { asksForTiering } from "../../../src/core/metadata/remote-settings.ts";
import { type Offset, partitionKey } from "../../../src/core/model/ids.ts";
import { partitionFolder } from "../../../src/core/tier/keys.ts";
import type { PartitionBackup } from "../../../src/core/tier/restore-point.ts";
import type { Bucket } from "../../../src/server/tiering/bucket.ts";
import { objectsOf } from "../../support/backup-objects.ts";
import type { Cluster } from "../cluster/cluster.ts";
import type { ObservedLog, ObservedLogs } from "../observers/logs/observed-logs.ts";
import { recordsOfBatch } from "../observers/logs/offsets-log.ts";
import { batchesOf, storeView } from "./store-view.ts";

const PRESENT = "B9 a complete point names no object that was lost before its backup";
const ERASED = "B10 a complete point has no record that was erased before its backup";

/** By compacted partition: each batch on any replica, as it was written and as it is stored now. */
export type StoredBatches = ReadonlyMap<string, readonly StoredBatch[]>;
type StoredBatch = readonly [written: Uint8Array, stored: Uint8Array];

interface BackupStart {
  readonly atMs: number;
  readonly stored: StoredBatches;
}

export function storedBatches(logs: ObservedLogs): StoredBatches {
  const compacted = [...logs.all()].filter(({ originals }) => originals !== undefined);
  const ofLog = ({ batches }: ObservedLog): StoredBatch[] =>
    batches.map((batch) => [batch.bytes, (batch.compacted ?? batch).bytes]);
  const keys = new Set(compacted.map(({ key }) => key));
  return new Map([...keys].map((key) => [key, logs.replicas(key).flatMap(ofLog)]));
}

export class PointObjects {
  readonly #cluster: Cluster;
  readonly #lost = new Map<string, { readonly atMs: number; readonly putBack: () => void }>();

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /** Removes or shortens a recent object whose records the brokers have. No backup may be running. */
  loseOne(prng: Prng): void {
    const { objects } = this.#cluster.bucket!;
    const { clusterId = "", configs, topics } = this.#cluster.newestImage();
    const folders = [...topics.values()]
      .filter(({ name }) => !asksForTiering(configs.get(`topic:${name}`)))
      .map(({ id }) => partitionFolder(clusterId, { topicId: id, partition: 0 }));
    const keys = [...objects.keys()].filter(
      (key) => !this.#lost.has(key) && folders.some((folder) => key.startsWith(folder)),
    );
    if (keys.length === 0) return;
    const key = prng.pick(keys.slice(-20));
    const object = objects.get(key)!;
    if (prng.pick([true, false])) objects.delete(key);
    else objects.set(key, { ...object, bytes: object.bytes.slice(0, -1) });
    this.#lost.set(key, {
      atMs: this.#cluster.world.nowMs,
      putBack: () => objects.set(key, object),
    });
    this.#cluster.world.note(`the store loses ${key}`);
  }

  /** Earlier points need the objects for their restore. */
  putBack(): void {
    for (const { putBack } of this.#lost.values()) putBack();
  }

  async check(id: string, began: BackupStart): Promise<void> {
    const bucket = storeView(this.#cluster.bucket!, this.#cluster.newestImage().clusterId);
    for (const backup of (await bucket.readContents(id)).partitions) {
      const key = partitionKey(backup.topicId, backup.partition);
      const lost = (await keysOf(bucket, backup)).find(
        (one) => (this.#lost.get(one)?.atMs ?? began.atMs) < began.atMs,
      );
      if (lost !== undefined) this.#cluster.fail(PRESENT, `point ${id} names ${lost}`);
      const local = began.stored.get(key) ?? [];
      const cleaned = offsetsIn(
        local.flatMap(([written, stored]) => (written === stored ? [] : [written])),
      );
      const kept = offsetsIn(local.map(([, stored]) => stored));
      const erased = [
        ...offsetsIn((await batchesOf(bucket, backup)).map(({ bytes }) => bytes)),
      ].find((offset) => offset < backup.startOffset || (cleaned.has(offset) && !kept.has(offset)));
      if (erased !== undefined)
        this.#cluster.fail(ERASED, `point ${id} has offset ${erased} of ${key}`);
    }
  }
}

async function keysOf(bucket: Bucket, backup: PartitionBackup): Promise<string[]> {
  const names = backup.manifest === null ? [] : [backup.manifest];
  for await (const { name } of objectsOf(bucket, backup)) names.push(name);
  return names.map((name) => bucket.keyOf(backup, name));
}

function offsetsIn(batches: readonly Uint8Array[]): Set<Offset> {
  const records = [...new Set(batches)].flatMap((bytes) => recordsOfBatch(bytes));
  return new Set(records.map(({ offset }) => offset));
}
