/** The options of `Streams` and `globalTable`. */
import { checkObject, checkOptional, invalidArgument } from "../../client/arguments.ts";
import { checkOptions, type KnownKeys } from "../../client/check-options.ts";
import {
  CLIENT_OPTION_KEYS,
  type ClientOptions,
  choiceOption,
  integerOption,
} from "../../client/options.ts";
import { TOPIC_NAME, TOPIC_NAME_ALLOWED } from "../../client/topic-name.ts";
import { COMPRESSIONS, type Compression } from "../../core/model/compression.ts";
import { OttlaError } from "../../core/model/errors.ts";
import { keptTopicOf } from "../core/kept-records.ts";

export type ConnectionOptions = Omit<ClientOptions, "openTelemetry">;

export interface GlobalTableOptions extends ConnectionOptions {
  /**
   * Keeps the table on disk here, so that it can exceed memory and survive restarts. Default: in
   * memory.
   */
  readonly stateDir?: string | undefined;
}

/** The part of `fetch` that forwards a query. */
export type QueryFetch = (
  url: string,
  init: { readonly signal: AbortSignal },
) => Promise<{ readonly status: number; text(): Promise<string> }>;

export interface StreamsOptions extends ConnectionOptions {
  /** Names the consumer group, and is the prefix of internal topics and transactional ids. */
  readonly applicationId: string;
  /** Each instance needs its own directory, and should keep it across restarts. */
  readonly stateDir: string;
  /** The URL of `handler`. Other instances need it to query this one's keys. */
  readonly advertisedUrl?: string | undefined;
  /** Forwards a query to another instance. Wrap `fetch` to add credentials. Default `fetch`. */
  readonly fetch?: QueryFetch | undefined;
  /** How long a query waits for its key's owner, in ms. Default 30,000. */
  readonly queryTimeoutMs?: number | undefined;
  /**
   * An existing topic for records that a codec or a step fails on. Default: such a record stops
   * the application.
   */
  readonly deadLetter?: { readonly topic: string } | undefined;
  /**
   * How long records wait for an input partition that gets no records, in ms. Raise it if producers
   * can fall behind each other by more than this and the grace period. Default 500.
   */
  readonly idleAfterMs?: number | undefined;
  /**
   * How long to wait for a streams application that writes an input and makes no progress on its own
   * input, in ms. Default 300,000.
   */
  readonly stoppedWriterTimeoutMs?: number | undefined;
  /**
   * How long a transaction takes in records, in ms. Results appear when it commits. Default: 100,
   * and up to 1,000 while the instance is behind its input.
   */
  readonly commitIntervalMs?: number | undefined;
  /**
   * The broker aborts a transaction that is open for longer, in ms. It limits async steps, and how
   * long a dead instance holds back readers of the output. Default 10,000.
   */
  readonly transactionTimeoutMs?: number | undefined;
  /**
   * The tasks of an instance that is silent for this long move to others, in ms. Default: 10,000, or
   * 5 s after its connection has closed, as when the process dies.
   */
  readonly sessionTimeoutMs?: number | undefined;
  /**
   * How long `close` keeps tasks with much state running while other instances restore them, in ms.
   * Default 20,000. With 0, their results pause for the restoration instead.
   */
  readonly handoverTimeoutMs?: number | undefined;
  /** Replicas of new internal topics. Default: the broker's `default.replication.factor`. */
  readonly replicationFactor?: number | undefined;
  /** Compresses results and internal topics. Default "none". */
  readonly compressionType?: Compression | undefined;
}

export interface Settings {
  readonly applicationId: string;
  readonly stateDir: string;
  /** "" if there is none. */
  readonly advertisedUrl: string;
  readonly fetch: QueryFetch;
  readonly queryTimeoutMs: number;
  readonly deadLetterTopic: string | undefined;
  readonly idleAfterMs: number;
  readonly stoppedWriterTimeoutMs: number;
  readonly commitIntervalMs: number;
  readonly maxCommitIntervalMs: number;
  readonly transactionTimeoutMs: number;
  readonly sessionTimeoutMs: number;
  readonly leavesWhenClosed: boolean;
  readonly handoverTimeoutMs: number;
  readonly replicationFactor: number | undefined;
  readonly compressionType: Compression;
}

