/**
 * Sends kept records back, or discards them. Each transaction has some records and their marks. All
 * callers share one transactional id, so a new call fences the one before it, and then reads the marks.
 */
import { abortable } from "../../../client/abort.ts";
import type { TopicDescription } from "../../../client/admin/types.ts";
import { Producer, type ProducerRecord } from "../../../client/producer/producer.ts";
import { count } from "../../../core/base/text.ts";
import { OttlaError, toOttlaError } from "../../../core/model/errors.ts";
import { LIMITS } from "../../../core/model/limits.ts";
import {
  type KeptReason,
  ORIGINS_HEADER,
  originsText,
  REDRIVEN_FOR_HEADER,
} from "../../core/kept-records.ts";
import type { KeptMarks, StoredMarks } from "../core/kept-marks.ts";
import { readGroup } from "./application-list.ts";
import {
  type Entry,
  EXPIRED,
  entriesOf,
  type KeptLog,
  marksGroupOf,
  openKept,
} from "./kept-log.ts";
import type { KeptChange } from "./operations-types.ts";
import { cleanupOf, findTopic, type Operator, patient, rangeOf, whyUnknown } from "./operator.ts";

export interface KeptSelection {
  /** Every record, those with one reason, or those with these offsets in the kept topic. */
  readonly records: "all" | KeptReason | readonly number[];
  /** Leaves out the records from this offset on. Default: those that are kept after the call begins. */
  readonly before?: number | undefined;
  /** Of the description. After a reset of the application, the call rejects with PREVIEW_OUTDATED. */
  readonly topicId?: string | undefined;
}

export interface ChangeRequest extends KeptSelection {
  readonly action: "redrive" | "discard";
  readonly partlyProcessed?: boolean | undefined;
}

const RECORD_REFUSALS = /^(MESSAGE_TOO_LARGE|INVALID_RECORD|INVALID_TIMESTAMP|INVALID_ARGUMENT)$/;
const TOPIC_REFUSALS = /^(TOPIC_AUTHORIZATION_FAILED|POLICY_VIOLATION)$/;
/** Finding a refused record takes some aborted transactions. */
const REFUSALS_COUNT = 1_000;
const NAMED_COUNT = 5;
const REPLACES_NEWER =
  "they would replace newer values of their keys. Write each key's current value instead, and discard them";
/** An instance's transactions last about a second. */
const OPEN_TRANSACTION = { attempts: 20, retryMs: 250 };

/** `topic` is the kept topic. */
export async function changeKept(
  operator: Operator,
  applicationId: string,
  topic: TopicDescription,
  request: ChangeRequest,
): Promise<KeptChange> {
  if ((request.topicId ?? topic.id) !== topic.id) {
    const message = `${applicationId} was reset since its kept records were shown, so the same offsets mean other records; look at them again`;
    throw new OttlaError("PREVIEW_OUTDATED", message, { field: "topicId" });
  }
  const isVisible = await awaitCommits(operator, topic, request.before);
  const producer = new Producer({
    ...operator.options,
    transactionalId: `${applicationId}-streams.redrive`,
    // A record may have fitted into its topic only compressed. Every Kafka client reads gzip.
    compressionType: "gzip",
    allowAutoTopicCreation: false,
    maxRequestSize: LIMITS.batchBytes,
  });
  try {
    await abortable(producer.initTransactions(), operator.signal);
    const log = await openKept(operator, applicationId, { requireStable: true });
    if (log?.topic.id !== topic.id) throw replaced(topic.name);
    return await new Change({ operator, applicationId, producer, log, request }).run(isVisible);
  } finally {
    await producer.close({ timeoutMs: 0 });
  }
}

/** The result for an application that has kept nothing. */
export function noChange({ records }: KeptSelection): KeptChange {
  if (typeof records === "string") return { outcome: "nothing", count: 0, problems: [] };
  return { outcome: "refused", count: 0, problems: [notKept(records)] };
}

