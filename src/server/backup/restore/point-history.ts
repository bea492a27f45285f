/**
 * The points of one cluster. A store may have thousands, so a comparison reads a sample, and then more
 * points only between two that differ.
 */

import { compareText } from "../../../core/base/text.ts";
import { type OttlaError, toOttlaError } from "../../../core/model/errors.ts";
import { dataFolder, isPointId, pointsFolder } from "../../../core/tier/keys.ts";
import type { Bucket } from "../../tiering/bucket.ts";
import { type Inventory, inventoryOf } from "./core/inventory.ts";
import { type Point, pointOf } from "./core/plan.ts";
import { READS_AT_ONCE_COUNT, readAhead } from "./read-ahead.ts";

const SAMPLES_COUNT = 16;
const AHEAD_BYTES = 32 * 1024 * 1024;
/** A comparison ends after this many bytes of contents, which bounds its time and memory. */
const COMPARED_BYTES = 256 * 1024 * 1024;

export interface Survey {
  /** Newest first. */
  readonly points: readonly Inventory[];
  /** False if the limit on bytes ended it. */
  readonly isWhole: boolean;
}

export class PointHistory {
  readonly bucket: Bucket;
  /** The points that have a summary, newest first. */
  readonly ids: readonly string[];
  /** Those that have only contents: their backup did not finish, or their summary is lost. */
  readonly unfinished: readonly string[];
  readonly unreadable: Map<string, OttlaError> = new Map();
  readonly #topic: string | undefined;
  readonly #sizes: ReadonlyMap<string, number>;
  readonly #read = new Map<string, Inventory>();
  #topicIds: Promise<readonly string[]> | undefined;

  /** With `topic`, the inventories have only that topic. */
  static async of(bucket: Bucket, topic: string | undefined): Promise<PointHistory> {
    const folder = pointsFolder(bucket.clusterId);
    const sizes = new Map<string, number>();
    for await (const { key, sizeBytes } of bucket.list(folder))
      sizes.set(key.slice(folder.length), sizeBytes);
    return new PointHistory(bucket, topic, sizes);
  }

  private constructor(
    bucket: Bucket,
    topic: string | undefined,
    sizes: ReadonlyMap<string, number>,
  ) {
    const idsOf = (suffix: string): string[] =>
      [...sizes.keys()]
        .filter((name) => name.endsWith(suffix))
        .map((name) => name.slice(0, -suffix.length))
        .filter(isPointId)
        .sort(compareText)
        .reverse();
    this.bucket = bucket;
    this.ids = idsOf(".point");
    this.unfinished = idsOf(".contents").filter((id) => !sizes.has(`${id}.point`));
    this.#topic = topic;
    this.#sizes = sizes;
  }

  /** Undefined if it is `unreadable`. Rejects only if the store does not answer. */
  async point(id: string): Promise<Point | undefined> {
    try {
      const point = pointOf(await this.bucket.readContents(id));
      this.#read.set(id, inventoryOf(id, point, this.#topic, this.bucket.crc32c));
      return point;
    } catch (thrown) {
      const error = toOttlaError(thrown);
      if (error.code === "REMOTE_STORAGE_UNAVAILABLE") throw error;
      this.unreadable.set(id, error);
      return undefined;
    }
  }

  /** The first of `ids` that `isWanted` accepts. */
  async find(
    ids: readonly string[],
    isWanted: (point: Inventory) => boolean,
  ): Promise<Inventory | undefined> {
    for (
      let at = 0, count = 1;
      at < ids.length;
      at += count, count = Math.min(count * SAMPLES_COUNT, READS_AT_ONCE_COUNT)
    ) {
      for await (const point of this.#inventories(ids.slice(at, at + count))) {
        if (point === undefined) continue;
        if (isWanted(point)) return point;
        this.#read.delete(point.id);
      }
    }
    return undefined;
  }

  /** Reads `newest` and earlier points, until any two whose `traitsOf` differ are consecutive. */
  async survey(newest: string, traitsOf: (point: Inventory) => string): Promise<Survey> {
    const ids = [newest, ...this.ids.filter((id) => id < newest)];
    const result = (isWhole: boolean): Survey => ({
      points: ids.flatMap((id) => this.#read.get(id) ?? []),
      isWhole,
    });
    let leftBytes = COMPARED_BYTES;
    for (let next = sample(ids.slice(1)); next.length > 0;) {
      const allowed = next.filter((id) => {
        leftBytes -= this.#sizeOf(id);
        return leftBytes >= 0;
      });
      for await (const _ of this.#inventories(allowed));
      if (leftBytes < 0) return result(false);
      next = this.#betweenChanges(ids, traitsOf);
      if (next.length === 0) next = await this.#forUnseenTopics(ids);
    }
    return result(true);
  }

  #betweenChanges(ids: readonly string[], traitsOf: (point: Inventory) => string): string[] {
    const wanted: string[] = [];
    let unread: string[] = [];
    let last: string | undefined;
    for (const id of ids) {
      const point = this.#read.get(id);
      if (this.#isUnread(id)) unread.push(id);
      if (point === undefined) continue;
      const traits = traitsOf(point);
      if (traits !== last) wanted.push(...sample(unread));
      [last, unread] = [traits, []];
    }
    return [...wanted, ...sample(unread)];
  }

  /** A topic may have come and gone between two equal samples. Its folder shows that. */
  async #forUnseenTopics(ids: readonly string[]): Promise<string[]> {
    const unread = ids.filter((id) => this.#isUnread(id));
    if (unread.length === 0) return [];
    this.#topicIds ??= this.bucket.store.folders(dataFolder(this.bucket.clusterId));
    const points = [...this.#read.values()];
    const isSeen = (topicId: string): boolean => points.some((point) => point.ids.has(topicId));
    return (await this.#topicIds).every(isSeen) ? [] : sample(unread, READS_AT_ONCE_COUNT);
  }

  #inventories(ids: readonly string[]): AsyncGenerator<Inventory | undefined> {
    const reads = ids.map((id) => ({
      sizeBytes: this.#sizeOf(id),
      start: async () => {
        if (this.#isUnread(id)) await this.point(id);
        return this.#read.get(id);
      },
    }));
    return readAhead(reads, AHEAD_BYTES);
  }

  #isUnread(id: string): boolean {
    return !this.#read.has(id) && !this.unreadable.has(id);
  }

  #sizeOf(id: string): number {
    return this.#sizes.get(`${id}.contents`) ?? 0;
  }
}

/** Evenly spaced, with the first and the last. */
function sample(ids: readonly string[], count = SAMPLES_COUNT): string[] {
  if (ids.length <= count) return [...ids];
  return Array.from(
    { length: count },
    (_, at) => ids[Math.round((at * (ids.length - 1)) / (count - 1))]!,
  );
}
