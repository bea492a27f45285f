/** The options of `ottla produce` for deduplication. */
import { type Command, InvalidArgumentError } from "commander";
import type { Deduplication } from "../../client/index.ts";
import { durationMs } from "../../core/base/quantities.ts";
import {
  DEDUPLICATION_LIMITS,
  DEFAULT_REQUEST_TTL_MS,
  idInRequest,
  requestKeyProblem,
} from "../../core/model/deduplication.ts";
import { UsageError } from "../output.ts";
import { UNIT_NAMES } from "./positions.ts";

export interface DeduplicationOptions {
  readonly deduplicationId?: string;
  readonly deduplicationTtl?: number;
}

export function withDeduplication(command: Command): Command {
  return command
    .option(
      "--deduplication-id <id>",
      "name the input, so that a repeated run stores no record twice",
      id,
    )
    .option("--deduplication-ttl <duration>", "how long the id counts (default: 24h)", ttl);
}

export function checkDeduplication({
  deduplicationId,
  deduplicationTtl,
}: DeduplicationOptions): void {
  if (deduplicationTtl !== undefined && deduplicationId === undefined) {
    throw new UsageError("--deduplication-ttl requires --deduplication-id");
  }
}

/** The field of the input's record at `index`. Undefined without an id. */
export function deduplicationOf(
  { deduplicationId, deduplicationTtl: ttlMs = DEFAULT_REQUEST_TTL_MS }: DeduplicationOptions,
  index: number,
): { readonly deduplication: Deduplication } | undefined {
  if (deduplicationId === undefined) return undefined;
  return { deduplication: { id: idInRequest(deduplicationId, index), ttlMs } };
}

function id(text: string): string {
  const problem = requestKeyProblem(text);
  if (problem === undefined) return text;
  throw new InvalidArgumentError(`It must be ${problem}.`);
}

function ttl(text: string): number {
  const ms = durationMs(text);
  if (ms !== undefined && ms >= 1 && ms <= DEDUPLICATION_LIMITS.ttlMs) return ms;
  throw new InvalidArgumentError(
    `It must be a duration of 1ms to ten years, such as 10m. The units are ${UNIT_NAMES}.`,
  );
}
