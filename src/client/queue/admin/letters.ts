/**
 * Finds a queue's dead letters. Which ones were sent back is stored as offsets of the consumer group
 * `<group>.redrive`: all below the offset, and those that its metadata lists.
 */
import type { Compression } from "../../../core/model/compression.ts";
import { OttlaError, toOttlaError } from "../../../core/model/errors.ts";
import type { Admin } from "../../admin/admin.ts";
import type { CallOptions } from "../../admin/types.ts";
import type { RawRecord } from "../../consumer/core/messages.ts";
import { headerText } from "../../consumer/headers.ts";
import type { DeadJob, QueueDeadLetter } from "./types.ts";

export type Job = Pick<DeadJob, "key" | "value" | "headers">;

export interface LetterRange {
  readonly topic: string;
  readonly partition: number;
  readonly from: number;
  /** Exclusive. */
  readonly to: number;
}

export interface QueueClients {
  readonly admin: Admin;
  /** Returns the range's first records, or none if it has none. */
  read(range: LetterRange): Promise<readonly RawRecord[]>;
  send(topic: string, job: Job, compression: Compression): Promise<unknown>;
}

/** The letters of one partition, from the first that may not have been sent back. */
export interface Backlog extends LetterRange {
  readonly sent: Set<number>;
}

export const HEADER = "__dlq.errors.";

/** A missing topic has no letters. Rejects at once if a partition has no leader. */
export async function backlogsOf(
  admin: Admin,
  groupId: string,
  topic: string,
  call: CallOptions = {},
): Promise<Backlog[]> {
  const [described] = await admin.describeTopics([topic], call).catch((thrown: unknown) => {
    if (toOttlaError(thrown).code === "UNKNOWN_TOPIC_OR_PARTITION") return [];
    throw thrown;
  });
  if (described === undefined) return [];
  const offline = described.partitions.find(({ leader }) => leader < 0);
  if (offline !== undefined) {
    throw new OttlaError("LEADER_NOT_AVAILABLE", `${topic}-${offline.partition} has no leader`);
  }
  const partitions = described.partitions.map((_, partition) => ({ topic, partition }));
  const [starts, ends, marks] = await Promise.all([
    admin.listOffsets(
      partitions.map((each) => ({ ...each, offset: "beginning" })),
      call,
    ),
    admin.listOffsets(
      partitions.map((each) => ({ ...each, offset: "end" })),
      call,
    ),
    admin.listGroupOffsets(`${groupId}.redrive`, { partitions, ...call }),
  ]);
  return ends.map(({ offset: to, partition }) => {
    const isOwn = (each: { readonly partition: number }): boolean => each.partition === partition;
    const marked = marks.find(isOwn);
    const from = Math.min(to, Math.max(starts.find(isOwn)?.offset ?? 0, marked?.offset ?? 0));
    const listed = (marked?.metadata.match(/\d+/g) ?? []).map(Number);
    return {
      topic,
      partition,
      from,
      to,
      sent: new Set(listed.filter((each) => from <= each && each < to)),
    };
  });
}

export async function mark(
  admin: Admin,
  groupId: string,
  { partition, sent, topic }: Backlog,
  below: number,
): Promise<void> {
  let offset = below;
  while (sent.has(offset)) offset++;
  const metadata = [...sent].filter((each) => each > offset).join();
  await admin.alterGroupOffsets(`${groupId}.redrive`, [{ topic, partition, offset, metadata }]);
}

export async function* pagesOf(
  clients: QueueClients,
  range: LetterRange,
): AsyncIterable<readonly RawRecord[]> {
  for (let { from } = range; from < range.to; ) {
    const page = await clients.read({ ...range, from });
    const last = page.at(-1);
    if (last === undefined) return;
    yield page;
    from = last.offset + 1;
  }
}

export function isDead(letter: RawRecord, groupId: string, { sent }: Backlog): boolean {
  return !sent.has(letter.offset) && headerText(letter, `${HEADER}group`) === groupId;
}

export function letterOf(record: RawRecord): QueueDeadLetter {
  const { offset, partition, timestamp } = record;
  const text = (name: string): string => headerText(record, HEADER + name) ?? "";
  const deliveryCount = Number.parseInt(text("delivery.count"), 10) || 0;
  return {
    partition,
    offset,
    timestamp,
    topic: text("topic"),
    deliveryCount,
    reason: text("message"),
  };
}

export function jobOf({ headers, key, value }: RawRecord): Job {
  return { key, value, headers: headers.filter((header) => !header.key.startsWith(HEADER)) };
}
