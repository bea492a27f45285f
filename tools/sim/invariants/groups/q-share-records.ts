/** Q1 to Q4 and Q7 to Q9 for one share group, judged by what enters and leaves the partitions' leaders. */

import { text } from "../../../../src/core/base/bytes.ts";
import type { MetadataImage } from "../../../../src/core/metadata/image.ts";
import { defaultLetterTopic } from "../../../../src/core/model/dead-letters.ts";
import { NONE, type Offset, partitionKey } from "../../../../src/core/model/ids.ts";
import {
  ACKNOWLEDGE,
  type AcknowledgementBatch,
  runsOf,
} from "../../../../src/core/share-partition/acknowledgements.ts";
import type { ShareResult } from "../../../../src/server/queues/share/share-api.ts";
import type { ShareConnection } from "../../../../src/server/queues/share/share-connection.ts";
import { endOf } from "../../observers/logs/observed-transactions.ts";
import { recordsOfBatch } from "../../observers/logs/offsets-log.ts";
import { wholeLogs } from "../../observers/logs/whole-logs.ts";
import {
  type Invariant,
  partitionByKey,
  type RunContext,
  type ShareCall,
} from "../../observers/run-context.ts";
import { Attempts } from "./q-share-attempts.ts";

export interface QueueNames {
  readonly groupId: string;
  readonly topic: string;
  /** The queue's letters may be in this topic or in its default one. */
  readonly deadLetterTopic: string;
}

interface Letter {
  readonly offset: Offset;
  readonly count: number;
  readonly value: Uint8Array | null;
}

/** A member on one broker process. */
interface Holder {
  readonly memberId: string;
  /** The step at which its session last ended, which releases its locks. */
  endedStep: number;
}

interface Called {
  /** Orders calls and answers, which may share a virtual millisecond. */
  readonly step: number;
  /** The broker's monotonic clock, on which its locks expire. It may drift. */
  readonly clock: { readonly monotonicMs: number };
  readonly atMs: number;
  readonly holder: Holder;
  readonly isWorker: boolean;
  /** The deliveries that it releases. */
  readonly released: { readonly key: string; readonly delivery: { isReleased: boolean } }[];
}

interface Lock {
  readonly called: Called;
  readonly leaderEpoch: number;
  /** The lock lasts at least until then. */
  untilMs: number;
}

interface RecordState {
  readonly attempts: Attempts;
  lock?: Lock | undefined;
  /** An acknowledgement that found no live lock. It ends one whose fetch is still to be answered. */
  early?: Called;
  /** Acceptances that were sent and not refused. */
  acceptancesCount: number;
  confirmed?: {
    readonly type: number;
    readonly step: number;
    readonly leaderEpoch: number;
    readonly id: number | undefined;
  };
}

export class ShareRecordInvariants implements Invariant {
  /** Turns on Q7. Set it while every leader change is planned and no worker dies. */
  expectsHandovers = false;
  readonly #context: RunContext;
  readonly #names: QueueNames;
  readonly #records = new Map<string, RecordState>();
  readonly #holders = new Map<string, Holder>();
  readonly #calls = new WeakMap<ShareCall, Called>();
  readonly #connections = new WeakSet<ShareConnection>();
  #step = 0;

  constructor(context: RunContext, names: QueueNames) {
    this.#context = context;
    this.#names = names;
  }

  /** The group's offsets were reset, so its records may be delivered again. */
  reset(): void {
    this.#records.clear();
  }

  isAccepted(key: string, offset: Offset): boolean {
    return this.#record(key, offset).confirmed?.type === ACKNOWLEDGE.accept;
  }

