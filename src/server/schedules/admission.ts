/**
 * Checks a client's batch for `__scheduled`, and rewrites its records to the stored form. The batch
 * keeps its producer, sequence and number of records, so idempotence and transactions work unchanged.
 */

import { base64Url, EMPTY_BYTES } from "../../core/base/bytes.ts";
import { partitionOfKey } from "../../core/base/murmur2.ts";
import type { TopicConfig } from "../../core/config/topic-config.ts";
import type { ItemError } from "../../core/metadata/commands.ts";
import { type MetadataImage, type TopicImage, topicByName } from "../../core/metadata/image.ts";
import { readOnlyError } from "../../core/metadata/mirrors.ts";
import { isDefaultLetterTopic } from "../../core/model/dead-letters.ts";
import { partitionOfDeduplication } from "../../core/model/deduplication.ts";
import { OttlaError } from "../../core/model/errors.ts";
import { isInternalTopic, SCHEDULED_TOPIC } from "../../core/model/internal-topics.ts";
import { LIMITS } from "../../core/model/limits.ts";
import { partitionOfSchedule } from "../../core/model/schedules.ts";
import { type Batch, isTransactional, withRecordsSection } from "../../core/record/batch.ts";
import { RecordCursor } from "../../core/record/record-cursor.ts";
import { RecordsRefused } from "../../core/record/record-scan.ts";
import { BatchBuilder } from "../../core/record/records.ts";
import { fieldsRefusal } from "../../core/record/schema-rule.ts";
import type { Candidate } from "../../core/schedule/batch-decision.ts";
import {
  type Change,
  type Content,
  decodeContent,
  deliveredBytes,
  encodeContent,
  laneName,
  type Owner,
  recordKey,
  type Timing,
} from "../../core/schedule/records.ts";
import {
  readRequest,
  refusal,
  type ScheduleRequest,
  targetRefusal,
  type When,
} from "../../core/schedule/request.ts";
import { holderKey } from "../../core/schedule/reservations.ts";
import type { TimeBounds } from "../../core/schedule/steady-clock.ts";
import { openBatch } from "../../ports/codecs.ts";
import type { Ports } from "../../ports/ports.ts";
import type { Caller } from "../operations/caller.ts";
import type { MetadataBarrier } from "../operations/metadata-barrier.ts";
import type { SchemaDemands } from "../operations/produce/schema-demands.ts";
import { SCHEMAS_TOPIC } from "../operations/schema-log.ts";
import type { ReplicaName } from "../storage/log-api.ts";

export interface AdmissionOptions {
  readonly replica: ReplicaName;
  readonly image: () => MetadataImage;
  readonly topicConfig: (topic: string) => TopicConfig;
  readonly barrier: Pick<MetadataBarrier, "pass">;
  readonly demands: SchemaDemands;
  readonly now: TimeBounds;
  /** The end of the log. */
  readonly firstSerial: number;
  readonly caller: Caller | undefined;
  readonly writeRefusal: ((topic: string) => ItemError | undefined) | undefined;
}

/** What the records of a batch share if they have the same target topic. */
interface Target {
  readonly image: TopicImage;
  readonly config: TopicConfig;
  readonly readOnly: OttlaError | undefined;
  /** By partition, for those that have a record. */
  readonly lanes: Map<number, string>;
  /** If the topic demands a schema, the records that are to be delivered, by their index. */
  readonly unchecked: Map<number, Content>;
  mayDeduplicate: boolean;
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
  readonly #targets = new Map<string, Target>();
  #hasPassedBarrier = false;

  constructor(ports: Ports, options: AdmissionOptions) {
    this.#ports = ports;
    this.#options = options;
    // Ids that rise with time cost LevelDB less compaction.
    const time = Math.floor(options.now.latestMs).toString(36);
    // Node keeps a pool for random integers, but asks OpenSSL for each array of random bytes.
    const unique = base64Url(new Uint8Array(9).map(() => ports.random.below(256)));
    this.#idPrefix = `@${options.replica.partition}.${time}.${unique}.`;
    this.#spread = ports.random.below(2 ** 30);
  }

  /** Rejects with `RecordsRefused` at the first record that cannot be scheduled. */
  async read(batch: Batch): Promise<Candidate[]> {
    const candidates = await this.#decode(batch);
    for (const [topic, target] of this.#targets) {
      if (target.unchecked.size > 0) await this.#checkSchemas(topic, target);
    }
    return candidates;
  }

