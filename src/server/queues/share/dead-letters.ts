/** Writes the dead letters of one share partition, with the headers of KIP-1191. */

import { utf8 } from "../../../core/base/bytes.ts";
import type { MetadataImage } from "../../../core/metadata/image.ts";
import type { Compression } from "../../../core/model/compression.ts";
import { OttlaError, toOttlaError } from "../../../core/model/errors.ts";
import { NONE, type Offset } from "../../../core/model/ids.ts";
import { LIMITS } from "../../../core/model/limits.ts";
import { BATCH_HEADER_BYTES, compressionOf, lastOffset } from "../../../core/record/batch.ts";
import {
  BatchBuilder,
  decodeRecords,
  type RecordHeader,
  type StoredRecord,
} from "../../../core/record/records.ts";
import type { SharePartitionSettings } from "../../../core/share-partition/settings.ts";
import type { DeadRange, Span } from "../../../core/share-partition/window.ts";
import type { Ports } from "../../../ports/ports.ts";
import type { ReadableReplica } from "../../replication/readable-replica.ts";
import { type WalkPorts, walkRecords } from "../../storage/open-batch.ts";
import type { ShareStore } from "./share-store.ts";

export interface DeadLettersOptions {
  readonly groupId: string;
  readonly replica: ReadableReplica;
  readonly image: () => MetadataImage;
  readonly store: Pick<ShareStore, "prepareLetters" | "produce">;
  /** Called for a letter whose job had left the log. */
  readonly onLost: (offset: Offset) => void;
}

const HEADER_PREFIX = "__dlq.errors.";
const BATCH_BYTES = 256 * 1024;
const STRONG_ZSTD_LEVEL = 12;
const TOO_LARGE = /^(MESSAGE_TOO_LARGE|RECORD_LIST_TOO_LARGE|LIMIT_EXCEEDED)$/;
const NO_PRODUCER = {
  codec: "none",
  producerId: NONE,
  producerEpoch: NONE,
  baseSequence: NONE,
} as const;

/** The records that were read for copying. An offset below `endOffset` without one has been removed. */
interface Originals {
  readonly records: ReadonlyMap<Offset, StoredRecord>;
  readonly endOffset: Offset;
  /** The codec of a compressed batch that a record came from. */
  readonly codec?: Compression | undefined;
  /** Records were left out although the log has them. */
  readonly isPartial?: boolean;
}

const NO_ORIGINALS: Originals = { records: new Map(), endOffset: Infinity, isPartial: true };

export class DeadLetters {
  readonly #ports: WalkPorts & Pick<Ports, "clock" | "logger">;
  readonly #options: DeadLettersOptions;

  constructor(ports: WalkPorts & Pick<Ports, "clock" | "logger">, options: DeadLettersOptions) {
    this.#ports = ports;
    this.#options = options;
  }

  /**
   * Writes one batch of letters for the first records of `dead`, and returns their offsets. If it is
   * too large, the first letter goes alone. If that is too large as well, it rejects, and the job waits:
   * retention could remove a job that its letter lacks.
   */
  async write(dead: readonly DeadRange[], settings: SharePartitionSettings): Promise<Span[]> {
    const { groupId, onLost, replica, store } = this.#options;
    const topic = await store.prepareLetters(groupId, replica.name.topic, settings.deadLetterTopic);
    const originals = settings.copiesDeadRecords ? await this.#read(dead) : NO_ORIGINALS;
    const attempt = async (maxBytes: number): Promise<Span[]> => {
      const { builder, missing, spans } = this.#build(topic, dead, originals, maxBytes);
      await this.#produce(topic, await this.#seal(builder, originals.codec));
      if (!originals.isPartial) for (const offset of missing) onLost(offset);
      else if (settings.copiesDeadRecords && missing.length > 0) {
        const fields = { groupId, ...replica.name, offset: missing[0], letters: missing.length };
        this.#ports.logger.warn("a dead letter lacks its job, which is malformed", fields);
      }
      return spans;
    };
    const ifTooLarge = (next: () => Promise<Span[]>) => (thrown: unknown) => {
      if (TOO_LARGE.test(toOttlaError(thrown).code)) return next();
      throw thrown;
    };
    return await attempt(BATCH_BYTES)
      .catch(ifTooLarge(() => attempt(0)))
      .catch(
        ifTooLarge(() => {
          const message = `the letter of offset ${dead[0]?.first} is too large for topic ${topic}. Finish any rolling upgrade, or allow letters without their jobs by setting the group's errors.deadletterqueue.copy.record.enable to false`;
          throw new OttlaError("MESSAGE_TOO_LARGE", message);
        }),
      );
  }

