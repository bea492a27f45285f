/**
 * Deletes objects from the store. It runs on the active controller, and works from one metadata image.
 * Anything that is committed or backed up after that image is either named by it, or not yet settled in
 * it. A sweep is therefore safe however long it takes, and even after another controller has taken over.
 */

import { compareText } from "../../../core/base/text.ts";
import type { MetadataImage } from "../../../core/metadata/image.ts";
import { unknownChangesOf } from "../../../core/metadata/remote-settings.ts";
import { OttlaError } from "../../../core/model/errors.ts";
import type { TopicId } from "../../../core/model/ids.ts";
import { catalogTopics } from "../../../core/tier/catalog.ts";
import { hasClone, markedToken } from "../../../core/tier/clones.ts";
import { dataFolder, keptFolder, tokenName, tokensFolder } from "../../../core/tier/keys.ts";
import type { Ports } from "../../../ports/ports.ts";
import { sleep } from "../../storage/cleaner/pace.ts";
import { Serial } from "../../storage/serial.ts";
import type { Bucket } from "../bucket.ts";
import type { ImageWatch } from "../image-watch.ts";
import { hasReached, type StoredRevisions, storedRevisions } from "./clone-objects.ts";
import { Deletions } from "./deletions.ts";
import { keepObjects, keptNotes, markFork, unaccountedTopics } from "./kept.ts";
import { sweep } from "./sweep.ts";
import { isSoleOwner, readForeignTokens, storedTokens, timeByStore } from "./tokens.ts";

export interface SweeperOptions {
  /** `remote.log.manager.task.interval.ms` */
  readonly taskIntervalMs: number;
  readonly properties: ReadonlyMap<string, string>;
  readonly bucket: () => Bucket;
  readonly watch: ImageWatch;
  readonly isActive: () => boolean;
  readonly isBackupRunning: (image: MetadataImage) => boolean;
  readonly addToken: (token: string, stored: readonly string[]) => Promise<unknown>;
}

/** In task intervals. A sweep lists every partition, which a store charges for. */
const SWEEP_INTERVALS = 60;
const RETRY_INTERVALS = 10;
/** Readers with older metadata have this long to finish with an object that was replaced. */
const GRACE_INTERVALS = 10;
/**
 * A clone knows every token from before its disks were copied. It must find a newer one before its first
 * sweep deletes anything, so this is well below the grace time.
 */
const TOKEN_INTERVALS = 4;

export class Sweeper {
  readonly #ports: Ports;
  readonly #options: SweeperOptions;
  readonly #noting = new Serial();
  readonly #abort = new AbortController();
  /** The latest image without a running backup. */
  #quietImage: MetadataImage | undefined;
  #hasTwin = false;
  /** The tokens that the store had when this process first looked, unless an operator says they are a clone's. */
  #firstTokens: readonly string[] | undefined;
  #seesClone = false;
  /** Listed once, because a busy partition always has an upload that is not committed yet. */
  #afterClone: StoredRevisions | undefined;
  #keptCount = 0;
  /**
   * Added to the time between tokens and between sweeps. The metadata lists every token that a locked
   * bucket keeps. Each one delays the next, so their number grows only with the square root of time.
   */
  #lockedIntervals = 0;
  /** The tiered topics in the last token's catalog, and the task intervals since. */
  #token = { topics: "[]", ageIntervals: TOKEN_INTERVALS };