/** Committed records can lie behind another instance's open transaction. False if they still do. */
async function awaitCommits(
  operator: Operator,
  topic: TopicDescription,
  before = Infinity,
): Promise<boolean> {
  const query = { topic: topic.name, partition: 0, offset: "end" } as const;
  const [end] = await operator.admin.listOffsets([query], patient(operator));
  for (let attempt = 0; attempt < OPEN_TRANSACTION.attempts; attempt++) {
    if ((await rangeOf(operator, topic)).to >= Math.min(before, end?.offset ?? 0)) return true;
    await operator.timers.sleep(OPEN_TRANSACTION.retryMs, operator.signal);
  }
  return false;
}

interface Parts {
  readonly operator: Operator;
  readonly applicationId: string;
  readonly producer: Producer;
  readonly log: KeptLog;
  readonly request: ChangeRequest;
}

class Change {
  readonly #parts: Parts;
  /** The chosen offsets that the pass has not found among the unmarked records. */
  readonly #missing: Set<number>;
  readonly #isChosen: (entry: Entry) => boolean;
  /** The offsets of the chosen records that stay, by cause. */
  readonly #stays = new Map<string, { count: number; readonly offsets: number[] }>();
  readonly #refusedTopics = new Map<string, string>();
  /** What kept the call from finishing. */
  readonly #failures: string[] = [];
  #inputs = new Map<string, TopicDescription>();
  /** While no instance runs: for each input, the timestamp below which retention deletes records. */
  readonly #expiredBeforeMs = new Map<string, number>();
  #marks: KeptMarks<Entry>;
  #stored: StoredMarks;
  #count = 0;
  #refusals = 0;

  constructor(parts: Parts) {
    const { before = Infinity, records } = parts.request;
    const offsets = new Set(typeof records === "string" ? [] : records);
    this.#parts = parts;
    this.#marks = parts.log.marks;
    this.#stored = parts.log.stored;
    this.#missing = new Set(offsets);
    this.#isChosen = ({ offset, record }) =>
      offset < before && (records === "all" || records === record.reason || offsets.has(offset));
  }

