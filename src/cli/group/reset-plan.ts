/** Parses the targets of `group reset-offsets`. */
import { InvalidArgumentError } from "commander";
import type { TopicScope } from "../../api/services/inspect/reset-plan.ts";
import { isoTime } from "../../core/base/iso-time.ts";

/** `TOPIC` or `TOPIC:0,1`. */
export function topicScope(text: string): TopicScope {
  const match = /^([^:,]+)(?::(\d{1,10}(?:,\d{1,10})*))?$/.exec(text);
  if (match === null) {
    throw new InvalidArgumentError(`"${text}" must be TOPIC, or TOPIC:PARTITION,PARTITION,...`);
  }
  const partitions = match[2]?.split(",").map(Number);
  return { topic: match[1] as string, partitions };
}

/** Parses ISO-8601 into ms since 1970. As in Kafka, a time without a zone is UTC. */
export function datetime(text: string): number {
  const shape = /^\d{4}-\d{2}-\d{2}T\d{2}:\d{2}(?::\d{2}(?:\.\d{1,9})?)?(?:Z|[+-]\d{2}:?\d{2})?$/;
  const timestampMs = shape.test(text) ? isoTime(text) : Number.NaN;
  if (timestampMs >= 0) return timestampMs;
  throw new InvalidArgumentError(
    `"${text}" must be an ISO-8601 time such as 2026-01-31T12:00:00.000; without a zone it is UTC.`,
  );
}

const DAY_SECONDS = 86_400;

/** ISO-8601, `PnDTnHnMnS`. In ms. */
export function duration(text: string): number {
  const match = /^P(?:(\d+)D)?(?:T(?:(\d+)H)?(?:(\d+)M)?(?:(\d+(?:\.\d{1,9})?)S)?)?$/.exec(text);
  const parts = match?.slice(1) ?? [];
  const isEmpty = parts.every((part) => part === undefined) || text.endsWith("T");
  const [days = 0, hours = 0, minutes = 0, seconds = 0] = parts.map((part) => Number(part ?? 0));
  const ms = Math.round((days * DAY_SECONDS + hours * 3_600 + minutes * 60 + seconds) * 1_000);
  if (!isEmpty && Number.isSafeInteger(ms)) return ms;
  throw new InvalidArgumentError(
    `"${text}" must be an ISO-8601 duration such as PT30M, P1D or P1DT2H30M.`,
  );
}
