/** The position of a read, which the client holds so that any broker can continue it. */
import { OttlaError } from "../../../../core/model/errors.ts";
import { GATEWAY_LIMITS } from "../limits.ts";

export type Order = "oldest" | "newest";

export interface Cursor {
  /** It gets a suffix that changes whenever the topic loses committed records. */
  readonly topicId: string;
  readonly order: Order;
  /** Whether the read covers the whole topic, including partitions that are added later. */
  readonly wholeTopic: boolean;
  /**
   * By partition. Oldest first, it is the next offset to read. Newest first, the next record lies
   * below it. It is null if the partition has had no leader since the read began.
   */
  readonly positions: ReadonlyMap<number, number | null>;
  /** The read began within the log, so where a partition without a position starts is unknown. */
  readonly lacksStarts: boolean;
}

const SHAPE = /^1([on])([wsWS])\.([\w-]{1,64})((?:\.(?:[\da-z]{1,6}_)?[\da-z]{0,11})+)$/;

/**
 * `1`, the order, the scope (a capital if starts are lacking), the topic id, and the offsets in base 36. A
 * partition's number is written only if it does not follow the previous one. No character needs escaping in a URL.
 */
export function encodeCursor(cursor: Cursor): string {
  const { order, positions, topicId, wholeTopic } = cursor;
  const scope = wholeTopic ? "w" : "s";
  const isLacking = cursor.lacksStarts && [...positions.values()].includes(null);
  let text = `1${order[0]}${isLacking ? scope.toUpperCase() : scope}.${topicId}`;
  let expected = 0;
  for (const [partition, offset] of positions) {
    const number = partition === expected ? "" : `${partition.toString(36)}_`;
    text += `.${number}${offset?.toString(36) ?? ""}`;
    expected = partition + 1;
  }
  return text;
}

/** Throws INVALID_REQUEST. */
export function decodeCursor(text: string): Cursor {
  const [, order, scope, topicId, list] = SHAPE.exec(text) ?? [];
  const parts = list?.slice(1).split(".") ?? [];
  if (topicId === undefined || parts.length > GATEWAY_LIMITS.partitionsCount) throw malformed();
  const positions = new Map<number, number | null>();
  let partition = -1;
  for (const part of parts) {
    const [offset = "", number] = part.split("_").reverse();
    partition = number === undefined ? partition + 1 : Number.parseInt(number, 36);
    const position = offset === "" ? null : Number.parseInt(offset, 36);
    if (!Number.isSafeInteger(position ?? 0)) throw malformed();
    positions.set(partition, position);
  }
  return {
    topicId,
    order: order === "o" ? "oldest" : "newest",
    wholeTopic: scope === "w" || scope === "W",
    lacksStarts: scope === "W" || scope === "S",
    positions,
  };
}

function malformed(): OttlaError {
  const message = "cursor is malformed; pass the cursor of an earlier response unchanged";
  return new OttlaError("INVALID_REQUEST", message, { field: "cursor" });
}
