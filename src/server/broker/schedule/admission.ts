/**
 * Checks a client's batch for `__scheduled`, and rewrites its records to the stored form. The batch
 * keeps its producer, sequence and number of records, so idempotence and transactions work unchanged.
 */

import type { TopicConfig } from "../../../config/topic-config.ts";
import { base64Url } from "../../../core/base/bytes.ts";
import { partitionOfKey } from "../../../core/base/murmur2.ts";
import type { ItemError } from "../../../core/metadata/commands.ts";
import { type MetadataImage, type TopicImage, topicByName } from "../../../core/metadata/image.ts";
import { OttlaError } from "../../../core/model/errors.ts";
import { isInternalTopic, SCHEDULED_TOPIC } from "../../../core/model/internal-topics.ts";
import { LIMITS } from "../../../core/model/limits.ts";
import { JOBS_METADATA_VERSION } from "../../../core/model/metadata-version.ts";
import { partitionOfSchedule } from "../../../core/model/schedules.ts";
import { type Batch, withRecordsSection } from "../../../core/record/batch.ts";
import { RecordCursor } from "../../../core/record/record-cursor.ts";
import { RecordsRefused } from "../../../core/record/record-scan.ts";
import { BatchBuilder } from "../../../core/record/records.ts";
import type { Ports } from "../../../ports/ports.ts";
import type { ReplicaName } from "../../storage/log-api.ts";
import { openBatch } from "../../storage/open-batch.ts";
import type { Caller } from "../caller.ts";
import type { MetadataBarrier } from "../metadata-barrier.ts";
import { SCHEMAS_TOPIC } from "../schema-log.ts";
import {
  type Change,
  type Content,
  decodeContent,
  deliveredBytes,
  encodeContent,
  laneName,
  type Owner,
  pack,
  recordKey,
  type Timing,
} from "./core/records.ts";
import { readRequest, refusal, type ScheduleRequest, targetRefusal } from "./core/request.ts";

export interface AdmissionOptions {
  readonly replica: ReplicaName;
  readonly image: () => MetadataImage;
  readonly topicConfig: (topic: string) => TopicConfig;
  readonly barrier: Pick<MetadataBarrier, "pass">;
  /** The time from which delays count. */
  readonly nowMs: number;
  readonly caller: Caller | undefined;
  readonly writeRefusal: ((topic: string) => ItemError | undefined) | undefined;
  /** Gets the key of each record that has an id. */
  readonly onNamed: (key: string) => void;
}

/** Leaves room for the batch's header. */
const STORED_BYTES = LIMITS.batchBytes - 1_024;
const CLIENT_ID_CHARACTERS = 1_024;

/** Admits one batch. */
export class Admission {
  readonly #ports: Ports;
  readonly #options: AdmissionOptions;
  readonly #idPrefix: string;
  /** Records with neither key nor partition stay together, so they keep their order. */
  readonly #spread: number;
  #hasPassedBarrier = false;

  constructor(ports: Ports, options: AdmissionOptions) {
    this.#ports = ports;
    this.#options = options;
    // Ids that rise with time cost LevelDB less compaction.
    const time = Math.floor(options.nowMs).toString(36);
    this.#idPrefix = `@${options.replica.partition}.${time}.${base64Url(ports.random.bytes(9))}.`;
    this.#spread = ports.random.below(2 ** 30);
  }