  #decode(batch: Batch): Promise<Candidate[]> {
    const { codecs, memory, turns } = this.#ports;
    return memory.inflate(batch.bytes.length, async (maxBytes) => {
      const cursor = new RecordCursor(batch.header, await openBatch(batch, codecs, maxBytes));
      const candidates: Candidate[] = [];
      let sizeBytes = 0;
      for (let index = 0; cursor.next(); index++) {
        try {
          const content = decodeContent(cursor.bytes.subarray(cursor.start, cursor.end));
          const request = readRequest(content.headers, this.#options.now.latestMs);
          const target = this.#targets.get(request.topic) ?? (await this.#newTarget(request));
          if (request.deduplication !== undefined && !target.mayDeduplicate) {
            this.#checkDeduplication(request, batch);
            target.mayDeduplicate = true;
          }
          const each = this.#candidateOf(request, content, target, index);
          candidates.push(each);
          if (target.config.schemaDemand && each.timing) target.unchecked.set(index, content);
          sizeBytes += each.key.length + each.content.length + (each.timing?.lane.length ?? 0);
        } catch (thrown) {
          throw refusalOfRecord(index, thrown);
        }
        checkStoredSize(sizeBytes);
        if (turns.isSpent) await turns.next("large");
      }
      return candidates;
    });
  }

  /** Returns the batch with one change in the place of each record. */
  async rewrite(batch: Batch, changes: Iterable<Change>): Promise<Batch> {
    const { codecs, turns } = this.#ports;
    const stored = new BatchBuilder(2 * batch.bytes.length);
    for (const [key, value] of changes) {
      stored.appendFields(0, key, value, []);
      checkStoredSize(stored.sizeBytes);
      if (turns.isSpent) await turns.next("large");
    }
    return withRecordsSection(batch, "none", stored.section(), codecs.crc32c);
  }

  /** The first run of a recurring record after `afterMs`. */
  nextRun(
    { cron = "", timeZone = "UTC" }: Pick<Timing, "cron" | "timeZone">,
    afterMs: number,
  ): number {
    const dueMs = this.#ports.calendar.next(cron, timeZone, afterMs);
    if (dueMs !== undefined) return dueMs;
    throw refusal(`the cron expression ${JSON.stringify(cron)} matches no future time`);
  }