  async #read(dead: readonly DeadRange[]): Promise<Originals> {
    const { log, unifiedLog, highWatermark } = this.#options.replica;
    const records = new Map<Offset, StoredRecord>();
    const { first } = dead[0] as DeadRange;
    if (first < unifiedLog.logStartOffset) return { records, endOffset: unifiedLog.logStartOffset };
    const part = unifiedLog.isRemote(first) ? await unifiedLog.download(first) : log;
    const batches = await part.read(first, { maxBytes: BATCH_BYTES, upTo: highWatermark });
    const final = batches.at(-1);
    if (final === undefined) {
      throw new OttlaError(
        "OFFSET_NOT_AVAILABLE",
        `the high watermark has not reached ${first} yet`,
      );
    }
    let at = 0;
    let copiedBytes = 0;
    let codec: Compression | undefined;
    let isPartial = false;
    /** The first record that one batch of letters has no space for. */
    let endOffset: Offset | undefined;
    for (const batch of batches) {
      while ((dead[at]?.last ?? Infinity) < batch.header.baseOffset) at++;
      if ((dead[at]?.first ?? Infinity) > lastOffset(batch.header)) continue;
      try {
        await walkRecords(this.#ports, batch, ({ bytes, end, offset, start }) => {
          while ((dead[at]?.last ?? Infinity) < offset) at++;
          if ((dead[at]?.first ?? Infinity) > offset) return at >= dead.length;
          if (copiedBytes > 0 && copiedBytes + end - start > BATCH_BYTES) endOffset = offset;
          else {
            if (compressionOf(batch.header) !== "none") codec = compressionOf(batch.header);
            const header = { ...batch.header, recordsCount: 1 };
            records.set(offset, decodeRecords(header, bytes.slice(start, end))[0] as StoredRecord);
            copiedBytes += end - start;
          }
          return endOffset !== undefined;
        });
        if (endOffset !== undefined) return { records, endOffset, codec, isPartial };
      } catch (thrown) {
        // A malformed record is a likely dead letter. It gets one without its content.
        if (toOttlaError(thrown).code !== "CORRUPT_MESSAGE") throw thrown;
        isPartial = true;
      }
    }
    return { records, codec, isPartial, endOffset: lastOffset(final.header) + 1 };
  }

  #build(target: string, dead: readonly DeadRange[], originals: Originals, maxBytes: number) {
    const { groupId, replica } = this.#options;
    const builder = new BatchBuilder(0);
    const timestamp = Math.floor(this.#ports.clock.wallMs());
    const spans: Span[] = [];
    const missing: Offset[] = [];
    const fits = (offset: Offset): boolean =>
      offset < originals.endOffset && (builder.recordsCount === 0 || builder.sizeBytes < maxBytes);
    for (const { first, last, deliveryCount, reason } of dead) {
      let offset = first;
      for (; offset <= last && fits(offset); offset++) {
        const original = originals.records.get(offset);
        if (original === undefined) missing.push(offset);
        const headers = [
          ...(original?.headers.filter(({ key }) => !key.startsWith(HEADER_PREFIX)) ?? []),
          header("topic", replica.name.topic),
          header("partition", replica.name.partition),
          header("offset", offset),
          header("group", groupId),
          header("delivery.count", deliveryCount),
          header("message", reason),
          header("target", target),
        ];
        builder.appendFields(timestamp, original?.key ?? null, original?.value ?? null, headers);
      }
      if (offset === first) break;
      spans.push({ first, last: offset - 1 });
    }
    return { builder, missing, spans };
  }

  /** A large job stays compressed, with the codec that the readers of its topic already know. */
  async #seal(builder: BatchBuilder, source: Compression | undefined): Promise<Uint8Array> {
    const { codecs } = this.#ports;
    const plain = { ...NO_PRODUCER, crc32c: codecs.crc32c };
    const isSmall = builder.sizeBytes <= 2 * BATCH_BYTES;
    if (source === undefined || source === "none" || isSmall) return builder.seal(plain);
    for (const [codec, level] of [[source], ["zstd", STRONG_ZSTD_LEVEL]] as const) {
      const compressed = await codecs.compress(codec, builder.section(), level);
      if (BATCH_HEADER_BYTES + compressed.length > LIMITS.letterBatchBytes) continue;
      return builder.seal({ ...plain, codec, compressed });
    }
    throw new OttlaError("MESSAGE_TOO_LARGE", "the dead letter does not fit into a batch");
  }

  /** Prefers the partition with the source's number, and takes the next one that has a leader and enough replicas. */
  async #produce(topic: string, batch: Uint8Array): Promise<void> {
    const { image, replica, store } = this.#options;
    const { topicIds, topics } = image();
    const partitions = topics.get(topicIds.get(topic) ?? "")?.partitions;
    if (partitions === undefined) {
      throw new OttlaError(
        "UNKNOWN_TOPIC_OR_PARTITION",
        `topic ${topic} does not exist; create it`,
      );
    }
    let refusal: OttlaError | undefined;
    for (let step = 0; step < partitions.length; step++) {
      const partition = (replica.name.partition + step) % partitions.length;
      const leader = partitions[partition]?.leader ?? NONE;
      if (leader === NONE) continue;
      const letters = { topic, partition, batch, isLetters: true, source: replica.name.topic };
      const { error } = await store.produce(leader, letters);
      if (error === undefined) return;
      refusal = new OttlaError(error.code, error.message);
      if (error.code !== "NOT_ENOUGH_REPLICAS") break;
    }
    throw (
      refusal ??
      new OttlaError("LEADER_NOT_AVAILABLE", `no partition of topic ${topic} has a leader`)
    );
  }
}

function header(name: string, value: string | number): RecordHeader {
  return { key: HEADER_PREFIX + name, value: utf8(String(value)) };
}
