/**
 * The state of an import, which its client keeps. It has everything that decides a request's batches,
 * so any broker builds the same ones for a repeated request, and the leaders recognize them.
 */
import { OttlaError } from "../../../core/model/errors.ts";

export interface ImportCursor {
  /** A topic of the same name that was created later has none of the earlier parts. */
  readonly topicId: string;
  readonly producerId: number;
  /** Each request has an epoch of its own, so that its sequences start at 0 in every partition. */
  readonly epoch: number;
  readonly partitionsCount: number;
  readonly batchBytes: number;
}

export const LAST_EPOCH = 32_000;
const FORM = /^[\w-]{1,64}\.\d{1,15}(?:\.\d{1,9}){3}$/;

export function encodeImportCursor(cursor: ImportCursor): string {
  const { batchBytes, epoch, partitionsCount, producerId, topicId } = cursor;
  return [topicId, producerId, epoch, partitionsCount, batchBytes].join(".");
}

export function decodeImportCursor(text: string): ImportCursor {
  const [topicId = "", ...numbers] = text.split(".");
  const [producerId = 0, epoch = 0, partitionsCount = 0, batchBytes = 0] = numbers.map(Number);
  if (FORM.test(text) && epoch <= LAST_EPOCH && partitionsCount > 0) {
    return { topicId, producerId, epoch, partitionsCount, batchBytes };
  }
  throw badCursor(`is ${JSON.stringify(text.slice(0, 100))}`);
}

export function badCursor(problem: string): OttlaError {
  const message = `cursor ${problem}; expected the cursor of the import's previous response`;
  return new OttlaError("INVALID_REQUEST", message, { field: "cursor" });
}