const { openTelemetry: _, ...connectionKeys } = CLIENT_OPTION_KEYS;
export const CONNECTION_KEYS: KnownKeys<ConnectionOptions> = connectionKeys;
const TABLE_KEYS: KnownKeys<GlobalTableOptions> = { ...CONNECTION_KEYS, stateDir: true };
const STREAMS_KEYS: KnownKeys<StreamsOptions> = {
  ...TABLE_KEYS,
  applicationId: true,
  advertisedUrl: true,
  fetch: true,
  queryTimeoutMs: true,
  deadLetter: true,
  idleAfterMs: true,
  stoppedWriterTimeoutMs: true,
  commitIntervalMs: true,
  transactionTimeoutMs: true,
  sessionTimeoutMs: true,
  handoverTimeoutMs: true,
  replicationFactor: true,
  compressionType: true,
};
const APPLICATION_ID = /^[a-zA-Z0-9][\w.-]{0,99}$/;

export function checkGlobalTableOptions(options: GlobalTableOptions): void {
  checkOptions(options, { call: "globalTable()", scope: "admin", known: TABLE_KEYS });
  if (options.stateDir !== undefined) checkStateDir(options.stateDir);
}

/** Checks and completes the options. Throws INVALID_ARGUMENT. */
export function streamsSettings(options: StreamsOptions): Settings {
  if ((options as { lateRecords?: unknown } | undefined)?.lateRecords !== undefined) {
    const message = `lateRecords is no longer an option; remove it, and read late records from the topic ${keptTopicOf(options.applicationId)}, which the application creates`;
    throw new OttlaError("INVALID_ARGUMENT", message, { field: "lateRecords" });
  }
  checkOptions(options, { call: "new Streams()", scope: "admin", known: STREAMS_KEYS });
  const { advertisedUrl, applicationId, replicationFactor, stateDir } = options;
  checkApplicationId(applicationId);
  checkStateDir(stateDir);
  if (
    advertisedUrl !== undefined &&
    !(matches(/^https?:\/\/[^/@]+(\/|$)/, advertisedUrl) && URL.canParse(advertisedUrl))
  ) {
    throw invalidArgument(
      "advertisedUrl",
      advertisedUrl,
      "an http or https URL without credentials",
    );
  }
  checkOptional("fetch", options.fetch, "function");
  const duration = (
    name: keyof StreamsOptions & `${string}Ms`,
    fallback: number,
    min: number,
  ): number => integerOption(name, options[name], fallback, { min, max: 0x7fff_ffff });
  integerOption("replicationFactor", replicationFactor, 1, { min: 1, max: 0x7fff });
  return {
    applicationId,
    stateDir,
    advertisedUrl: advertisedUrl ?? "",
    fetch: options.fetch ?? ((url, init) => fetch(url, init)),
    queryTimeoutMs: duration("queryTimeoutMs", 30_000, 1),
    deadLetterTopic: topicOption("deadLetter", options.deadLetter),
    idleAfterMs: duration("idleAfterMs", 500, 0),
    stoppedWriterTimeoutMs: duration("stoppedWriterTimeoutMs", 300_000, 0),
    commitIntervalMs: duration("commitIntervalMs", 100, 0),
    maxCommitIntervalMs: duration("commitIntervalMs", 1_000, 0),
    transactionTimeoutMs: duration("transactionTimeoutMs", 10_000, 1_000),
    sessionTimeoutMs: duration("sessionTimeoutMs", 10_000, 1),
    handoverTimeoutMs: duration("handoverTimeoutMs", 20_000, 0),
    leavesWhenClosed: (options.sessionTimeoutMs ?? undefined) === undefined,
    replicationFactor,
    compressionType: choiceOption("compressionType", options.compressionType, "none", COMPRESSIONS),
  };
}

function topicOption(
  name: string,
  option: { readonly topic: string } | undefined,
): string | undefined {
  if (option === undefined) return undefined;
  checkObject(name, option, "{ topic }");
  if (matches(TOPIC_NAME, option.topic)) return option.topic;
  throw invalidArgument(`${name}.topic`, option.topic, TOPIC_NAME_ALLOWED);
}

export function checkApplicationId(applicationId: unknown): void {
  if (!matches(APPLICATION_ID, applicationId)) {
    const allowed = "1 to 100 characters of a-z A-Z 0-9 . _ -, starting with a letter or digit";
    throw invalidArgument("applicationId", applicationId, allowed);
  }
}

export function checkStateDir(stateDir: unknown): void {
  if (!matches(/^[^\0]+$/, stateDir))
    throw invalidArgument("stateDir", stateDir, "a directory's path");
}

function matches(pattern: RegExp, value: unknown): boolean {
  return typeof value === "string" && pattern.test(value);
}