  async #checkSchemas(topic: string, { config, unchecked }: Target): Promise<void> {
    const { caller, demands } = this.#options;
    const demand = config.schemaDemand;
    if (caller === undefined || demand === undefined) return;
    // Every record is visited, so that one wait covers all of their schemas.
    const [first, ...others] = await demands.check({ topic, demand, caller }, (rule) =>
      [...unchecked].flatMap(([index, content]) => {
        const message = fieldsRefusal(rule, content);
        return message === undefined ? [] : { index, message };
      }),
    );
    if (first === undefined) return;
    demands.count(1 + others.length);
    throw refusalOfRecord(first.index, refusal(`topic ${topic}: ${first.message}`));
  }

  async #newTarget(request: ScheduleRequest): Promise<Target> {
    const { topic } = request;
    this.#checkRight(topic);
    const image = this.#known(topic) ?? (await this.#confirmed(request));
    const target = {
      image,
      config: this.#options.topicConfig(topic),
      readOnly: readOnlyError(this.#options.image(), image.id),
      lanes: new Map(),
      unchecked: new Map(),
      mayDeduplicate: false,
    };
    this.#targets.set(topic, target);
    return target;
  }

  #checkDeduplication({ topic }: ScheduleRequest, { header }: Batch): void {
    // An abort would take back a record whose duplicates were already acknowledged.
    if (isTransactional(header)) throw refusal("deduplication is not available in a transaction");
    this.#checkHome("deduplication for topic", topic, partitionOfDeduplication);
  }

  #checkHome(what: string, name: string, homeOf: (name: string, count: number) => number): void {
    const { partition } = this.#options.replica;
    const home = homeOf(name, this.#known(SCHEDULED_TOPIC)?.partitions.length ?? 1);
    if (home === partition) return;
    throw refusal(
      `${what} ${JSON.stringify(name)} belongs to partition ${home} of ${SCHEDULED_TOPIC}, not to ${partition}`,
    );
  }

  #checkRight(topic: string): void {
    if (topic === "" || topic.length > LIMITS.topicNameCharacters) {
      throw refusal(
        `the target topic's name must have 1 to ${LIMITS.topicNameCharacters} characters`,
      );
    }
    const denied = this.#options.writeRefusal?.(topic);
    if (denied !== undefined) throw new OttlaError(denied.code, denied.message);
    if (topic === SCHEMAS_TOPIC || isDefaultLetterTopic(topic) || isInternalTopic(topic)) {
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

  #candidateOf(
    request: ScheduleRequest,
    { key, value }: Content,
    target: Target,
    index: number,
  ): Candidate {
    const { caller, firstSerial, now, replica } = this.#options;
    const { deduplication, headers, topic, when } = request;
    const id = request.id ?? `${this.#idPrefix}${index}`;
    const logKey = recordKey(topic, id);
    const isNamed = request.id !== undefined;
    if (isNamed) this.#checkHome("the id", id, partitionOfSchedule);
    if (when.type === "cancel")
      return { key: logKey, isNamed, timing: undefined, content: EMPTY_BYTES };
    const { config, lanes, readOnly } = target;
    if (readOnly !== undefined) throw refusal(readOnly.message);
    const { length: count } = target.image.partitions;
    const partition =
      request.partition ?? (key === null ? this.#spread % count : partitionOfKey(key, count));
    if (partition >= count) {
      throw refusal(`topic ${topic} has no partition ${partition}; expected 0 to ${count - 1}`);
    }
    const content = encodeContent({ key, value, headers });
    const size = { hasKey: key !== null, sizeBytes: deliveredBytes(content, id) };
    const refused = targetRefusal(topic, config, size);
    if (refused !== undefined) throw refused;
    const lane =
      lanes.get(partition) ??
      laneName({ topic, topicId: target.image.id, partition, home: replica.topicId });
    lanes.set(partition, lane);
    const { cron, dueMs, refusalIfNew, timeZone } = this.#dueOf(when, index);
    const due = when.type === "now" ? ([partition, dueMs] as const) : undefined;
    // A record without a time stays in its lane, where no later record of its key can overtake it.
    const byKey =
      (key !== null && request.partition === undefined && when.type !== "now") || undefined;
    const reservation = deduplication && {
      id: deduplication.id,
      // The clock reads whole milliseconds, so up to one more may have passed.
      untilMs: Math.floor(now.latestMs) + 1 + deduplication.ttlMs,
      serial: firstSerial + index,
      token: deduplication.token,
      due,
    };
    const once = isNamed && when.type === "at" ? when.isFixed : undefined;
    const owner = ownerOf(caller, request);
    const timing = { lane, owner, byKey, once, reservation, dueMs, cron, timeZone };
    const name = reservation && holderKey(lane, reservation.id);
    return { key: logKey, isNamed, timing, content, due, refusalIfNew, holderKey: name };
  }

  #dueOf(
    when: Exclude<When, { type: "cancel" }>,
    index: number,
  ): Pick<Timing, "dueMs" | "cron" | "timeZone"> & Pick<Candidate, "refusalIfNew"> {
    const { earliestMs, latestMs } = this.#options.now;
    if (when.type === "now") return { dueMs: Math.floor(earliestMs) };
    if (when.type === "at") return { dueMs: when.dueMs };
    const { cron, timeZone } = when;
    let refusalIfNew: Error | undefined;
    try {
      this.#ports.calendar.check(cron, timeZone);
    } catch (thrown) {
      refusalIfNew = refusalOfRecord(index, thrown) as Error;
    }
    return { dueMs: this.nextRun(when, latestMs), cron, timeZone, refusalIfNew };
  }
}

function checkStoredSize(sizeBytes: number): void {
  if (sizeBytes <= STORED_BYTES) return;
  const message = `the batch has more than ${STORED_BYTES} bytes when it is stored uncompressed`;
  throw new OttlaError("MESSAGE_TOO_LARGE", message);
}

/** A record without a time is an ordinary write, whose right is checked only when it is sent. */
function ownerOf(caller: Caller | undefined, { when }: ScheduleRequest): Owner | undefined {
  if (caller === undefined || when.type === "now") return undefined;
  const { clientId, groups, host, principal } = caller;
  const owner = groups.length === 0 ? { principal, host } : { principal, groups, host };
  if (when.type !== "cron") return owner;
  return { ...owner, clientId: clientId.slice(0, CLIENT_ID_CHARACTERS) };
}

function refusalOfRecord(batchIndex: number, thrown: unknown): unknown {
  if (!(thrown instanceof OttlaError) || thrown.retriable) return thrown;
  const refused = new RecordsRefused(thrown.code, `record ${batchIndex}: ${thrown.message}`);
  refused.recordErrors = [{ batchIndex, message: thrown.message }];
  return refused;
}
