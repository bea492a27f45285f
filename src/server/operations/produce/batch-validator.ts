/**
 * The part of validation that cannot finish in one turn of the event loop: decompression, the scan
 * of a large batch, and recompression for `compression.type`. It runs within the broker's
 * `WorkMemory`.
 */

import type { TopicConfig } from "../../../core/config/topic-config.ts";
import type { Compression } from "../../../core/model/compression.ts";
import { OttlaError } from "../../../core/model/errors.ts";
import { LIMITS } from "../../../core/model/limits.ts";
import {
  type Batch,
  compressionOf,
  recordsSection,
  stampCreateTime,
  withRecordsSection,
} from "../../../core/record/batch.ts";
import { type RecordRules, RecordScan, renumberRecords } from "../../../core/record/record-scan.ts";
import { checkBatchSize, type ProduceRules } from "../../../core/record/validate.ts";
import type { Ports } from "../../../ports/ports.ts";

/** Records and headers scanned between two looks at the clock: a few milliseconds. */
const STEP_COUNT = 131_072;
/** Correcting a record's offset takes longer than scanning it. */
const RENUMBER_STEP_COUNT = 16_384;
/** A batch up to this size is scanned even in a turn of the event loop that is far too long. */
const TINY_BATCH_BYTES = 2_048;
const LZ4_MAGIC = [0x04, 0x22, 0x4d, 0x18];
const LZ4_INDEPENDENT_BLOCKS = 0x20;

export type ValidationConfig = Pick<
  TopicConfig,
  "compressionType" | "compressionLevels" | "validateCompressedBatches"
>;

export class BatchValidator {
  readonly #ports: Pick<Ports, "codecs" | "memory" | "turns">;

  constructor(ports: Pick<Ports, "codecs" | "memory" | "turns">) {
    this.#ports = ports;
  }

  /**
   * Returns the batch as it is to be stored; its header must have passed `validateBatchHeader`. A
   * batch that needs no codec and no yield is returned at once. Throws or rejects with
   * INVALID_RECORD, INVALID_TIMESTAMP, MESSAGE_TOO_LARGE or LIMIT_EXCEEDED.
   */
  validate(batch: Batch, rules: ProduceRules, config: ValidationConfig): Batch | Promise<Batch> {
    const { header } = batch;
    const source = compressionOf(header) as Compression;
    const target = config.compressionType === "producer" ? source : config.compressionType;
    if (source === "none" && target === "none" && this.#mayScanNow(batch)) {
      const scan = new RecordScan(batch, recordsSection(batch), rules);
      if (!scan.step(STEP_COUNT) && scan.hasDenseOffsets)
        return stampCreateTime(batch, scan.maxTimestamp, rules.crc32c);
    }
    const trusted = source !== "none" && source === target && !config.validateCompressedBatches;
    if (trusted && headerSuffices(batch, rules)) {
      return stampCreateTime(batch, header.maxTimestamp, rules.crc32c);
    }
    const job = { batch, rules, source, target, level: config.compressionLevels[target] };
    // Every reader has the same limit, so an acknowledged batch can be read. Topics take turns.
    return this.#ports.memory.inflate(batch.bytes.length, (max) => this.#validate(job, max), {
      owner: config,
    });
  }

  #mayScanNow({ bytes, header }: Batch): boolean {
    if (bytes.length <= TINY_BATCH_BYTES) return true;
    return header.recordsCount <= STEP_COUNT && this.#ports.turns.admits(header);
  }

  async #validate({ batch, rules, source, target, level }: Job, maxBytes: number): Promise<Batch> {
    const { codecs, turns } = this.#ports;
    if (turns.isSpent) await turns.next("small");
    let section = await this.#decompress(source, recordsSection(batch), maxBytes);
    const scan = new RecordScan(batch, section, rules);
    while (scan.step(STEP_COUNT)) if (turns.isSpent) await turns.next("large");
    let stored = batch;
    if (!scan.hasDenseOffsets) section = await this.#renumber(batch, section);
    if (!scan.hasDenseOffsets || source !== target) {
      const encoded = target === "none" ? section : await codecs.compress(target, section, level);
      checkBatchSize(encoded, rules, target);
      stored = withRecordsSection(batch, target, encoded, rules.crc32c);
    }
    return stampCreateTime(stored, scan.maxTimestamp, rules.crc32c);
  }

  async #decompress(codec: Compression, bytes: Uint8Array, maxBytes: number): Promise<Uint8Array> {
    if (codec === "none") return bytes;
    if (codec === "lz4" && hasLinkedBlocks(bytes)) {
      const message = "the LZ4 frame has linked blocks, which Kafka's Java consumer cannot read";
      throw new OttlaError("INVALID_RECORD", message);
    }
    try {
      return await this.#ports.codecs.decompress(codec, bytes, maxBytes);
    } catch (thrown) {
      if (!(thrown instanceof OttlaError) || thrown.code !== "CORRUPT_MESSAGE") throw thrown;
      // Clients retry after CORRUPT_MESSAGE. The CRC is valid, so a retry would fail in the same way.
      throw new OttlaError("INVALID_RECORD", thrown.message, { cause: thrown });
    }
  }

  async #renumber({ header }: Batch, section: Uint8Array): Promise<Uint8Array> {
    const steps = renumberRecords(section, header.recordsCount, RENUMBER_STEP_COUNT);
    let step = steps.next();
    for (; step.done !== true; step = steps.next()) await this.#ports.turns.next("large");
    if (step.value.length <= LIMITS.decompressedBatchBytes) return step.value;
    throw new OttlaError(
      "LIMIT_EXCEEDED",
      `the batch has ${step.value.length} bytes with its offsets corrected, the limit is ${LIMITS.decompressedBatchBytes}`,
    );
  }
}

interface Job {
  readonly batch: Batch;
  readonly rules: ProduceRules;
  readonly source: Compression;
  readonly target: Compression;
  readonly level: number | undefined;
}

/**
 * Whether the header of a trusted producer's batch shows that its records meet the topic's rules. The
 * header has neither keys, schema ids nor the smallest timestamp, and sarama before 1.43 sends -1 as the largest.
 */
function headerSuffices({ header }: Batch, rules: RecordRules): boolean {
  const { keysRequired, minTimestamp = -Infinity, maxTimestamp = Infinity } = rules;
  if (keysRequired === true || minTimestamp > -Infinity) return false;
  if (rules.schemas !== undefined) return false;
  if ((rules.maxDecompressedBytes ?? Infinity) < LIMITS.decompressedRecordBytes) return false;
  return header.baseTimestamp <= header.maxTimestamp && header.maxTimestamp <= maxTimestamp;
}

function hasLinkedBlocks(frame: Uint8Array): boolean {
  if (!LZ4_MAGIC.every((byte, at) => frame[at] === byte)) return false;
  return ((frame[LZ4_MAGIC.length] ?? LZ4_INDEPENDENT_BLOCKS) & LZ4_INDEPENDENT_BLOCKS) === 0;
}
