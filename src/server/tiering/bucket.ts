/**
 * One cluster's objects in a store, read and written in their formats. Every read is checked, and rejects
 * with REMOTE_OBJECT_DAMAGED if the object is missing or damaged.
 */

import { compareText } from "../../core/base/text.ts";
import type { ClusterId, TopicPartition } from "../../core/model/ids.ts";
import type { Batch } from "../../core/record/batch.ts";
import {
  type Checksum,
  type DocumentKind,
  decodeDocument,
  encodeDocument,
  missingObject,
} from "../../core/tier/document.ts";
import { withoutHistory } from "../../core/tier/joining.ts";
import { isPointId, partitionFolder, pointsFolder } from "../../core/tier/keys.ts";
import {
  type Block,
  batchesOfBlocks,
  FOOTER_LENGTH_BYTES,
  type Footer,
} from "../../core/tier/log-object.ts";
import type { Manifest, ObjectEntry, Page } from "../../core/tier/manifest.ts";
import type { PointContents, PointSummary } from "../../core/tier/restore-point.ts";
import type { ByteRange, ListedObject, ObjectStore } from "../../ports/object-store.ts";

export class Bucket {
  readonly store: ObjectStore;
  readonly clusterId: ClusterId;
  readonly crc32c: Checksum;

  constructor(store: ObjectStore, clusterId: ClusterId, crc32c: Checksum) {
    this.store = store;
    this.clusterId = clusterId;
    this.crc32c = crc32c;
  }

  keyOf(at: TopicPartition, name: string): string {
    return partitionFolder(this.clusterId, at) + name;
  }

  readManifest(at: TopicPartition, name: string): Promise<Manifest> {
    return this.#read("manifest", this.keyOf(at, name));
  }

  writeManifest(at: TopicPartition, name: string, manifest: Manifest): Promise<void> {
    return this.#write("manifest", this.keyOf(at, name), manifest);
  }

  readPage(at: TopicPartition, name: string): Promise<Page> {
    return this.#read("page", this.keyOf(at, name));
  }

  writePage(at: TopicPartition, name: string, page: Page): Promise<void> {
    return this.#write("page", this.keyOf(at, name), page);
  }

  async readFooter(at: TopicPartition, object: ObjectEntry): Promise<Footer> {
    const range = { start: object.dataBytes, end: object.sizeBytes - FOOTER_LENGTH_BYTES };
    const footer = await this.#read<Footer>("footer", this.keyOf(at, object.name), range);
    return object.hasForeignProducers === true
      ? { ...footer, producers: withoutHistory(footer.producers) }
      : footer;
  }

  /** Reads consecutive blocks of an object's footer, at least one, with one request. */
  async readBlocks(
    at: TopicPartition,
    object: ObjectEntry,
    blocks: readonly Block[],
  ): Promise<Batch[]> {
    const key = this.keyOf(at, object.name);
    const last = blocks.at(-1)!;
    const range = { start: blocks[0]!.position, end: last.position + last.sizeBytes };
    return batchesOfBlocks(key, blocks, await this.#get(key, range), this.crc32c);
  }

  /** Oldest first. */
  pointIds(): Promise<string[]> {
    return this.#idsOf("point");
  }

  /** Includes the points whose summary is not stored yet. Oldest first. */
  contentsIds(): Promise<string[]> {
    return this.#idsOf("contents");
  }

  readSummary(id: string): Promise<PointSummary> {
    return this.#read("point", this.pointKey(id, "point"));
  }

  readContents(id: string): Promise<PointContents> {
    return this.#read("contents", this.pointKey(id, "contents"));
  }

  writeContents(id: string, contents: PointContents): Promise<void> {
    return this.#write("contents", this.pointKey(id, "contents"), contents);
  }

  /** The point exists from then on, so its contents must be stored first. */
  writeSummary(summary: PointSummary): Promise<void> {
    return this.#write("point", this.pointKey(summary.id, "point"), summary);
  }

  async writePoint(summary: PointSummary, contents: PointContents): Promise<void> {
    await this.writeContents(summary.id, contents);
    await this.writeSummary(summary);
  }

  async deletePoint(id: string): Promise<void> {
    await this.store.delete(this.pointKey(id, "point"));
    await this.store.delete(this.pointKey(id, "contents"));
  }

  /** All objects below a folder, in no particular order. */
  async *list(folder: string): AsyncGenerator<ListedObject> {
    let continuation: string | undefined;
    do {
      const page = await this.store.list(folder, continuation);
      yield* page.objects;
      ({ continuation } = page);
    } while (continuation !== undefined);
  }

  /** The keys below a folder, without the folder and sorted. */
  async names(folder: string): Promise<string[]> {
    const names: string[] = [];
    for await (const { key } of this.list(folder)) names.push(key.slice(folder.length));
    return names.sort(compareText);
  }

  readDocument<Value>(kind: DocumentKind, key: string): Promise<Value> {
    return this.#read(kind, key);
  }

  writeDocument(kind: DocumentKind, key: string, value: object): Promise<void> {
    return this.#write(kind, key, value);
  }

  pointKey(id: string, kind: "point" | "contents"): string {
    return `${pointsFolder(this.clusterId)}${id}.${kind}`;
  }

  async #idsOf(kind: "point" | "contents"): Promise<string[]> {
    const folder = pointsFolder(this.clusterId);
    const suffix = `.${kind}`;
    const ids: string[] = [];
    for await (const { key } of this.list(folder)) {
      if (key.endsWith(suffix)) ids.push(key.slice(folder.length, -suffix.length));
    }
    return ids.filter(isPointId).sort(compareText);
  }

  async #get(key: string, range?: ByteRange): Promise<Uint8Array> {
    const bytes = await this.store.get(key, range);
    if (bytes === undefined) throw missingObject(key);
    return bytes;
  }

  async #read<Value>(kind: DocumentKind, key: string, range?: ByteRange): Promise<Value> {
    return decodeDocument(kind, key, await this.#get(key, range), this.crc32c);
  }

  #write(kind: DocumentKind, key: string, value: object): Promise<void> {
    return this.store.put(key, [encodeDocument(kind, value, this.crc32c)]);
  }
}
