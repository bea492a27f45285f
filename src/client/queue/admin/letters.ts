/**
 * Finds a queue's dead letters. Which ones were sent back or discarded is stored as offsets of the consumer group
 * `<group>.redrive`: all below the offset, and those that its metadata lists.
 */

import type { Compression } from "../../../core/model/compression.ts";
import {
  defaultLetterTopic,
  MARKED_COUNT,
  markedOffsets,
} from "../../../core/model/dead-letters.ts";
import { isDeduplicationHeader } from "../../../core/model/deduplication.ts";
import { OttlaError, toOttlaError } from "../../../core/model/errors.ts";
import { NONE } from "../../../core/model/ids.ts";
import { LIMITS } from "../../../core/model/limits.ts";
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

/** The size of an offset's metadata. */
export const METADATA_BYTES = 4_096;
/** Each failed attempt means that another caller has stored its marks. */
const STORE_ATTEMPTS = 1_000;
export const HEADER = "__dlq.errors.";

/** Beside a named topic, the default one's partitions are numbered from here, which no topic reaches. */
const BESIDE_NAMED = LIMITS.partitionsPerTopicCount;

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
  const first = topic === null ? 0 : BESIDE_NAMED;
  return [...named, ...earlier.map((one) => ({ ...one, number: first + one.partition }))];
}

export function orIfDenied<Value>(value: Value): (thrown: unknown) => Value {
  return (thrown) => {
    if (toOttlaError(thrown).code.endsWith("_AUTHORIZATION_FAILED")) return value;
    throw thrown;
  };
}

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
    admin.listGroupOffsets(`${groupId}.redrive`, { partitions, ...call }),
  ]);
  return ends.map(({ offset: to, partition }) => {
    const isOwn = (each: { readonly partition: number }): boolean => each.partition === partition;
    const marked = marks.find(isOwn);
    const from = Math.min(to, Math.max(starts.find(isOwn)?.offset ?? 0, marked?.offset ?? 0));
    const sent = markedOffsets(marked?.metadata ?? "", from, to);
    return { topic, topicId: described.id, partition, number: partition, from, to, sent };
  });
}

/** The offset and metadata that mark `sent` and all below `below`. Undefined if they are too many. */
export function marksOf(
  sent: ReadonlySet<number>,
  below: number,
): { offset: number; metadata: string } | undefined {
  let offset = below;
  while (sent.has(offset)) offset++;
  const above = [...sent].filter((each) => each > offset).sort((left, right) => left - right);
  if (above.length > MARKED_COUNT) return undefined;
  // Release 0.3.0 reads single offsets only, so runs are written only where those do not fit.
  let metadata = above.slice(0, METADATA_BYTES).join();
  if (metadata.length > METADATA_BYTES) {
    const part = (one: number): string =>
      !sent.has(one - 1) ? `,${one}` : sent.has(one + 1) ? "" : `-${one}`;
    metadata = above.map(part).join("").slice(1);
  }
  return metadata.length > METADATA_BYTES ? undefined : { offset, metadata };
}

/** Adds marks to the stored ones. Writing over those would revive what a concurrent call has discarded. */
export async function addMarks(
  admin: Admin,
  groupId: string,
  { partition, topic }: Backlog,
  added: { readonly offset: number; readonly metadata: string },
): Promise<void> {
  const id = `${groupId}.redrive`;
  const partitions = [{ topic, partition }];
  for (let attempt = 1; ; attempt++) {
    const [stored] = await admin.listGroupOffsets(id, { partitions });
    const { metadata = "", offset = NONE } = stored ?? {};
    const below = Math.max(offset, added.offset);
    const both = [metadata, added.metadata].flatMap((one) => [
      ...markedOffsets(one, below, Infinity),
    ]);
    const marks = marksOf(new Set(both), below);
    if (marks === undefined) throw tooManyMarks();
    try {
      const replaces = { offset, metadata };
      return await admin.alterGroupOffsets(id, [{ topic, partition, ...marks, replaces }]);
    } catch (thrown) {
      const isOutdated = toOttlaError(thrown).code === "INVALID_UPDATE_VERSION";
      if (!isOutdated || attempt === STORE_ATTEMPTS) throw thrown;
    }
  }
}

export function tooManyMarks(): OttlaError {
  return new OttlaError(
    "INVALID_REQUEST",
    "too many letters of a partition were sent back or discarded ahead of an older one; choose that one too, or all",
    { field: "letters" },
  );
}

/** How many more letters fit into the marks, whichever of them are sent. */
export function markableCount({ sent, to }: Backlog, below: number): number {
  const usedBytes = marksOf(sent, below)?.metadata.length ?? METADATA_BYTES;
  return Math.floor((METADATA_BYTES - usedBytes) / `,${to}`.length);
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
  return {
    key,
    value,
    headers: headers.filter(
      (header) => !header.key.startsWith(HEADER) && !isDeduplicationHeader(header),
    ),
  };
}