  onShareCall(call: ShareCall): void {
    const { connection, groupId, memberId, partitions, sessionEpoch } = call.request;
    if (groupId !== this.#names.groupId) return;
    const name = `${memberId} ${call.where.node}.${call.where.boot}`;
    const holder = this.#holders.get(name) ?? { memberId, endedStep: 0 };
    this.#holders.set(name, holder);
    const clock = this.#context.incarnationOf(call.where.node)?.node.clock;
    if (clock === undefined) return;
    const isWorker = call.request.isWorker === true;
    const released: Called["released"] = [];
    const atMs = clock.monotonicMs;
    const called = { step: ++this.#step, clock, atMs, holder, isWorker, released };
    this.#calls.set(call, called);
    const end = (): void => {
      holder.endedStep = ++this.#step;
    };
    if (sessionEpoch === NONE) end();
    if (!this.#connections.has(connection)) connection.onClose(end);
    this.#connections.add(connection);
    for (const { acknowledgements, partition, topicId } of partitions) {
      for (const [offset, type, isUncounted] of eachOffset(acknowledgements)) {
        const key = partitionKey(topicId, partition);
        const record = this.#record(key, offset);
        const delivery = record.attempts.latestOf(memberId);
        const isRelease = type === ACKNOWLEDGE.release;
        if (delivery !== undefined) {
          delivery.hasRun ||= type === ACKNOWLEDGE.start || (isRelease && !isUncounted);
          if (isRelease) released.push({ key, delivery });
        }
        if (type === ACKNOWLEDGE.accept) record.acceptancesCount++;
        if (type >= ACKNOWLEDGE.renew) continue;
        const isOwn = record.lock?.called.holder.memberId === memberId;
        if (!isOwn || !isLive(record.lock)) record.early = called;
        if (isOwn) record.lock = undefined;
      }
    }
  }

  onShareAnswer(call: ShareCall, result: ShareResult, image: MetadataImage): void {
    const called = this.#calls.get(call);
    if (called === undefined) return;
    const untilMs = called.atMs + result.lockDurationMs + (result.lockGraceMs ?? 0);
    for (const { acknowledgements, id, partition, topicId } of call.request.partitions) {
      const key = partitionKey(topicId, partition);
      const answer = result.partitions.find(
        (one) => partitionKey(one.topicId, one.partition) === key,
      );
      const error = answer?.acknowledgeError;
      const isRefused = answer === undefined || error?.code === "INVALID_RECORD_STATE";
      for (const one of called.released) {
        if (one.key === key && !isRefused && error === undefined) one.delivery.isReleased = true;
      }
      for (const [offset, type] of eachOffset(acknowledgements)) {
        const record = this.#record(key, offset);
        if (isRefused && type === ACKNOWLEDGE.accept) record.acceptancesCount--;
        if (isRefused || error !== undefined || type === ACKNOWLEDGE.release) continue;
        const leaderEpoch = epochOf(call.image, key);
        const isHeld = record.lock?.called.holder.memberId === called.holder.memberId;
        if (type < ACKNOWLEDGE.renew) this.#confirm(key, offset, type, leaderEpoch, id);
        else if (type === ACKNOWLEDGE.renew && isHeld)
          record.lock = { called, leaderEpoch, untilMs };
      }
    }
    for (const { acquired, partition, topicId } of result.partitions) {
      const key = partitionKey(topicId, partition);
      // If the epoch changed during the fetch, it is not known which leader answered.
      const isKnown = epochOf(image, key) === epochOf(call.image, key);
      const leaderEpoch = isKnown ? epochOf(image, key) : NONE;
      for (const range of acquired) {
        for (let offset = range.firstOffset; offset <= range.lastOffset; offset++) {
          this.#acquire(key, offset, { called, leaderEpoch, untilMs });
          const { attempts } = this.#record(key, offset);
          const broken = attempts.deliver(called.holder.memberId, called.isWorker, range);
          if (broken) this.#fail(broken, key, offset, `is delivered as ${JSON.stringify(range)}`);
        }
      }
    }
  }

  /** The offsets in the partition that have a dead letter, in the order of the letters. */
  deadLetters(partition: number): readonly Offset[] {
    return this.letters(partition).map(({ offset }) => offset);
  }

  /** The same, with each record's delivery count and value. */
  letters(partition: number): readonly Letter[] {
    const { deadLetterTopic, groupId } = this.#names;
    return [deadLetterTopic, defaultLetterTopic(groupId)]
      .flatMap((topic) => wholeLogs(this.#context, topic))
      .flatMap(({ batches }) => batches.flatMap(({ bytes }) => recordsOfBatch(bytes)))
      .flatMap(({ headers, value: job }) => {
        const number = (name: string): number => {
          const value = headers.find(({ key }) => key === `__dlq.errors.${name}`)?.value;
          return value ? Number(text(value)) : NONE;
        };
        return number("partition") === partition
          ? [{ offset: number("offset"), count: number("delivery.count"), value: job }]
          : [];
      });
  }

  /** Q3 and Q4. The group must have finished every record that is not aborted, and none may have been removed. */
  checkDrained(): void {
    for (const { batches, key, partition } of wholeLogs(this.#context, this.#names.topic)) {
      const dead = new Map(this.letters(partition).map(({ offset, value }) => [offset, value]));
      const fold = this.#context.transactions.after(key, batches.at(-1));
      const readable = batches.filter(
        ({ producerId, baseOffset }) =>
          endOf(fold, producerId, baseOffset)?.marker.committed !== false,
      );
      for (const { offset, value } of readable.flatMap(({ bytes }) => recordsOfBatch(bytes))) {
        if (!dead.has(offset) && this.#record(key, offset).acceptancesCount === 0) {
          this.#fail("Q3 every record is accepted or dead-lettered", key, offset, "is neither");
        }
        if (dead.has(offset) && dead.get(offset)?.join() !== value?.join()) {
          this.#fail(
            "Q3 every record is accepted or dead-lettered",
            key,
            offset,
            "is not in its letter",
          );
        }
        if (dead.has(offset) && this.isAccepted(key, offset)) {
          this.#fail("Q4 an accepted record has no dead letter", key, offset, "has one");
        }
      }
    }
  }

  #confirm(
    key: string,
    offset: Offset,
    type: number,
    leaderEpoch: number,
    id: number | undefined,
  ): void {
    const record = this.#record(key, offset);
    if (id !== undefined && record.confirmed?.id === id) return;
    if (record.confirmed !== undefined) {
      this.#fail("Q2 a confirmed outcome is final", key, offset, "is finished a second time");
    }
    record.confirmed = { type, step: ++this.#step, leaderEpoch, id };
  }

  #acquire(key: string, offset: Offset, next: Lock): void {
    const record = this.#record(key, offset);
    const { confirmed, early, lock } = record;
    const { holder, step } = next.called;
    // A replaced leader delivers for up to a second after the coordinator's last answer to it.
    const isReplaced = next.leaderEpoch < (confirmed?.leaderEpoch ?? NONE);
    if (confirmed !== undefined && confirmed.step < step && !isReplaced) {
      const detail = `is delivered to ${holder.memberId} in leader epoch ${next.leaderEpoch}, and was finished in ${confirmed.leaderEpoch}`;
      this.#fail("Q2 a confirmed outcome is final", key, offset, detail);
    }
    if (
      lock &&
      isLive(lock) &&
      lock.leaderEpoch === next.leaderEpoch &&
      next.leaderEpoch !== NONE
    ) {
      const detail = `is delivered to ${holder.memberId} while ${lock.called.holder.memberId} holds it`;
      this.#fail("Q1 a record has one live lock", key, offset, detail);
    }
    if (
      this.expectsHandovers &&
      lock?.called.isWorker &&
      lock.called.clock.monotonicMs < lock.untilMs
    ) {
      const detail = `is delivered to ${holder.memberId} while ${lock.called.holder.memberId} works on it`;
      this.#fail("Q7 a worker's lock outlives a planned leader change", key, offset, detail);
    }
    record.lock = early?.holder === holder && early.step > step ? undefined : next;
  }

  #record(key: string, offset: Offset): RecordState {
    const record = this.#records.get(`${key}:${offset}`) ?? {
      acceptancesCount: 0,
      attempts: new Attempts(),
    };
    this.#records.set(`${key}:${offset}`, record);
    return record;
  }

  #fail(invariant: string, key: string, offset: Offset, detail: string): void {
    this.#context.fail(invariant, `${key}:${offset} ${detail}`);
  }
}

function isLive(lock: Lock | undefined): boolean {
  return (
    lock !== undefined &&
    lock.called.holder.endedStep < lock.called.step &&
    lock.called.clock.monotonicMs < lock.untilMs
  );
}

function epochOf(image: MetadataImage, key: string): number {
  return partitionByKey(image, key)?.leaderEpoch ?? NONE;
}

function* eachOffset(
  batches: readonly AcknowledgementBatch[],
): Iterable<[Offset, number, boolean]> {
  for (const { first, last, type, isUncounted = false } of runsOf(batches)) {
    for (let offset = first; offset <= last; offset++) yield [offset, type, isUncounted];
  }
}
