/** Writes records that could not be processed to a dead-letter topic. */
import { isDeduplicationHeader } from "../../core/model/deduplication.ts";
import { OttlaError } from "../../core/model/errors.ts";
import { LIMITS } from "../../core/model/limits.ts";
import { describeValue } from "../arguments.ts";
import { closedError } from "../errors.ts";
import { CLIENT_OPTION_KEYS, type ClientOptions } from "../options.ts";
import { Producer, type ProducerRecord } from "../producer/producer.ts";
import type { RawRecord } from "./core/messages.ts";

const PREFIX = "ottla.dlq.";
const ERROR_CHARACTERS = 1_000;

export class DeadLetters {
  readonly #options: ClientOptions;
  readonly #groupId: string | undefined;
  #producer: Producer | undefined;
  #closed = false;

  constructor(options: ClientOptions, groupId: string | undefined) {
    this.#options = innerClientOptions(options);
    this.#groupId = groupId;
  }

  /** Resolves when all in-sync replicas have the dead letter. */
  async send(topic: string, raw: RawRecord, error: unknown, attempts: number): Promise<void> {
    if (this.#closed) throw closedError("consumer");
    // The dead-letter topic's own limit decides which records are too large.
    this.#producer ??= new Producer({ ...this.#options, maxRequestSize: LIMITS.batchBytes });
    await this.#producer.send(deadLetterOf(topic, raw, { group: this.#groupId, error, attempts }));
  }

  /** Does not wait. The record of an unacknowledged dead letter is delivered again. */
  async close(): Promise<void> {
    this.#closed = true;
    await this.#producer?.close({ timeoutMs: 0 });
  }
}

/** The options for a client that works on behalf of another. */
export function innerClientOptions(options: ClientOptions): ClientOptions {
  const keys = Object.keys(CLIENT_OPTION_KEYS) as (keyof ClientOptions)[];
  const shared = Object.fromEntries(keys.map((key) => [key, options[key]]));
  // Tracing would replace a dead letter's own trace headers.
  return { ...shared, bootstrapServers: options.bootstrapServers, openTelemetry: undefined };
}

interface Failure {
  readonly group: string | undefined;
  readonly error: unknown;
  readonly attempts: number;
}

/** It has no timestamp, because retention could delete a record with the original one at once. */
export function deadLetterOf(
  topic: string,
  raw: RawRecord,
  { attempts, error, group }: Failure,
): ProducerRecord {
  const cause = {
    topic: raw.topic,
    partition: raw.partition,
    offset: raw.offset,
    timestamp: raw.timestamp,
    target: topic,
    group,
    attempts,
    "error.name": errorName(error)?.slice(0, ERROR_CHARACTERS),
    "error.message": errorMessage(error).slice(0, ERROR_CHARACTERS),
  };
  const headers = [
    // A replayed dead letter that fails again carries only its latest cause.
    ...raw.headers.filter((each) => !each.key.startsWith(PREFIX) && !isDeduplicationHeader(each)),
    ...Object.entries(cause)
      .filter(([, value]) => value !== undefined)
      .map(([name, value]) => ({ key: `${PREFIX}${name}`, value: String(value) })),
  ];
  return { topic, key: raw.key, value: raw.value, headers };
}

function errorName(error: unknown): string | undefined {
  if (error instanceof OttlaError) return error.code;
  const name = (error as Partial<Error> | null | undefined)?.name;
  return typeof name === "string" ? name : undefined;
}

export function errorMessage(error: unknown): string {
  const message = (error as Partial<Error> | null | undefined)?.message ?? error;
  return typeof message === "string" ? message : describeValue(message);
}
