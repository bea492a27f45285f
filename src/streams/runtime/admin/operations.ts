/** The public functions that inspect applications and handle their kept records. They work while instances run. */
import { invalidArgument } from "../../../client/arguments.ts";
import { checkOptions } from "../../../client/check-options.ts";
import type { RawRecord } from "../../../client/consumer/core/messages.ts";
import { arrayOf, boolean, integer, oneOf, optional, string } from "../../../client/shapes.ts";
import { OttlaError, toOttlaError } from "../../../core/model/errors.ts";
import { KEPT_REASONS, type KeptReason } from "../../core/kept-records.ts";
import { Clients } from "../clients.ts";
import { CONNECTION_KEYS } from "../options.ts";
import { committedRecords } from "../state/committed-records.ts";
import { type ApplicationOptions, withClients } from "./application.ts";
import { list } from "./application-list.ts";
import { describe } from "./describe.ts";
import { change, listKept } from "./kept.ts";
import type { KeptSelection } from "./kept-change.ts";
import type {
  ApplicationDescription,
  ApplicationList,
  KeptChange,
  KeptRecordPage,
} from "./operations-types.ts";
import { type Operator, patient, type TopicRange } from "./operator.ts";

export type DescribeApplicationOptions = Omit<ApplicationOptions, "dryRun">;

export interface KeptRecordsOptions extends DescribeApplicationOptions {
  /** 1 to 1,000. Default 20. */
  readonly limit?: number | undefined;
  /** Continues after an earlier page. */
  readonly cursor?: string | undefined;
  /** Default: all reasons. */
  readonly reason?: KeptReason | undefined;
}

export interface DiscardKeptRecordsOptions extends DescribeApplicationOptions, KeptSelection {}

export interface RedriveKeptRecordsOptions extends DiscardKeptRecordsOptions {
  /** Also sends the records that other steps have processed, which those steps then count twice. Default false. */
  readonly partlyProcessed?: boolean | undefined;
}

const offset = integer(0, Number.MAX_SAFE_INTEGER);

/** Lists the streams applications that have a consumer group. */
export async function listApplications(
  options: Omit<DescribeApplicationOptions, "applicationId">,
): Promise<ApplicationList> {
  const known = { ...CONNECTION_KEYS, signal: true } as const;
  checkOptions(options, { call: "listApplications()", scope: "admin", known });
  return await withOperator(options, list);
}

/** Not public. */
export async function withOperator<Result>(
  options: Omit<DescribeApplicationOptions, "applicationId">,
  use: (operator: Operator) => Promise<Result>,
): Promise<Result> {
  const clients = new Clients(options);
  try {
    return await use(operatorOf(clients, options.signal ?? new AbortController().signal));
  } finally {
    await clients.close();
  }
}

/** Returns an application's instances, tasks and kept records. Rejects with GROUP_ID_NOT_FOUND. */
export function describeApplication(
  options: DescribeApplicationOptions,
): Promise<ApplicationDescription> {
  return operate(options, "describeApplication()", {}, (operator) =>
    describe(operator, options.applicationId),
  );
}

/** Returns one page of the kept records that were neither sent back nor discarded. */
export function keptRecords(options: KeptRecordsOptions): Promise<KeptRecordPage> {
  const known = { limit: true, cursor: true, reason: true } as const;
  return operate(options, "keptRecords()", known, (operator) =>
    listKept(operator, options.applicationId, {
      limit: optional(integer(1, 1_000))(options.limit, "limit") ?? 20,
      cursor: optional(string)(options.cursor, "cursor"),
      reason: optional(oneOf(...KEPT_REASONS))(options.reason, "reason"),
      show: (record) => record,
    }),
  );
}

/**
 * Writes kept records to the topics that they came from, each exactly once. A record that cannot be
 * sent stays, and the result says why. Rejects with PRODUCER_FENCED if a later call takes over.
 */
export function redriveKeptRecords(options: RedriveKeptRecordsOptions): Promise<KeptChange> {
  const known = { records: true, before: true, topicId: true, partlyProcessed: true } as const;
  return operate(options, "redriveKeptRecords()", known, (operator) =>
    change(operator, options.applicationId, {
      action: "redrive",
      ...selectionOf(options),
      partlyProcessed: optional(boolean)(options.partlyProcessed, "partlyProcessed"),
    }),
  );
}

/** Gives kept records up for good. They are deleted as soon as no older record stays. */
export function discardKeptRecords(options: DiscardKeptRecordsOptions): Promise<KeptChange> {
  const known = { records: true, before: true, topicId: true } as const;
  return operate(options, "discardKeptRecords()", known, (operator) =>
    change(operator, options.applicationId, { action: "discard", ...selectionOf(options) }),
  );
}

function selectionOf({ before, records, topicId }: KeptSelection): KeptSelection {
  const words = ["all", ...KEPT_REASONS];
  const isValid = Array.isArray(records) ? records.length > 0 : words.includes(records as string);
  if (!isValid)
    throw invalidArgument("records", records, `a list of offsets, or one of ${words.join(", ")}`);
  return {
    records: typeof records === "string" ? records : arrayOf(offset)(records, "records"),
    before: optional(offset)(before, "before"),
    topicId: optional(string)(topicId, "topicId"),
  };
}

function operate<Result>(
  options: DescribeApplicationOptions,
  call: string,
  known: Readonly<Record<string, true>>,
  use: (operator: Operator) => Promise<Result>,
): Promise<Result> {
  return withClients(options, { call, known }, (clients, signal) => {
    if ("dryRun" in options)
      throw new OttlaError("INVALID_ARGUMENT", `${call} has no option dryRun`, { field: "dryRun" });
    return use(operatorOf(clients, signal));
  });
}

function operatorOf(clients: Clients, signal: AbortSignal): Operator {
  const { admin, environment, options } = clients;
  const { clock, timers } = environment;
  const read = (range: TopicRange) => readRange(clients, range, signal);
  return { admin, options, clock, timers, signal, read, allows: () => true };
}

async function* readRange(
  clients: Clients,
  { from, partition, to: end, topic }: TopicRange,
  stop: AbortSignal,
): AsyncGenerator<readonly RawRecord[]> {
  const { timeoutMs } = patient({ options: clients.options, signal: stop });
  const silence = new AbortController();
  const signal = AbortSignal.any([stop, silence.signal]);
  const watch = () => clients.environment.timers.after(timeoutMs, () => silence.abort());
  let timer = watch();
  try {
    for (let start = from; ;) {
      try {
        for await (const records of committedRecords(
          clients,
          { topic, partition, start, end },
          signal,
        )) {
          timer.cancel();
          start = (records.at(-1)?.offset ?? start - 1) + 1;
          yield records;
          timer = watch();
        }
        return;
      } catch (thrown) {
        if (silence.signal.aborted)
          throw new OttlaError(
            "REQUEST_TIMED_OUT",
            `the leader of ${topic.name}-${partition} did not answer`,
          );
        if (toOttlaError(thrown).code !== "OFFSET_OUT_OF_RANGE") throw thrown;
        // Retention or another caller has deleted records meanwhile.
        const logStart = await clients.logStart(topic.name, partition, signal);
        if (logStart <= start) throw thrown;
        start = logStart;
      }
    }
  } finally {
    timer.cancel();
  }
}