  async run(isVisible: boolean): Promise<KeptChange> {
    const { log, request } = this.#parts;
    try {
      if (request.action === "redrive") this.#inputs = await this.#readInputs();
      if (await this.#pass()) {
        if (this.#missing.size > 0) this.#failures.push(notKept([...this.#missing]));
        this.#marks = this.#marks.ended(log.to);
      }
      const { metadata, offset } = this.#marks.stored() ?? this.#stored;
      if (offset !== this.#stored.offset) await this.#commit([], { offset, metadata });
    } catch (thrown) {
      throw this.#interrupted(toOttlaError(thrown));
    }
    await this.#deleteMarked();
    if (!isVisible && typeof request.records === "string")
      this.#failures.push(
        `An open transaction hides the records from offset ${log.to} on. Run this again when it has ended.`,
      );
    const stays = [...this.#stays].map(
      ([cause, each]) =>
        `Left ${count(each.count, "record")} (${named(each.offsets, each.count)}): ${cause}.`,
    );
    const failures = [...stays, ...this.#failures];
    const [some, none] =
      failures.length === 0 ? (["done", "nothing"] as const) : (["partly", "refused"] as const);
    const problems = log.hasExpired ? [...failures, EXPIRED] : failures;
    return { outcome: this.#count > 0 ? some : none, count: this.#count, problems };
  }

  /** The log's end is fixed, so a record that is kept again meanwhile stays. False if it had to stop. */
  async #pass(): Promise<boolean> {
    const { log, operator, request } = this.#parts;
    const { before = log.to, records } = request;
    const end =
      typeof records === "string"
        ? before
        : records.reduce((most, each) => Math.max(most, each + 1), 0);
    for await (const entries of entriesOf(operator, log)) {
      if (!(await this.#handle(entries))) return false;
      if (this.#marks.hasLeft && (entries.at(-1)?.offset ?? -1) + 1 >= end) break;
    }
    return true;
  }

  /** One refused record aborts its transaction, so the halves are tried until that record is alone. */
  async #handle(entries: readonly Entry[]): Promise<boolean> {
    const wanted = entries.filter((each) => this.#isChosen(each) && !this.#marks.has(each));
    const chosen = wanted.filter((entry) => this.#obstacle(entry) === undefined);
    let marks = this.#marks.after(entries, new Set(chosen));
    let refusal: OttlaError | undefined;
    if (chosen.length > 0) {
      const stored = marks.stored();
      if (stored !== undefined) refusal = await this.#commit(chosen, stored).catch(asRefusal);
      if ((stored === undefined || refusal !== undefined) && chosen.length > 1) {
        const middle = entries.indexOf(chosen[chosen.length >> 1] as Entry);
        return (
          (await this.#handle(entries.slice(0, middle))) &&
          (await this.#handle(entries.slice(middle)))
        );
      }
      if (stored === undefined)
        return this.#stop(
          chosen,
          "too many records were handled ahead of older ones that stay. Send back or discard those first",
        );
    }
    for (const entry of wanted) {
      this.#missing.delete(entry.offset);
      const cause = this.#obstacle(entry) ?? refusal?.message;
      if (cause !== undefined) this.#leave(entry.offset, cause);
    }
    if (refusal !== undefined) {
      marks = this.#marks.after(entries, new Set());
      const topic = chosen[0]?.record.source?.topic ?? "";
      if (TOPIC_REFUSALS.test(refusal.code)) this.#refusedTopics.set(topic, refusal.message);
      this.#refusals++;
    }
    this.#marks = marks;
    return (
      this.#refusals < REFUSALS_COUNT ||
      this.#stop(chosen, `${REFUSALS_COUNT} records were refused`)
    );
  }

  #obstacle({ isTableRow, partition, record }: Entry): string | undefined {
    const { partlyProcessed, source, timestamp } = record;
    const { applicationId, request } = this.#parts;
    if (request.action === "discard") return undefined;
    if (source === null)
      return "the result of a timer or a window has no topic to return to, and can only be discarded";
    if (isTableRow) return `their topic is read as a table, so ${REPLACES_NEWER}`;
    if (partlyProcessed && request.partlyProcessed !== true)
      return "other steps have processed them, and would count them twice; the option --partly-processed (partlyProcessed) accepts that";
    const { topic } = source;
    // Anyone who can write to the kept topic chooses the headers, and the caller may have wider rights.
    const input = this.#inputs.get(topic);
    if (input === undefined)
      return `${applicationId} does not read ${JSON.stringify(topic.slice(0, LIMITS.topicNameCharacters))}, or you lack Describe on it`;
    if (input.partitions[partition] === undefined) return `${topic} has no partition ${partition}`;
    if ((timestamp ?? Infinity) < (this.#expiredBeforeMs.get(topic) ?? 0))
      return `they are older than the retention of ${topic}, which could delete them unread, so start ${applicationId} first`;
    return this.#refusedTopics.get(topic);
  }

  async #readInputs(): Promise<Map<string, TopicDescription>> {
    const { applicationId, operator } = this.#parts;
    const { group, offsets } = await readGroup(operator, applicationId);
    const subscribed = group?.members.flatMap(({ topics }) => topics) ?? [];
    const read = new Set([...subscribed, ...offsets.map(({ topic }) => topic)]);
    for (const name of read) {
      try {
        const { isCompacted, retentionMs } = await cleanupOf(operator, name);
        if (isCompacted)
          this.#refusedTopics.set(name, `${name} is compacted, so ${REPLACES_NEWER}`);
        if (group?.members.length) continue;
        this.#expiredBeforeMs.set(name, operator.clock.wallMs() - (retentionMs ?? Infinity));
      } catch (thrown) {
        this.#refusedTopics.set(name, `the settings of ${name} are unknown: ${whyUnknown(thrown)}`);
      }
    }
    const topics = await operator.admin.listTopics(patient(operator));
    return new Map(topics.filter(({ name }) => read.has(name)).map((each) => [each.name, each]));
  }

  async #commit(chosen: readonly Entry[], stored: StoredMarks): Promise<undefined> {
    const { applicationId, log, operator, producer, request } = this.#parts;
    await this.#checkTopic();
    const transaction = producer.transaction((tx) => {
      if (request.action === "redrive") {
        for (const entry of chosen)
          void tx.send(originalOf(entry, applicationId)).catch(() => undefined);
      }
      const offsets = [{ topic: log.topic.name, partition: 0, ...stored }];
      tx.sendOffsets(offsets, { groupId: marksGroupOf(applicationId) });
    });
    await abortable(transaction, operator.signal);
    this.#stored = stored;
    this.#count += chosen.length;
  }

  /** After a reset, the same offsets belong to other records. */
  async #checkTopic(): Promise<void> {
    const { log, operator } = this.#parts;
    if ((await findTopic(operator, log.topic.name))?.id !== log.topic.id)
      throw replaced(log.topic.name);
  }

  /** Also finishes the deletion of a call that was interrupted. */
  async #deleteMarked(): Promise<void> {
    const { log, operator } = this.#parts;
    const deletion = { topic: log.topic.name, partition: 0, beforeOffset: this.#stored.offset };
    try {
      await this.#checkTopic();
      if ((await rangeOf(operator, log.topic)).from >= deletion.beforeOffset) return;
      await operator.admin.deleteRecords([deletion], { signal: operator.signal });
    } catch (thrown) {
      const { message } = toOttlaError(thrown);
      this.#failures.push(
        `The handled records are no longer listed, but ${deletion.topic} still holds them: ${message}. The next redrive or discard deletes them.`,
      );
    }
  }

  #leave(offset: number, cause: string): void {
    const isNew = !this.#stays.has(cause);
    const key = isNew && this.#stays.size >= 2 * NAMED_COUNT ? "they have further causes" : cause;
    const stays = this.#stays.get(key) ?? { count: 0, offsets: [] };
    this.#stays.set(key, stays);
    if (stays.count++ < NAMED_COUNT) stays.offsets.push(offset);
  }

  #stop([first]: readonly Entry[], cause: string): false {
    this.#failures.push(`Stopped at offset ${first?.offset}, because ${cause}.`);
    return false;
  }

  #interrupted(cause: OttlaError): OttlaError {
    const verb = this.#parts.request.action === "redrive" ? "sent back" : "discarded";
    const what =
      cause.code === "PRODUCER_FENCED"
        ? "another redrive or discard has taken over"
        : cause.message;
    const amount =
      (cause.code === "TRANSACTION_OUTCOME_UNKNOWN" || this.#parts.operator.signal.aborted
        ? "at least "
        : "") + this.#count;
    const message = `${what}; records ${verb} before that: ${amount}. Running it again repeats none of them`;
    const isDenied = toOttlaError(cause.cause).code.endsWith("_AUTHORIZATION_FAILED");
    return new OttlaError((isDenied ? toOttlaError(cause.cause) : cause).code, message, { cause });
  }
}

function originalOf({ origins, partition, record }: Entry, applicationId: string): ProducerRecord {
  const { headers, key, source, timestamp, value } = record;
  return {
    topic: source?.topic ?? "",
    partition,
    key,
    value,
    timestamp: timestamp ?? undefined,
    headers: [
      ...headers,
      { key: REDRIVEN_FOR_HEADER, value: applicationId },
      { key: ORIGINS_HEADER, value: originsText(origins) },
    ],
  };
}

/** Throws unless a topic has refused a record. */
function asRefusal(thrown: unknown): OttlaError {
  const { cause, code } = toOttlaError(thrown);
  const refusal = toOttlaError(cause);
  const isRefusal = RECORD_REFUSALS.test(refusal.code) || TOPIC_REFUSALS.test(refusal.code);
  if (code === "TRANSACTION_ABORTED" && isRefusal) return refusal;
  throw thrown;
}

function replaced(topic: string): OttlaError {
  return new OttlaError("INVALID_REQUEST", `${topic} was deleted during the call`);
}

function notKept(offsets: readonly number[]): string {
  return `Not kept, or already sent back or discarded: ${named(offsets, offsets.length)}.`;
}

function named(offsets: readonly number[], total: number): string {
  const more = total > NAMED_COUNT ? " and more" : "";
  return `${total === 1 ? "offset" : "offsets"} ${offsets.slice(0, NAMED_COUNT).join(", ")}${more}`;
}
