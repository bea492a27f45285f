/** `--delay` and `--at`, which `ottla produce` and `ottla schedule create` share. */
import { type Command, InvalidArgumentError, Option } from "commander";
import { isoTime } from "../../core/base/iso-time.ts";
import { durationMs } from "../../core/base/quantities.ts";
import { SCHEDULE_LIMITS } from "../../core/model/schedules.ts";
import { UNIT_NAMES } from "../records/positions.ts";

export interface TimingOptions {
  readonly delay?: number;
  readonly at?: number;
  readonly confirm?: boolean;
}

export function withTiming(command: Command): Command {
  return command
    .addOption(
      new Option("--delay <duration>", "deliver after this time, such as 10m or 1h30m")
        .argParser(delay)
        .conflicts("at"),
    )
    .option(
      "--at <time>",
      "deliver at this ISO-8601 time (UTC without a zone), or @milliseconds",
      time,
    )
    .option("--confirm", "write it although --at has passed, or a schedule's topic does not exist");
}

/** The fields of a record. Empty without either option. */
export function timingOf({ at, delay }: TimingOptions): { delayMs?: number; deliverAt?: number } {
  if (delay !== undefined) return { delayMs: delay };
  return at === undefined ? {} : { deliverAt: at };
}

function delay(text: string): number {
  const ms = durationMs(text);
  if (ms !== undefined && ms <= SCHEDULE_LIMITS.aheadMs) return ms;
  throw new InvalidArgumentError(
    `It must be a duration of at most ten years, such as 10m. The units are ${UNIT_NAMES}.`,
  );
}

function time(text: string): number {
  const isIso = /^\d{4}-\d{2}-\d{2}(?:T.+)?$/.test(text);
  const ms = /^@\d{1,15}$/.test(text) ? Number(text.slice(1)) : isIso ? isoTime(text) : Number.NaN;
  if (ms >= SCHEDULE_LIMITS.earliestAtMs && ms <= Date.now() + SCHEDULE_LIMITS.aheadMs) return ms;
  throw new InvalidArgumentError(
    "It must be an ISO-8601 time such as 2027-01-31T12:00:00Z, or @milliseconds since 1970, after 2001 and at most ten years ahead.",
  );
}