  constructor(ports: Ports, options: SweeperOptions) {
    this.#ports = ports;
    this.#options = options;
    ports.meter.onCollect((set) => {
      if (!options.isActive()) return;
      set("ottla_remote_deletion_stopped", {}, this.#hasTwin ? 1 : 0);
      set("ottla_remote_kept_notes", {}, this.#keptCount);
    });
    Promise.all([
      this.#repeat(SWEEP_INTERVALS - GRACE_INTERVALS, async () => {
        await this.#sweep();
        for (let waited = 0; waited < this.#lockedIntervals && !this.#isStopped; waited++) {
          await this.#pause(1);
        }
      }),
      this.#repeat(1, async () => {
        if (this.#isTokenDue() || (await this.#findsNewTwin()))
          await this.#renewToken(options.bucket());
      }),
    ]).catch((error: unknown) => ports.fatal("the sweeper failed", error));
  }

  onMetadata(image: MetadataImage): void {
    if (!this.#options.isBackupRunning(image)) this.#quietImage = image;
    if (unknownChangesOf(image, this.#options) === "ignore") this.#firstTokens = [];
  }

  close(): void {
    this.#abort.abort();
  }

  get #isStopped(): boolean {
    return this.#abort.signal.aborted || !this.#options.isActive();
  }

  async #repeat(pauseIntervals: number, work: () => Promise<void>): Promise<void> {
    for (let intervals = 1; await this.#pause(intervals);) {
      const { metadataVersion } = this.#options.watch.image();
      intervals = 1;
      if (this.#isStopped || metadataVersion === 0) continue;
      try {
        await work();
        intervals = pauseIntervals;
      } catch (error) {
        this.#onError(error);
        intervals = RETRY_INTERVALS;
      }
    }
  }

  async #sweep(): Promise<void> {
    const { watch } = this.#options;
    const bucket = this.#options.bucket();
    const topicIds = [...(await bucket.store.folders(dataFolder(bucket.clusterId)))].sort(
      compareText,
    );
    if (topicIds.length === 0) return;
    // The token's commit also proves that the image is newer than the listing.
    const { index } = await this.#renewToken(bucket);
    while ((this.#quietImage?.index ?? 0) < index) {
      if (!(await this.#pause(1)) || this.#isStopped) return;
    }
    const image = this.#quietImage!;
    if (!(await this.#pause(GRACE_INTERVALS)) || this.#isStopped) return;
    if (!(await isSoleOwner(bucket, watch.image))) {
      await this.#renewToken(bucket);
      // A deposed controller's image lacks its successor's token. The renewal has judged by a newer one.
      if (!this.#hasTwin) return;
      this.#ports.logger.error("another cluster with this id uses the store; nothing is deleted", {
        store: bucket.store.url,
        action: `Stop the other cluster, then delete ${tokensFolder(bucket.clusterId)} in the store.`,
      });
      return;
    }
    this.#hasTwin = false;
    const deletions = new Deletions(bucket.store);
    await sweep({
      bucket,
      image,
      topicIds,
      properties: this.#options.properties,
      isStopped: () => this.#isStopped || this.#hasTwin,
      remove: async (key) => {
        if (!(await deletions.delete(key))) return;
        this.#ports.meter.count(
          "kafka_server_brokertopicmetrics_remotedeleterequests_total",
          {},
          1,
        );
      },
      onError: (error) => {
        if (!(error instanceof OttlaError) || error.code !== "REMOTE_OBJECT_DAMAGED") throw error;
        this.#onError(error);
      },
    });
    this.#report(deletions);
  }

  /** While tokens are rare, a clone's token has to be answered before its grace time ends. */
  async #findsNewTwin(): Promise<boolean> {
    const { bucket, watch } = this.#options;
    const isDue = this.#lockedIntervals > 0 && this.#token.ageIntervals % TOKEN_INTERVALS === 0;
    return isDue && !this.#hasTwin && !(await isSoleOwner(bucket(), watch.image));
  }

  #report({ firstRefusal, refusedCount }: Deletions): void {
    if (firstRefusal === undefined) return;
    const message = `${firstRefusal.message} (refused deletions: ${refusedCount})`;
    this.#onError(new OttlaError(firstRefusal.code, message));
  }

  #isTokenDue(): boolean {
    const { watch, properties } = this.#options;
    const image = watch.image();
    if (this.#seesClone && !hasClone(image.remoteTokens)) return true;
    const dueIntervals = TOKEN_INTERVALS + this.#lockedIntervals;
    const isOld = ++this.#token.ageIntervals >= dueIntervals && image.remoteLogs.size > 0;
    return isOld || JSON.stringify(catalogTopics(image, properties)) !== this.#token.topics;
  }

  /** Stores a token even beside a foreign one, so that the other cluster stops too. */
  async #renewToken(bucket: Bucket): Promise<MetadataImage> {
    const { watch, addToken, properties } = this.#options;
    const topicIds = [...(await bucket.store.folders(dataFolder(bucket.clusterId)))].sort(
      compareText,
    );
    const stored = await storedTokens(bucket);
    this.#firstTokens ??= stored;
    const { clock, random } = this.#ports;
    const storeMs = clock.isUnconfirmed ? await timeByStore(bucket, watch.image) : undefined;
    const isMarked = await this.#needsMark(bucket, stored);
    const name = tokenName(storeMs ?? clock.wallMs(), random.bytes(8));
    const token = isMarked ? markedToken(name) : name;
    await addToken(token, stored);
    const image = await watch.until(({ remoteTokens }) => remoteTokens.includes(token));
    const folder = tokensFolder(bucket.clusterId);
    const foreign = stored.filter((old) => !image.remoteTokens.includes(old));
    const hasTwin = foreign.length > 0;
    this.#seesClone = foreign.some((old) => !this.#firstTokens?.includes(old));
    // The notes precede the alert, because the operator then deletes the tokens.
    if (hasTwin)
      await this.#noting.run(() => this.#keepUnaccounted(bucket, image, { stored, topicIds }));
    this.#hasTwin = hasTwin;
    const topics = catalogTopics(image, properties);
    const tiered = new Set(topics.map(({ topicId }) => topicId));
    const untiered = topicIds.filter((topicId) => !tiered.has(topicId));
    const createdMs = Math.floor(storeMs ?? clock.wallMs());
    await bucket.writeDocument("catalog", folder + token, { createdMs, topics, untiered });
    this.#token = { topics: JSON.stringify(topics), ageIntervals: 0 };
    this.#keptCount = (await bucket.names(keptFolder(bucket.clusterId))).length;
    const deletions = new Deletions(bucket.store);
    for (const old of stored) {
      if (image.remoteTokens.includes(old)) await deletions.delete(folder + old);
    }
    this.#lockedIntervals = TOKEN_INTERVALS * deletions.refusedCount;
    this.#report(deletions);
    return image;
  }

  async #needsMark(bucket: Bucket, stored: readonly string[]): Promise<boolean> {
    const { image } = this.#options.watch;
    const own = image().remoteTokens;
    if (this.#seesClone || !hasClone(own) || stored.some((old) => !own.includes(old))) {
      this.#afterClone = undefined;
      return this.#seesClone || hasClone(own);
    }
    this.#afterClone ??= await storedRevisions(bucket, image());
    return !hasReached(image(), this.#afterClone);
  }

  async #keepUnaccounted(
    bucket: Bucket,
    image: MetadataImage,
    {
      stored,
      topicIds,
    }: { readonly stored: readonly string[]; readonly topicIds: readonly TopicId[] },
  ): Promise<void> {
    const foreign = await readForeignTokens(bucket, stored, image);
    const store = { ...foreign, topicIds, notes: await keptNotes(bucket) };
    await markFork(this.#ports, bucket);
    for (const note of unaccountedTopics(image, this.#options.properties, store)) {
      await keepObjects(this.#ports, bucket, note);
    }
  }

  /** Returns false once the broker stops. */
  async #pause(intervals: number): Promise<boolean> {
    const { signal } = this.#abort;
    await sleep(this.#ports.timers, intervals * this.#options.taskIntervalMs, signal);
    return !signal.aborted;
  }

  /** Rethrows a bug. */
  #onError(error: unknown): void {
    if (!(error instanceof OttlaError)) throw error;
    if (this.#isStopped) return;
    const { code, message } = error;
    this.#ports.meter.count("kafka_server_brokertopicmetrics_remotedeleteerrors_total", {}, 1);
    this.#ports.logger.warn("unused objects could not be deleted from the store", {
      code,
      message,
    });
  }
}
