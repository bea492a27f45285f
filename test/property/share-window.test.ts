/** Random members, leader changes, compaction and retention, checked against a model of each record. */
import { expect, test } from "vitest";
import { Prng } from "../../src/core/base/prng.ts";
import type { SharePartitionState } from "../../src/core/model/share-state.ts";
import { ACKNOWLEDGE } from "../../src/core/share-partition/acknowledgements.ts";
import type { LogBatch } from "../../src/core/share-partition/window.ts";
import { acquireFrom, offsetsOf, windowOver } from "../support/share-window.ts";

interface Model {
  count: number;
  deathsCount?: number;
  startedMs?: number | undefined;
  probationMs?: number;
  isStarted?: boolean;
  lock?: { owner: string; deadlineMs: number } | undefined;
  outcome?: "accepted" | "dying" | "dead";
}

const WORKER = "c";
const OWNERS = ["a", "b", WORKER];
const END = 160;

/** The stored state without locks, suspicions and unsettled counts, for which no answer waits. */
function awaitedPart({ ranges, startOffset }: SharePartitionState): string {
  const records = ranges
    .filter(
      ({ delay, deliveryCount, state }) => state !== "available" || deliveryCount > 0 || delay,
    )
    .flatMap(({ delay, deliveryCount, firstOffset, lastOffset, reason, state }) =>
      Array.from({ length: lastOffset - firstOffset + 1 }, (_, at) => [
        firstOffset + at,
        { state, deliveryCount, reason, delay },
      ]),
    );
  return JSON.stringify([startOffset, records]);
}

