/** The public API for operating queues. */

import { OttlaError } from "../../../core/model/errors.ts";
import { LIMITS } from "../../../core/model/limits.ts";
import { Admin } from "../../admin/admin.ts";
import { parseGroupId } from "../../admin/group-config-arguments.ts";
import { Consumer } from "../../consumer/consumer.ts";
import type { RawRecord } from "../../consumer/core/messages.ts";
import { clientEnvironment } from "../../environment.ts";
import type { ClientOptions } from "../../options.ts";
import { Producer } from "../../producer/producer.ts";
import { arrayOf, integer, object, optional, string } from "../../shapes.ts";
import { jobOf, type LetterRange, letterOf, type QueueClients } from "./letters.ts";
import { describeQueue, listDeadLetters, setPaused } from "./operations.ts";
import { OwnLetters } from "./own-letters.ts";
import { discard, redrive } from "./redrive.ts";
import type {
  DeadLetterId,
  DeadLetterPage,
  DeadLettersOptions,
  DiscardOptions,
  DiscardResult,
  PauseResult,
  QueueDescription,
  RedriveOptions,
  RedriveResult,
} from "./types.ts";

const READ_MS = 30_000;

const parseLetters = arrayOf(
  object<DeadLetterId>({
    partition: integer(0, 0x7fff_ffff),
    offset: integer(0, Number.MAX_SAFE_INTEGER),
  }),
);

/**
 * Each method rejects with GROUP_ID_NOT_FOUND unless the group is a share group. The letters in a deleted
 * queue's default topic can still be listed, sent back and discarded.
 */
export class QueueAdmin implements AsyncDisposable {
  readonly #options: ClientOptions;
  readonly #clients: QueueClients;
  readonly #ownLetters = new OwnLetters();
  /** By compression. */
  readonly #producers = new Map<string, Producer>();

  constructor(options: ClientOptions) {
    this.#options = options;
    const admin = new Admin(options);
    const { random, timers } = clientEnvironment(options.environment, "", options);
    this.#clients = {
      admin,
      random,
      timers,
      allows: () => true,
      read: (range) => this.#read(range),
      send: (topic, job, compressionType) => {
        const own = {
          compressionType,
          allowAutoTopicCreation: false,
          maxRequestSize: LIMITS.letterBatchBytes,
        };
        const producer =
          this.#producers.get(compressionType) ?? new Producer({ ...options, ...own });
        this.#producers.set(compressionType, producer);
        return producer.send({ topic, ...job });
      },
    };
  }

  async describe(groupId: string): Promise<QueueDescription> {
    return await describeQueue(this.#clients, parseGroupId(groupId), this.#ownLetters);
  }

  /** One page of the dead letters that were not sent back, from all partitions, with their jobs. */
  async deadLetters(groupId: string, options: DeadLettersOptions = {}): Promise<DeadLetterPage> {
    refuseUnknown("deadLetters", options, ["limit", "cursor"]);
    return await listDeadLetters(this.#clients, parseGroupId(groupId), {
      limit: optional(integer(1, 1_000))(options?.limit, "limit") ?? 20,
      cursor: optional(string)(options?.cursor, "cursor"),
      show: (letter) => ({ ...letterOf(letter), ...jobOf(letter) }),
      bytesOf: ({ key, value }) => (key?.length ?? 0) + (value?.length ?? 0),
    });
  }

  /** Stops deliveries to every worker. Workers can still settle the jobs that they hold. */
  async pause(groupId: string): Promise<PauseResult> {
    return await setPaused(this.#clients, parseGroupId(groupId), true);
  }

  async resume(groupId: string): Promise<PauseResult> {
    return await setPaused(this.#clients, parseGroupId(groupId), false);
  }

  /**
   * Writes the jobs of dead letters to their topics again, where every group of the topic gets them. Concurrent
   * calls take turns, so they send each job once.
   */
  async redrive(groupId: string, options: RedriveOptions = {}): Promise<RedriveResult> {
    // A misspelt selection must not send every letter.
    refuseUnknown("redrive", options, ["letters", "before"]);
    const letters = optional(parseLetters)(options?.letters, "letters") ?? "all";
    const before = optional(string)(options?.before, "before");
    return await redrive(this.#clients, parseGroupId(groupId), { letters, before });
  }

  /** Gives dead letters up for good. They are no longer listed or counted, and retention removes them. */
  async discard(groupId: string, options: DiscardOptions): Promise<DiscardResult> {
    refuseUnknown("discard", options, ["letters", "before"]);
    const letters = options?.letters === "all" ? "all" : parseLetters(options?.letters, "letters");
    const before = optional(string)(options?.before, "before");
    return await discard(
      this.#clients,
      parseGroupId(groupId),
      { letters, before },
      this.#ownLetters,
    );
  }

  async close(): Promise<void> {
    await Promise.all([this.#clients.admin, ...this.#producers.values()].map((one) => one.close()));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #read({ from, partition, to, topic }: LetterRange): Promise<readonly RawRecord[]> {
    await using consumer = new Consumer({
      ...this.#options,
      autoOffsetReset: "earliest",
      isolationLevel: "read_uncommitted",
    });
    await consumer.assign([{ topic, partition, offset: from }]);
    for await (const { messages } of consumer.batches({ signal: AbortSignal.timeout(READ_MS) })) {
      return messages.filter(({ offset }) => offset < to);
    }
    // Silence must not pass for a range without letters, which would be counted as 0.
    if ((consumer.position({ topic, partition }) ?? from) >= to) return [];
    throw new OttlaError("REQUEST_TIMED_OUT", `the leader of ${topic}-${partition} did not answer`);
  }
}

function refuseUnknown(method: string, options: object, known: readonly string[]): void {
  const unknown = Object.keys(options ?? {}).find((key) => !known.includes(key));
  if (unknown === undefined) return;
  const message = `${unknown} is not an option of ${method}(); expected { ${known.join(", ")} }`;
  throw new OttlaError("INVALID_ARGUMENT", message, { field: unknown });
}
