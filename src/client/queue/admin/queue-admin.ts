/** The public API for operating queues. */
import { OttlaError } from "../../../core/model/errors.ts";
import { Admin } from "../../admin/admin.ts";
import { parseGroupId } from "../../admin/group-config-arguments.ts";
import { Consumer } from "../../consumer/consumer.ts";
import type { RawRecord } from "../../consumer/core/messages.ts";
import type { ClientOptions } from "../../options.ts";
import { Producer } from "../../producer/producer.ts";
import { arrayOf, integer, object, optional } from "../../shapes.ts";
import {
  describeQueue,
  type LetterRange,
  type QueueClients,
  redrive,
  setPaused,
} from "./operations.ts";
import type { DeadLetterId, QueueDescription, RedriveOptions, RedriveResult } from "./types.ts";

const READ_MS = 30_000;

const parseLetters = optional(
  arrayOf(
    object<DeadLetterId>({
      partition: integer(0, 0x7fff_ffff),
      offset: integer(0, Number.MAX_SAFE_INTEGER),
    }),
  ),
);

/** Each method rejects with GROUP_ID_NOT_FOUND unless the group is a share group. */
export class QueueAdmin implements AsyncDisposable {
  readonly #options: ClientOptions;
  readonly #clients: QueueClients;
  #producer: Producer | undefined;

  constructor(options: ClientOptions) {
    this.#options = options;
    this.#clients = {
      admin: new Admin(options),
      read: (range) => this.#read(range),
      send: (topic, records) => {
        this.#producer ??= new Producer({ ...options, allowAutoTopicCreation: false });
        return this.#producer.sendBatch(topic, records);
      },
    };
  }

  async describe(groupId: string): Promise<QueueDescription> {
    return await describeQueue(this.#clients, parseGroupId(groupId));
  }

  /** Stops deliveries to every worker. Workers can still settle the jobs that they hold. */
  async pause(groupId: string): Promise<void> {
    await setPaused(this.#clients.admin, parseGroupId(groupId), true);
  }

  async resume(groupId: string): Promise<void> {
    await setPaused(this.#clients.admin, parseGroupId(groupId), false);
  }

  /** Writes the jobs of dead letters to their topics again, where every group of the topic gets them. */
  async redrive(groupId: string, options: RedriveOptions = {}): Promise<RedriveResult> {
    // A misspelt selection must not send every letter.
    const [unknown] = Object.keys(options ?? {}).filter((key) => key !== "letters");
    if (unknown !== undefined) {
      const message = `${unknown} is not an option of redrive(); expected { letters }`;
      throw new OttlaError("INVALID_ARGUMENT", message, { field: unknown });
    }
    const letters = parseLetters(options?.letters, "letters");
    return await redrive(this.#clients, parseGroupId(groupId), letters);
  }

  async close(): Promise<void> {
    await Promise.all([this.#clients.admin.close(), this.#producer?.close()]);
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
    return [];
  }
}
