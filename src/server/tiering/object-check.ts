/** Checks one log object, and tells later backups of damage that a listing does not show. */
import { readInt32 } from "../../core/base/bytes.ts";
import type { TopicPartition } from "../../core/model/ids.ts";
import { lastOffset } from "../../core/record/batch.ts";
import { damagedObject, missingObject } from "../../core/tier/document.ts";
import { DAMAGE_MARK } from "../../core/tier/keys.ts";
import { FOOTER_LENGTH_BYTES, inReads } from "../../core/tier/log-object.ts";
import type { ObjectEntry } from "../../core/tier/manifest.ts";
import type { Bucket } from "./bucket.ts";

/** Reads all of the object. Rejects with REMOTE_OBJECT_DAMAGED if its size, a checksum or an offset is wrong. */
export async function checkObject(
  bucket: Bucket,
  at: TopicPartition,
  object: ObjectEntry,
): Promise<void> {
  const key = bucket.keyOf(at, object.name);
  const { dataBytes, sizeBytes } = object;
  const start = sizeBytes - FOOTER_LENGTH_BYTES;
  const last = await bucket.store.get(key, { start, end: sizeBytes + 1 });
  if (last === undefined) throw missingObject(key);
  if (last.length !== FOOTER_LENGTH_BYTES) {
    const how = last.length < FOOTER_LENGTH_BYTES ? "shorter" : "longer";
    throw damagedObject(key, `it is ${how} than its ${sizeBytes} bytes`);
  }
  if (readInt32(last, 0) !== start - dataBytes) {
    throw damagedObject(key, "the length of its footer is wrong");
  }
  const { blocks } = await bucket.readFooter(at, object);
  let offset = object.baseOffset;
  for (const some of inReads(blocks)) {
    for (const { header } of await bucket.readBlocks(at, object, some)) {
      if (header.baseOffset !== offset) {
        throw damagedObject(key, `a batch begins at offset ${header.baseOffset}, not ${offset}`);
      }
      offset = lastOffset(header) + 1;
    }
  }
  if (offset !== object.endOffset) {
    throw damagedObject(key, `it ends at offset ${offset}, not ${object.endOffset}`);
  }
}

/** A missing object needs no mark. A mark is stored once, because a bucket may forbid overwriting. */
export async function markDamaged({ store }: Bucket, key: string): Promise<void> {
  if ((await store.get(key, { start: 0, end: 1 })) === undefined) return;
  if ((await store.get(key + DAMAGE_MARK)) === undefined) await store.put(key + DAMAGE_MARK, []);
}
