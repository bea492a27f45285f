/** The next manifest of a partition: objects leave at its start and join at its end. */
import type { LeaderEpoch, Offset, TopicPartition } from "../../../core/model/ids.ts";
import { LeaderEpochs } from "../../../core/replica/leader-epochs.ts";
import type { PartitionObjectKind } from "../../../core/tier/keys.ts";
import {
  type Manifest,
  type ObjectEntry,
  PAGE_ENTRIES_COUNT,
  type Span,
  spanOfPage,
  type TieredTopic,
} from "../../../core/tier/manifest.ts";
import type { Bucket } from "../bucket.ts";

export class ManifestDraft {
  readonly epochs: LeaderEpochs;
  /** See `Manifest`. */
  cleanedOffset: Offset | undefined;
  tieredTopic: TieredTopic | undefined;
  startOffset: Offset | undefined;
  markers: Manifest["markers"];
  readonly #bucket: Bucket;
  readonly #at: TopicPartition;
  readonly #pages: Span[];
  readonly #objects: ObjectEntry[];
  /** The remaining objects of the first page, once that was read. */
  #firstPage: { readonly objects: ObjectEntry[]; isChanged: boolean } | undefined;

  constructor(bucket: Bucket, at: TopicPartition, manifest: Manifest) {
    this.#bucket = bucket;
    this.#at = at;
    this.#pages = [...manifest.pages];
    this.#objects = [...manifest.objects];
    this.epochs = new LeaderEpochs(manifest.epochs);
    this.cleanedOffset = manifest.cleanedOffset;
    this.startOffset = manifest.startOffset;
  }

  get dataBytes(): number {
    return [...this.#pages, ...this.#objects].reduce((sum, { dataBytes }) => sum + dataBytes, 0);
  }

  get lastEpoch(): LeaderEpoch {
    return this.epochs.latest;
  }

  /** The last object is never in a page. */
  get last(): ObjectEntry | undefined {
    return this.#objects.at(-1);
  }

  async first(): Promise<ObjectEntry | undefined> {
    const [page] = this.#pages;
    if (page === undefined) return this.#objects[0];
    this.#firstPage ??= {
      objects: [...(await this.#bucket.readPage(this.#at, page.name)).objects],
      isChanged: false,
    };
    return this.#firstPage.objects[0];
  }

  /** Drops objects from the start, and returns the end of the last one dropped, or 0. */
  async dropWhile(isDropped: (object: ObjectEntry, dataBytes: number) => boolean): Promise<Offset> {
    let droppedEnd = 0;
    let { dataBytes } = this;
    for (let first = await this.first(); first !== undefined; first = await this.first()) {
      if (!isDropped(first, dataBytes)) break;
      droppedEnd = first.endOffset;
      dataBytes -= first.dataBytes;
      this.#dropFirst();
    }
    if (this.last === undefined) this.epochs.clear();
    else if (droppedEnd > 0) this.epochs.raiseStart(droppedEnd);
    return droppedEnd;
  }

  append(objects: readonly ObjectEntry[]): void {
    this.#objects.push(...objects);
  }

  /** Stores the changed pages and then the manifest, and returns its name. An empty log ends at `emptyEnd`. */
  async save(
    nameOf: (kind: PartitionObjectKind, offset: Offset) => string,
    emptyEnd: Offset = 0,
  ): Promise<string> {
    const writePage = async (objects: readonly ObjectEntry[]): Promise<Span> => {
      const name = nameOf("page", objects[0]!.baseOffset);
      await this.#bucket.writePage(this.#at, name, { objects });
      return spanOfPage(name, objects);
    };
    if (this.#firstPage?.isChanged) this.#pages[0] = await writePage(this.#firstPage.objects);
    while (this.#objects.length > PAGE_ENTRIES_COUNT) {
      this.#pages.push(await writePage(this.#objects.splice(0, PAGE_ENTRIES_COUNT)));
    }
    const name = nameOf("manifest", this.last?.endOffset ?? emptyEnd);
    await this.#bucket.writeManifest(this.#at, name, {
      pages: this.#pages,
      objects: this.#objects,
      epochs: this.epochs.starts,
      cleanedOffset: this.cleanedOffset,
      tieredTopic: this.tieredTopic,
      startOffset: this.startOffset,
      markers: this.markers,
    });
    return name;
  }

  #dropFirst(): void {
    const page = this.#firstPage;
    if (page === undefined) {
      this.#objects.shift();
      return;
    }
    page.objects.shift();
    page.isChanged = true;
    if (page.objects.length > 0) {
      this.#pages[0] = spanOfPage(this.#pages[0]!.name, page.objects);
      return;
    }
    this.#pages.shift();
    this.#firstPage = undefined;
  }
}