function run(seed: number): number {
  const random = new Prng(seed);
  const settings = {
    deliveryCountLimit: random.between(2, 6),
    maxRecordLocks: random.between(3, 40),
  };
  const records = new Map<number, Model>(
    offsetsOf(0, END - 1).map((offset) => [offset, { count: 0 }]),
  );
  const removed = new Set(offsetsOf(0, END - 1).filter(() => random.chance(1, 5)));
  const bounds = offsetsOf(0, END - 1).filter((offset) => offset === 0 || random.chance(1, 6));
  const log = (): LogBatch[] =>
    bounds.map((first, index) => {
      const last = (bounds[index + 1] ?? END) - 1;
      const spans: { first: number; last: number }[] = [];
      for (const offset of offsetsOf(first, last).filter((one) => !removed.has(one))) {
        const previous = spans.at(-1);
        if (previous?.last === offset - 1) previous.last = offset;
        else spans.push({ first: offset, last: offset });
      }
      return { first, last, sizeBytes: 100, records: spans };
    });
  const check = (holds: boolean, what: string): void => {
    if (!holds) throw new Error(`seed ${seed}: ${what}`);
  };
  const recordAt = (offset: number) => records.get(offset) as Model;
  const release = (record: Model): void => {
    record.lock = undefined;
    record.deathsCount = 0;
    if (record.count >= settings.deliveryCountLimit) record.outcome = "dying";
  };
  const isAlone = ({ count, deathsCount = 0 }: Model, owner: string | undefined): boolean =>
    deathsCount >= 4 ||
    (owner !== WORKER && deathsCount > 0 && count >= settings.deliveryCountLimit);
  const lose = (record: Model): void => {
    if (record.isStarted)
      record.probationMs = 2 * (nowMs - (record.startedMs ?? -Infinity)) + 1_000;
    const owner = record.lock?.owner;
    const isRepeat = owner === WORKER && (record.deathsCount ?? 0) > 0;
    const isSpared =
      !isAlone(record, owner) && (isRepeat || record.count === settings.deliveryCountLimit);
    const step = owner !== WORKER && record.count + 1 >= settings.deliveryCountLimit ? 4 : 1;
    const deathsCount = (record.deathsCount ?? 0) + (record.isStarted ? step : 0);
    if (!record.isStarted || isSpared) record.count--;
    else if (isRepeat)
      record.count = Math.max(record.count, Math.min(5, settings.deliveryCountLimit));
    release(record);
    record.deathsCount = deathsCount;
    if (owner !== WORKER || record.outcome === undefined) return;
    for (const other of records.values())
      if (other.lock === undefined) other.deathsCount = Math.min(other.deathsCount ?? 0, 1);
  };
  const lockOf = (owner: string) => ({
    owner,
    deadlineMs: nowMs + (owner === WORKER ? 1_334 : 1_000),
  });
  let window = windowOver(log(), settings);
  let nowMs = 0;
  let logStart = 0;
  let deliveries = 0;

  const acquire = (owner: string): void => {
    const maxRecords = random.between(1, 20);
    const isRecordLimitStrict = random.chance(1, 2);
    window.removeBelow(logStart);
    const options = {
      isWorker: owner === WORKER,
      maxRecords,
      isRecordLimitStrict,
      maxBytes: random.between(1, 600),
    };
    const { acquired, batches } = acquireFrom(window, log(), owner, options, nowMs);
    const offsets = acquired.flatMap((one) => offsetsOf(one.firstOffset, one.lastOffset));
    check(!isRecordLimitStrict || offsets.length <= maxRecords, "more than maxRecords");
    for (const { firstOffset, lastOffset, deliveryCount } of acquired) {
      for (const offset of offsetsOf(firstOffset, lastOffset)) {
        const record = recordAt(offset);
        check(
          !removed.has(offset) && !record.lock && !record.outcome,
          `${offset} is not available`,
        );
        check(
          batches.some(({ first, last }) => first <= offset && offset <= last),
          "not sent",
        );
        check(++record.count === deliveryCount, `the delivery count of ${offset}`);
        check(!isAlone(record, owner) || offsets.length === 1, "not alone");
        record.lock = lockOf(owner);
        record.isStarted = owner !== WORKER;
        record.startedMs = undefined;
        deliveries++;
      }
    }
  };
  const acknowledge = (owner: string, first: number, types: number[]): void => {
    const offsets = offsetsOf(first, first + types.length - 1);
    const batch = { firstOffset: first, lastOffset: first + types.length - 1, types };
    const notHeld = offsets.find((offset) => records.get(offset)?.lock?.owner !== owner);
    check(window.acknowledge(owner, [batch], nowMs) === notHeld, `acknowledging ${offsets}`);
    if (notHeld !== undefined) return;
    for (const [index, type] of types.entries()) {
      const record = recordAt(first + index);
      if (type === ACKNOWLEDGE.start && !record.isStarted) record.startedMs = nowMs;
      if (type === ACKNOWLEDGE.start) record.isStarted = true;
      else record.lock = type === ACKNOWLEDGE.renew ? lockOf(owner) : undefined;
      if (type === ACKNOWLEDGE.accept) record.outcome = "accepted";
      if (type === ACKNOWLEDGE.reject) record.outcome = "dying";
      if (type === ACKNOWLEDGE.release) release(record);
    }
  };
  const writeLetters = (): void => {
    const dead = window.deadRanges(window.version);
    for (const offset of dead.flatMap(({ first, last }) => offsetsOf(first, last))) {
      check(recordAt(offset).outcome === "dying", `a dead letter for ${offset}`);
      recordAt(offset).outcome = "dead";
    }
    window.archive(dead);
  };
  const locked = () => [...records].filter(([, { lock }]) => lock !== undefined);

  for (let step = 0; step < 200; step++) {
    const owner = OWNERS[random.below(3)] as string;
    const choice = random.below(100);
    const before = { version: window.version, stored: awaitedPart(window.stored()) };
    if (choice < 35) acquire(owner);
    else if (choice < 70) {
      const [first = 0, record] = locked()[random.below(locked().length + 1)] ?? [];
      const types = offsetsOf(0, random.below(4)).map(() => random.between(1, 5));
      acknowledge(random.chance(1, 8) ? owner : (record?.lock?.owner ?? owner), first, types);
    } else if (choice < 80) {
      nowMs += random.below(700);
      window.expire(nowMs);
      for (const [, record] of locked())
        if ((record.lock?.deadlineMs ?? 0) <= nowMs) lose(record);
        else if ((record.startedMs ?? Infinity) + (record.probationMs ?? 0) <= nowMs)
          record.deathsCount = 0;
    } else if (choice < 85) {
      window.releaseAll(owner, nowMs);
      const held = locked().filter(([, { lock }]) => lock?.owner === owner);
      for (const [, record] of held) lose(record);
    } else if (choice < 92) writeLetters();
    else if (choice < 95) removed.add(random.below(END));
    else if (choice < 97) {
      logStart += random.below(6);
      for (let offset = 0; offset < logStart; offset++) removed.add(offset);
    } else {
      window = windowOver(log(), settings, window.stored(), { monotonicMs: nowMs, wallMs: 0 });
      for (const [, record] of locked()) {
        if (record.lock?.owner === WORKER) record.lock = lockOf(WORKER);
        else Object.assign(record, { lock: undefined, count: record.count - 1 });
      }
      for (const record of records.values())
        Object.assign(record, { startedMs: undefined, probationMs: Infinity });
      continue;
    }
    const stored = window.stored();
    check(window.lockedCount === locked().length, "the number of locks");
    check(window.lockedCount + window.archivingCount <= settings.maxRecordLocks, "too many locks");
    check(stored.ranges.length <= 4 * settings.maxRecordLocks, "too many ranges");
    if (choice >= 35 && window.version === before.version) {
      check(awaitedPart(stored) === before.stored, "a change without a new version");
    }
    for (let offset = 0; offset < stored.startOffset; offset++) {
      const { outcome, lock } = recordAt(offset);
      check(
        outcome !== "dying" && !lock && (removed.has(offset) || !!outcome),
        `${offset} is lost`,
      );
    }
  }
  for (let round = 0; round < 2 * END && window.startOffset < END; round++) {
    acquire("a");
    for (const [offset, { lock }] of locked())
      acknowledge(lock?.owner ?? "", offset, [ACKNOWLEDGE.accept]);
    writeLetters();
  }
  check(window.startOffset === END, `it ends at ${window.startOffset}`);
  for (const [offset, { outcome }] of records) {
    check(removed.has(offset) || outcome === "accepted" || outcome === "dead", `${offset} is lost`);
  }
  return deliveries;
}

test("each record has one lock at most, and ends accepted, dead-lettered or removed", () => {
  let deliveries = 0;
  for (let seed = 1; seed <= 150; seed++) deliveries += run(seed);
  expect(deliveries).toBeGreaterThan(150 * 100);
});
