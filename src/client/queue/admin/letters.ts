/**
 * Finds a queue's dead letters. Which ones were sent back or discarded is stored as offsets of the consumer group
 * `<group>.redrive`: all below the offset, and those that its metadata lists.
 */

import type { Compression } from "../../../core/model/compression.ts";
import {
  DEFAULT_TOPIC_PARTITION,
  defaultLetterTopic,
  MARKED_COUNT,
  markedOffsets,
} from "../../../core/model/dead-letters.ts";
import { isDeduplicationHeader } from "../../../core/model/deduplication.ts";
import { OttlaError, toOttlaError } from "../../../core/model/errors.ts";
import type { Timers } from "../../../ports/clock.ts";
import type { Random } from "../../../ports/random.ts";
import type { Admin } from "../../admin/admin.ts";
import type { CallOptions } from "../../admin/types.ts";
import type { RawRecord } from "../../consumer/core/messages.ts";
import { headerText } from "../../consumer/headers.ts";
import type { DeadJob, QueueDeadLetter } from "./types.ts";

export type Job = Pick<DeadJob, "key" | "value" | "headers"> & { readonly timestamp?: number };

export interface LetterRange {
  readonly topic: string;
  readonly partition: number;
  readonly from: number;
  /** Exclusive. */
  readonly to: number;
}

export interface QueueClients {
  readonly admin: Admin;
  readonly timers: Timers;
  readonly random: Random;
  readonly signal?: AbortSignal | undefined;
  /** False if the caller is known to lack the right. The brokers would audit the refused request. */
  allows(
    operation: "describe" | "describe-configs" | "read",
    type: "topic" | "group",
    name: string,
  ): boolean;
  /** Returns the range's first records, or none if it has none. */
  read(range: LetterRange): Promise<readonly RawRecord[]>;
  send(topic: string, job: Job, compression: Compression): Promise<unknown>;
}

/** The letters of one partition, from the first that may not have been sent back. */
export interface Backlog extends LetterRange {
  /** The partition's number in the ids of its letters. */
  readonly number: number;
  readonly topicId: string;
  readonly sent: Set<number>;
}

/** An offset of `<group>.redrive`. */
export interface Marks {
  readonly offset: number;
  readonly metadata: string;
}

/** The size of an offset's metadata. */
export const METADATA_BYTES = 4_096;
export const HEADER = "__dlq.errors.";

/**
 * The letters in the queue's topic, and those that its default topic has from before it named one.
 * Rejects at once if a partition has no leader.
 */
export async function backlogsOf(
  admin: Admin,
  groupId: string,
  topic: string | null,
  call: CallOptions = {},
): Promise<Backlog[]> {
  const own = defaultLetterTopic(groupId);
  if (topic === own) return await backlogsIn(admin, groupId, own, call);
  const [named, earlier] = await Promise.all([
    topic === null ? [] : backlogsIn(admin, groupId, topic, call),
    // A broker of release 0.6.0 knows no default topics, and hides the name under ACLs.
    backlogsIn(admin, groupId, own, call).catch(orIfDenied([])),
  ]);
  const first = topic === null ? 0 : DEFAULT_TOPIC_PARTITION;
  return [...named, ...earlier.map((one) => ({ ...one, number: first + one.partition }))];
}

export function marksGroupOf(queueId: string): string {
  return `${queueId}.redrive`;
}

export function orIfDenied<Value>(value: Value): (thrown: unknown) => Value {
  return (thrown) => {
    if (toOttlaError(thrown).code.endsWith("_AUTHORIZATION_FAILED")) return value;
    throw thrown;
  };
}

/** Includes the letters of others that share a named topic. */
export function deadCount(backlogs: readonly Backlog[]): number {
  return backlogs.reduce((sum, { from, sent, to }) => sum + to - from - sent.size, 0);
}

/** A missing topic has no letters. */
async function backlogsIn(
  admin: Admin,
  groupId: string,
  topic: string,
  call: CallOptions,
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
    admin.listGroupOffsets(marksGroupOf(groupId), { partitions, ...call }),
  ]);
  return ends.map(({ offset: to, partition }) => {
    const isOwn = (each: { readonly partition: number }): boolean => each.partition === partition;
    const from = starts.find(isOwn)?.offset ?? 0;
    const whole = { topic, topicId: described.id, partition, number: partition, from, to };
    return remaining(whole, marks.find(isOwn) ?? { offset: 0, metadata: "" });
  });
}

/** What the marks leave of a backlog. */
export function remaining(backlog: Omit<Backlog, "sent">, { metadata, offset }: Marks): Backlog {
  const from = Math.min(backlog.to, Math.max(backlog.from, offset));
  return { ...backlog, from, sent: markedOffsets(metadata, from, backlog.to) };
}

/** The offset and metadata that mark `sent` and all below `below`. Undefined if they are too many. */
export function marksOf(
  sent: ReadonlySet<number>,
  below: number,
  maxBytes = METADATA_BYTES,
): Marks | undefined {
  let offset = below;
  while (sent.has(offset)) offset++;
  const above = [...sent].filter((each) => each > offset).sort((left, right) => left - right);
  if (above.length > MARKED_COUNT) return undefined;
  const part = (one: number): string =>
    !sent.has(one - 1) ? `,${one}` : sent.has(one + 1) ? "" : `-${one}`;
  const metadata = above.map(part).join("").slice(1);
  return metadata.length > maxBytes ? undefined : { offset, metadata };
}

export async function* pagesOf(
  clients: Pick<QueueClients, "read">,
  range: LetterRange,
): AsyncIterable<readonly RawRecord[]> {
  for (let { from } = range; from < range.to;) {
    const page = await clients.read({ ...range, from });
    const last = page.at(-1);
    if (last === undefined) return;
    yield page;
    from = last.offset + 1;
  }
}

export function isDead(letter: RawRecord, groupId: string, { sent }: Backlog): boolean {
  return !sent.has(letter.offset) && isOf(letter, groupId);
}

export function isOf(letter: RawRecord, groupId: string): boolean {
  return headerText(letter, `${HEADER}group`) === groupId;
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
  return {
    key,
    value,
    headers: headers.filter(
      (header) => !header.key.startsWith(HEADER) && !isDeduplicationHeader(header),
    ),
  };
}
