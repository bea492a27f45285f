/** What transactions change about a group's lag: markers do not count, and open transactions block. */
import { pendingProducerIdIn } from "../../core/model/error-sentences.ts";
import { toOttlaError } from "../../core/model/errors.ts";
import type { TopicPartition } from "../consumer/types.ts";
import type { Admin } from "./admin.ts";
import { keyOf } from "./log-offsets.ts";
import type { TransactionListing } from "./transaction-admin.ts";
import type { OffsetQuery } from "./types.ts";

/** The oldest open transaction of a partition. Consumers that read committed wait at its start. */
export interface BlockingTransaction {
  readonly startOffset: number;
  readonly producerId: number;
  /** Null if no coordinator has an open transaction of this producer. */
  readonly transactionalId: string | null;
  /** Ms since 1970; null if unknown. */
  readonly startedAtMs: number | null;
  readonly timeoutMs: number | null;
}

/** A committed offset that is below the end of its partition. */
export interface Behind extends TopicPartition {
  readonly offset: number;
}

export interface Unread {
  /** The first offset, from the committed one on, that is not a marker or an aborted record. */
  readonly nextOffset: number;
  /** Set if the group has read everything before this transaction. */
  readonly blockedBy?: BlockingTransaction;
}

const PER_CALL_COUNT = 1_000;

/** Returns results in the order of `behind`. Without an answer, an offset stays as it is. */
export async function findUnread(
  admin: Admin,
  behind: readonly Behind[],
  timeoutMs: number,
  /** Naming a topic's open transaction needs Read on it. */
  mayRead: (topic: string) => boolean = () => true,
): Promise<readonly Unread[]> {
  const unread: Unread[] = [];
  for (let at = 0; at < behind.length; at += PER_CALL_COUNT) {
    const some = behind.slice(at, at + PER_CALL_COUNT);
    const unchanged = some.map(({ offset }) => ({ nextOffset: offset }));
    unread.push(...(await unlessUnavailable(ask(admin, some, timeoutMs, mayRead), unchanged)));
  }
  return unread;
}

async function ask(
  admin: Admin,
  behind: readonly Behind[],
  timeoutMs: number,
  mayRead: (topic: string) => boolean,
): Promise<Unread[]> {
  const list = (offsetOf: (each: Behind) => OffsetQuery["offset"], isCommitted: boolean) =>
    admin.listOffsets(
      behind.map((each) => ({ ...each, offset: offsetOf(each) })),
      { timeoutMs, isolationLevel: isCommitted ? "read_committed" : "read_uncommitted" },
    );
  const [starts, nexts, stables] = await Promise.all([
    list(() => "beginning", false),
    list(({ offset }) => ({ fromOffset: offset }), false),
    list(() => "end", true),
  ]);
  const unread = behind.map(({ offset }, index) => {
    // Records below the log start offset were never read, and still count as lag.
    const isDeleted = offset < (starts[index]?.offset ?? 0);
    return { nextOffset: isDeleted ? offset : Math.max(offset, nexts[index]?.offset ?? 0) };
  });
  const waiting = behind.filter(
    ({ topic }, index) =>
      (unread[index]?.nextOffset ?? 0) === stables[index]?.offset && mayRead(topic),
  );
  const blocking = await unlessUnavailable(oldestOpen(admin, waiting, timeoutMs), new Map());
  return unread.map((each, index) => {
    const blockedBy = blocking.get(keyOf(behind[index] as Behind));
    return blockedBy?.startOffset === each.nextOffset ? { ...each, blockedBy } : each;
  });
}

/** By the key of each partition that has an open transaction. */
export async function oldestOpen(
  admin: Admin,
  partitions: readonly TopicPartition[],
  timeoutMs: number,
): Promise<ReadonlyMap<string, BlockingTransaction>> {
  const distinct = [...new Map(partitions.map((each) => [keyOf(each), each])).values()];
  const oldest = (await admin.describeProducers(distinct, { timeoutMs })).flatMap((partition) =>
    partition.producers
      .flatMap(({ producerId, transactionStartOffset: startOffset }) =>
        startOffset === null ? [] : [{ name: keyOf(partition), producerId, startOffset }],
      )
      .sort((left, right) => left.startOffset - right.startOffset)
      .slice(0, 1),
  );
  if (oldest.length === 0) return new Map();
  const producerIds = [...new Set(oldest.map(({ producerId }) => producerId))];
  const listed = await unlessUnavailable(admin.listTransactions({ producerIds, timeoutMs }), []);
  return new Map(
    oldest.map(({ name, producerId, startOffset }) => {
      const open = listed.find(
        (each) => each.producerId === producerId && each.startTimestampMs !== null,
      );
      const known = {
        transactionalId: open?.transactionalId ?? null,
        startedAtMs: open?.startTimestampMs ?? null,
        timeoutMs: open?.timeoutMs ?? null,
      };
      return [name, { startOffset, producerId, ...known }];
    }),
  );
}

/**
 * Returns the open transaction that has offsets of the group pending. A consumer cannot get the
 * committed offset of such a partition, so it does not start to read there.
 */
export async function findOffsetsHolder(
  admin: Admin,
  groupId: string,
  timeoutMs: number,
): Promise<TransactionListing | undefined> {
  const states = ["Ongoing", "PrepareCommit", "PrepareAbort"] as const;
  const open = await unlessUnavailable(admin.listTransactions({ states, timeoutMs }), []);
  if (open.length === 0) return undefined;
  const refusal = await admin
    .listGroupOffsets(groupId, { requireStable: true, timeoutMs })
    .then(() => undefined, toOttlaError);
  if (refusal?.code !== "UNSTABLE_OFFSET_COMMIT") return undefined;
  const holderId = pendingProducerIdIn(refusal.message);
  return open.find(({ producerId }) => producerId === holderId);
}

/** An outage or a missing right must not hide the rest of the report. */
async function unlessUnavailable<Result>(work: Promise<Result>, fallback: Result): Promise<Result> {
  try {
    return await work;
  } catch (thrown) {
    const { code, retriable } = toOttlaError(thrown);
    if (retriable || code === "TOPIC_AUTHORIZATION_FAILED") return fallback;
    throw thrown;
  }
}
