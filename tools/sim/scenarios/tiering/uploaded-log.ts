/** Writes to a script's partition, and checks what its leaders have put into the bucket. */

import { text } from "../../../../src/core/base/bytes.ts";
import { compareText } from "../../../../src/core/base/text.ts";
import { remoteLogOf, type StoredRemoteLog } from "../../../../src/core/metadata/remote-logs.ts";
import { recordsSection } from "../../../../src/core/record/batch.ts";
import { decodeRecords } from "../../../../src/core/record/records.ts";
import { type DocumentKind, decodeDocument } from "../../../../src/core/tier/document.ts";
import { partitionFolder } from "../../../../src/core/tier/keys.ts";
import {
  batchesOfBlocks,
  FOOTER_LENGTH_BYTES,
  type Footer,
} from "../../../../src/core/tier/log-object.ts";
import type { Manifest, ObjectEntry } from "../../../../src/core/tier/manifest.ts";
import type { SimBucket } from "../../../../src/simulation/world/objects/sim-bucket.ts";
import { crc32c } from "../../../../src/simulation/world/sim-codecs.ts";
import type { Script } from "../script/script.ts";
import type { ScriptedProducer } from "../script/scripted-clients.ts";

const INTERVAL_MS = 100;
/** Two sweeps, so that one of them begins and ends within this time. */
export const SWEPT_MS = 140 * INTERVAL_MS;
/** An object is full with this many of the batches that `write` sends. */
const OBJECT_RECORDS_COUNT = 3;

export const STORE_PROPERTIES = {
  "remote.log.storage.url": "s3://sim/uploads?region=sim",
  "remote.log.object.bytes": "200",
  "remote.log.manager.task.interval.ms": String(INTERVAL_MS),
} as const;

export interface StoredRecord {
  readonly offset: number;
  readonly key: string;
  readonly value: string | null;
}

export class UploadedLog {
  readonly bucket: SimBucket;
  readonly folder: string;
  readonly #script: Script;
  readonly #topicId: string;
  readonly #producer: ScriptedProducer;
  /** The value of each record that `write` sent, by offset. */
  readonly #written = new Map<number, string>();

  constructor(script: Script) {
    const { topicId, image, cluster, clients } = script;
    this.#script = script;
    this.#topicId = topicId;
    this.#producer = clients.producer();
    this.bucket = cluster.bucket!;
    this.folder = partitionFolder(image.clusterId!, { topicId, partition: 0 });
  }

  get remote(): StoredRemoteLog | undefined {
    return remoteLogOf(this.#script.image, this.#topicId, 0);
  }

  /** The names in the partition's folder, sorted. */
  get names(): string[] {
    const keys = [...this.bucket.objects.keys()].filter((key) => key.startsWith(this.folder));
    return keys.map((key) => key.slice(this.folder.length)).sort(compareText);
  }

  /** Writes records with distinct keys, and waits for each acknowledgement. */
  async write(count: number, { pauseMs = 0, label = "record" } = {}): Promise<void> {
    for (let left = count; left > 0; left--) {
      const value = `${label} ${String(this.#written.size).padStart(3, "0")}`;
      const sent = this.#script.clients.prepare(value, { producer: this.#producer });
      await this.#script.deliver(sent);
      this.#written.set(sent.offset, value);
      if (pauseMs > 0) await this.#script.wait(pauseMs);
    }
  }

  /** Until less than a full object is left to upload. */
  async untilUploaded(): Promise<void> {
    const script = this.#script;
    const isUploaded = (): boolean =>
      script.logEnd(script.leader) - (this.remote?.endOffset ?? 0) < OBJECT_RECORDS_COUNT;
    await script.until("the log is uploaded", isUploaded, 30_000);
  }

  objects(manifest = this.remote!.manifest): readonly ObjectEntry[] {
    return this.#document<Manifest>("manifest", manifest, this.#bytes(manifest)).objects;
  }

  /** Fails the script if an object of the manifest is missing or damaged. */
  records(manifest?: string): StoredRecord[] {
    return this.objects(manifest).flatMap(({ name, dataBytes }) => {
      const bytes = this.#bytes(name);
      const footer = bytes.subarray(dataBytes, -FOOTER_LENGTH_BYTES);
      const { blocks } = this.#document<Footer>("footer", name, footer);
      return batchesOfBlocks(name, blocks, bytes, crc32c)
        .flatMap((batch) => [...decodeRecords(batch.header, recordsSection(batch))])
        .map(({ offset, key, value }) => ({
          offset,
          key: key === null ? "" : text(key),
          value: value === null ? null : text(value),
        }));
    });
  }

  /** The objects hold each written record of the remote log's offsets, once and in order. */
  expectIntact({ manifest, startOffset, endOffset } = this.remote!): void {
    this.#script.expectEqual(
      "the objects hold the log",
      this.records(manifest).map(({ offset, value }) => [offset, value]),
      [...this.#written].filter(([offset]) => offset >= startOffset && offset < endOffset),
    );
  }

  /** Until the folder has these manifests, their objects, and nothing else. */
  async untilOnly(...manifests: readonly string[]): Promise<void> {
    const objects = manifests.flatMap((manifest) => this.objects(manifest).map(({ name }) => name));
    const wanted = [...new Set([...manifests, ...objects])].sort(compareText);
    for (let ms = 0; ms < SWEPT_MS && this.names.join() !== wanted.join(); ms += INTERVAL_MS) {
      await this.#script.wait(INTERVAL_MS);
    }
    this.#script.expectEqual("the sweep leaves exactly what is named", this.names, wanted);
  }

  #bytes(name: string): Uint8Array {
    const object = this.bucket.objects.get(this.folder + name);
    this.#script.expect("a named object is in the bucket", object !== undefined, `${name} is not;`);
    return object!.bytes;
  }

  #document<Value>(kind: DocumentKind, name: string, bytes: Uint8Array): Value {
    return decodeDocument(kind, name, bytes, crc32c);
  }
}
