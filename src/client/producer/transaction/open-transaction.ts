/** Collects the sends and offsets of one transaction, and its first failure. */
import { OttlaError, toOttlaError } from "../../../core/model/errors.ts";
import { NONE } from "../../../core/model/ids.ts";
import type { CommitOffsetMessage } from "../../cluster/messages.ts";
import { notedTopicId } from "../../consumer/group/metadata.ts";
import { arrayOf, int32, integer, object, optional, string } from "../../shapes.ts";
import type { ProducerRecord, RecordInput, SendOptions } from "../records.ts";
import type { RecordMetadata } from "../send-jobs.ts";
import type { Transaction, TransactionGroup, TransactionOffset } from "./types.ts";

export type Sender<Key, Value> = Pick<Transaction<Key, Value>, "send" | "sendBatch">;

export interface GroupOffsets {
  readonly group: TransactionGroup;
  /** By partition. A later offset replaces an earlier one. */
  readonly offsets: Map<string, CommitOffsetMessage>;
}

const parseGroup = object<TransactionGroup>({
  groupId: string,
  memberId: optional(string),
  generationId: optional(int32),
  groupInstanceId: optional(string),
});
const parseOffsets = arrayOf(
  object<TransactionOffset>({
    topic: string,
    partition: integer(0, 0x7fff_ffff),
    offset: integer(0, Number.MAX_SAFE_INTEGER),
    metadata: optional(string),
  }),
);

export class OpenTransaction<Key, Value> implements Transaction<Key, Value> {
  /** By group id. */
  readonly groups = new Map<string, GroupOffsets>();
  /** The coordinator aborts the transaction this long after its first write. */
  readonly timeoutMs: number;
  /** The promise of the latest send. */
  lastSend: Promise<unknown> | undefined;
  readonly #sender: Sender<Key, Value>;
  readonly #onFailure: (error: OttlaError) => void;
  #failure: OttlaError | undefined;
  #recordsCount = 0;
  #pendingCount = 0;
  #onSettled: (() => void) | undefined;
  #isSealed = false;

  /** `onFailure` is called once, for the first failure. */
  constructor(
    sender: Sender<Key, Value>,
    timeoutMs: number,
    onFailure: (error: OttlaError) => void,
  ) {
    this.timeoutMs = timeoutMs;
    this.#sender = sender;
    this.#onFailure = onFailure;
  }

  /** Why the transaction must abort. */
  get failure(): OttlaError | undefined {
    return this.#failure;
  }

  get recordsCount(): number {
    return this.#recordsCount;
  }

  /** An empty transaction is unknown to the coordinator. */
  get isEmpty(): boolean {
    return this.#recordsCount === 0 && this.groups.size === 0;
  }

  // These are fields, so that the application can destructure the transaction.
  readonly send = (
    record: ProducerRecord<Key, Value>,
    options?: SendOptions,
  ): Promise<RecordMetadata> =>
    this.#refusal() ?? this.#track(this.#sender.send(record, options), 1);

  readonly sendBatch = (
    topic: string,
    records: readonly RecordInput<Key, Value>[],
    options?: SendOptions,
  ): Promise<readonly RecordMetadata[]> =>
    this.#refusal() ??
    this.#track(
      this.#sender.sendBatch(topic, records, options),
      Array.isArray(records) ? records.length : 0,
    );

  readonly sendOffsets: Transaction["sendOffsets"] = (offsets, group) => {
    if (this.#isSealed) throw endedError();
    try {
      const parsed = parseOffsets(offsets, "offsets");
      if (group === undefined) {
        const message =
          "group is undefined; expected groupMetadata() of a consumer that is in its group";
        throw new OttlaError("ILLEGAL_GENERATION", message, { field: "group" });
      }
      const commits = parsed.map((each) => ({
        ...each,
        metadata: each.metadata ?? "",
        leaderEpoch: NONE,
        topicId: notedTopicId(group, each.topic, each.partition),
      }));
      this.addOffsets(commits, parseGroup(group, "group"));
    } catch (thrown) {
      this.fail(toOttlaError(thrown));
      throw thrown;
    }
  };

  addOffsets(commits: readonly CommitOffsetMessage[], group: TransactionGroup): void {
    if (commits.length === 0) return;
    // The first generation is kept, because the group checks every offset against one generation.
    const entry = this.groups.get(group.groupId) ?? { group, offsets: new Map() };
    for (const commit of commits) entry.offsets.set(`${commit.topic}/${commit.partition}`, commit);
    this.groups.set(group.groupId, entry);
  }

  /** Dooms the transaction. Later sends are refused. */
  fail(error: OttlaError): void {
    if (this.#failure !== undefined) return;
    this.#failure = error;
    this.#onFailure(error);
  }

  /** Refuses further sends. Resolves when all earlier ones have succeeded or failed. */
  seal(): Promise<void> {
    this.#isSealed = true;
    if (this.#pendingCount === 0) return Promise.resolve();
    return new Promise((resolve) => {
      this.#onSettled = resolve;
    });
  }

  #refusal(): Promise<never> | undefined {
    if (this.#failure !== undefined) {
      // The transaction's own promise reports the failure.
      const refused = Promise.reject(this.#failure);
      refused.catch(() => undefined);
      return refused;
    }
    return this.#isSealed ? Promise.reject(endedError()) : undefined;
  }

  #track<Result>(sent: Promise<Result>, recordsCount: number): Promise<Result> {
    this.#recordsCount += recordsCount;
    this.#pendingCount++;
    this.lastSend = sent;
    sent.then(this.#onSent, this.#onSendFailed);
    return sent;
  }

  readonly #onSent = (): void => {
    if (--this.#pendingCount === 0) this.#onSettled?.();
  };

  readonly #onSendFailed = (thrown: unknown): void => {
    this.fail(toOttlaError(thrown));
    this.#onSent();
  };
}

function endedError(): OttlaError {
  const message = "the transaction has ended; use it only until its callback returns";
  return new OttlaError("INVALID_ARGUMENT", message, { field: "transaction" });
}