  /** Rejects with `RecordsRefused` at the first record that cannot be scheduled. */
  async admit(batch: Batch): Promise<Batch> {
    const { codecs, memory, turns } = this.#ports;
    const builder = await memory.inflate(batch.bytes.length, async (maxBytes) => {
      const cursor = new RecordCursor(batch.header, await openBatch(batch, codecs, maxBytes));
      const stored = new BatchBuilder(2 * batch.bytes.length);
      for (let index = 0; cursor.next(); index++) {
        try {
          const content = decodeContent(cursor.bytes.subarray(cursor.start, cursor.end));
          const request = readRequest(content.headers, this.#options.nowMs);
          this.#checkRight(request.topic);
          const target = this.#known(request.topic) ?? (await this.#confirmed(request));
          const [key, value] = this.#changeOf(request, content, target, index);
          stored.appendFields(0, key, value, []);
        } catch (thrown) {
          throw refusalOfRecord(index, thrown);
        }
        if (stored.sizeBytes > STORED_BYTES) {
          const message = `the batch has more than ${STORED_BYTES} bytes when it is stored uncompressed`;
          throw new OttlaError("MESSAGE_TOO_LARGE", message);
        }
        if (turns.isSpent) await turns.next("large");
      }
      return stored;
    });
    return withRecordsSection(batch, "none", builder.section(), codecs.crc32c);
  }

  #checkRight(topic: string): void {
    if (topic === "" || topic.length > LIMITS.topicNameCharacters) {
      throw refusal(
        `the target topic's name must have 1 to ${LIMITS.topicNameCharacters} characters`,
      );
    }
    const denied = this.#options.writeRefusal?.(topic);
    if (denied !== undefined) throw new OttlaError(denied.code, denied.message);
    if (topic === SCHEMAS_TOPIC || isInternalTopic(topic, this.#options.image().metadataVersion)) {
      throw refusal(`topic ${topic} is internal, and cannot be the target of a scheduled record`);
    }
  }

  #known(topic: string): TopicImage | undefined {
    return topicByName(this.#options.image(), topic);
  }

  /** The client may have created the topic a moment ago, through another broker. */
  async #confirmed({ topic }: ScheduleRequest): Promise<TopicImage> {
    this.#hasPassedBarrier ||= await this.#options.barrier.pass();
    const found = this.#known(topic);
    if (found !== undefined) return found;
    if (this.#hasPassedBarrier)
      throw refusal(`the target topic ${topic} does not exist; create it first`);
    throw new OttlaError(
      "LEADER_NOT_AVAILABLE",
      `topic ${topic} is not known, and the controller does not answer`,
    );
  }

  #changeOf(
    request: ScheduleRequest,
    { key, value }: Content,
    target: TopicImage,
    index: number,
  ): Change {
    const { nowMs, onNamed, replica, topicConfig } = this.#options;
    const { headers, topic, when } = request;
    const id = request.id ?? `${this.#idPrefix}${index}`;
    const logKey = recordKey(topic, id);
    if (request.id !== undefined) {
      const home = partitionOfSchedule(id, this.#known(SCHEDULED_TOPIC)?.partitions.length ?? 1);
      if (home !== replica.partition) {
        throw refusal(
          `the id ${JSON.stringify(id)} belongs to partition ${home} of ${SCHEDULED_TOPIC}, not to ${replica.partition}`,
        );
      }
      onNamed(logKey);
    }
    if (when.type === "cancel") return [logKey, null];
    const { length: count } = target.partitions;
    const partition =
      request.partition ?? (key === null ? this.#spread % count : partitionOfKey(key, count));
    if (partition >= count) {
      throw refusal(`topic ${topic} has no partition ${partition}; expected 0 to ${count - 1}`);
    }
    const content = encodeContent({ key, value, headers });
    const size = { hasKey: key !== null, sizeBytes: deliveredBytes(content, id) };
    const refused = targetRefusal(topic, topicConfig(topic), size);
    if (refused !== undefined) throw refused;
    const lane = laneName({ topic, topicId: target.id, partition, home: replica.topicId });
    const byKey = (key !== null && request.partition === undefined) || undefined;
    const isCurrent = this.#options.image().metadataVersion >= JOBS_METADATA_VERSION;
    const added = isCurrent ? { owner: ownerOf(this.#options.caller, request), byKey } : undefined;
    if (when.type === "at")
      return [logKey, pack({ lane, dueMs: when.dueMs, ...added } satisfies Timing, content)];
    const { cron, timeZone } = when;
    const dueMs = this.#ports.calendar.next(cron, timeZone, nowMs);
    if (dueMs === undefined)
      throw refusal(`the cron expression ${JSON.stringify(cron)} matches no future time`);
    return [logKey, pack({ lane, dueMs, cron, timeZone, ...added } satisfies Timing, content)];
  }
}

function ownerOf(caller: Caller | undefined, { when }: ScheduleRequest): Owner | undefined {
  if (caller === undefined) return undefined;
  const { clientId, host, principal } = caller;
  if (when.type !== "cron") return { principal, host };
  return { principal, host, clientId: clientId.slice(0, CLIENT_ID_CHARACTERS) };
}

function refusalOfRecord(batchIndex: number, thrown: unknown): unknown {
  if (!(thrown instanceof OttlaError) || thrown.retriable) return thrown;
  const refused = new RecordsRefused(thrown.code, `record ${batchIndex}: ${thrown.message}`);
  refused.recordErrors = [{ batchIndex, message: thrown.message }];
  return refused;
}
