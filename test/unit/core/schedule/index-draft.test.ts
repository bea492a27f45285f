/** The index's draft: what it writes, and that the time of its writes changes no answer. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { compareBytes, text, utf8 } from "../../../../src/core/base/bytes.ts";
import { compareDue, type DuePlace } from "../../../../src/core/model/schedules.ts";
import {
  dueKey,
  type Entry,
  FIRST_PLACE,
  IndexDraft,
  LAST_PLACE,
  placeOfKey,
  unpackChange,
} from "../../../../src/core/schedule/index-draft.ts";
import type { PendingRecord } from "../../../../src/core/schedule/records.ts";
import { type Change, pack, type Timing, unpack } from "../../../../src/core/schedule/records.ts";
import { type Holder, keptAfterClaim } from "../../../../src/core/schedule/reservations.ts";

const LANE = "t id 0 home";
const EXPIRY_LANE = "t id -1 home";
const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString("hex");

/** A draft over a map, used as `ScheduleIndex` uses it. */
class Index {
  readonly stored = new Map<string, readonly [key: Uint8Array, value: Uint8Array]>();
  readonly counts = new Map<string, number>();
  offset = 0;
  readsCount = 0;
  draft = new IndexDraft(this.counts, 0);

  add(changes: readonly Change[]): void {
    const { draft } = this;
    const logged = changes.map((change) => ({ change, offset: this.offset++, producerId: -1 }));
    draft.load(this.#read<Entry>(draft.missingEntries(logged)));
    for (const each of logged) draft.add(each);
    for (const [lane, { count }] of draft.settle(this.#read<Holder>(draft.missingHolders())))
      this.counts.set(lane, count);
  }

  /** Returns the number of keys. With `isDone` false, the draft stays in use. */
  write(isDone = true): number {
    const writes = [...this.draft.writes({ offset: this.offset, epoch: 0, holds: 0 })];
    for (const [key, value] of writes) {
      if (value === undefined) this.stored.delete(hex(key));
      else this.stored.set(hex(key), [key, value]);
    }
    if (isDone) this.draft = new IndexDraft(this.counts, 0);
    return writes.length;
  }

  scan(lane: string, from = FIRST_PLACE, limit = Number.POSITIVE_INFINITY): PendingRecord[] {
    const records: PendingRecord[] = [];
    const scan = this.draft.scan(lane, from, (record) => records.push(record) < limit);
    const [first, end] = [dueKey(lane, from), dueKey(lane, LAST_PLACE)];
    [...(scan.needsStored ? this.stored.values() : [])]
      .filter(([key]) => compareBytes(key, first) >= 0 && compareBytes(key, end) < 0)
      .sort(([left], [right]) => compareBytes(left, right))
      .every(([place, packed]) => {
        const [key, value] = unpackChange(packed);
        const { body: content, head: timing } = unpack<Timing>(value!);
        return scan.onStored(placeOfKey(place), () => ({
          key,
          content,
          timing,
          ...placeOfKey(place),
        }));
      });
    scan.end();
    return records;
  }

  holder(id: string): Holder | undefined {
    const key = `ut ${id}`;
    return this.draft.has(key)
      ? (this.draft.head(key) as Holder | undefined)
      : this.#read<Holder>([key]).get(key);
  }

  #read<Head>(keys: readonly string[]): Map<string, Head> {
    this.readsCount += keys.length;
    return new Map(
      keys.flatMap((key) => {
        const value = this.stored.get(hex(utf8(key)))?.[1];
        return value === undefined ? [] : [[key, unpack<Head>(value).head] as const];
      }),
    );
  }
}

function sent(serial: number, id: string, untilMs: number, dueMs = 1): Change {
  const timing: Timing = { lane: LANE, dueMs, reservation: { id, untilMs, serial } };
  return [`rt @0.${serial}`, pack(timing, utf8("content"))];
}

const ended = (records: readonly PendingRecord[]): Change[] =>
  records.map(({ key }) => [key, null]);
const claimOf = (records: readonly PendingRecord[], level: number): Change[] => [
  ...ended(records),
  ...keptAfterClaim(records, level),
];

test("a delivered id takes one write, and its expiry one read and one write", () => {
  const index = new Index();
  index.add(Array.from({ length: 500 }, (_, at) => sent(at, `id ${at}`, 5_000 + at)));
  index.add(claimOf(index.scan(LANE), 14));
  // The others are the position, the expiry's record and its entry, and two keys for each lane.
  expect([index.readsCount, index.write()]).toEqual([0, 500 + 7]);
  expect(index.counts.get(EXPIRY_LANE)).toBe(500);
  index.add(ended(index.scan(EXPIRY_LANE)));
  expect([index.readsCount, index.write()]).toEqual([500 + 1, 500 + 5]);
  expect([...index.stored.values()].map(([key]) => text(key))).toEqual(["p"]);
});

test("ids share a record from level 14 on, if they expire in the same second", () => {
  const index = new Index();
  index.add([sent(0, "a", 5_900), sent(1, "b", 6_000), sent(2, "c", 5_100)]);
  const keptAt = (level: number) =>
    keptAfterClaim(index.scan(LANE), level).map(([key, value]) => [key, unpack(value!).head]);
  const [a, b, c] = index.scan(LANE).map(({ timing }) => timing.reservation);
  const lane = EXPIRY_LANE;
  expect(keptAt(14)).toEqual([
    ["r @0.0", { lane, dueMs: 5_900, reservations: [a, c] }],
    ["r @0.1", { lane, dueMs: 6_000, reservations: [b] }],
  ]);
  expect(keptAt(13)).toEqual([
    ["r @0.0", { lane, dueMs: 5_900, reservation: a }],
    ["r @0.1", { lane, dueMs: 6_000, reservation: b }],
    ["r @0.2", { lane, dueMs: 5_100, reservation: c }],
  ]);
});

test("an id that is used again outlasts the record that it shared", () => {
  const index = new Index();
  index.add([sent(0, "a", 5_100), sent(1, "b", 5_900)]);
  index.add(claimOf(index.scan(LANE), 14));
  index.write();
  index.add([sent(index.offset, "a", 9_000)]);
  index.add(ended(index.scan(EXPIRY_LANE)));
  expect([index.holder("a")?.untilMs, index.holder("b")]).toEqual([9_000, undefined]);
});

const IDS = ["a", "b", "c", "d"];
const STEP = fc.record({
  type: fc.constantFrom("send", "send", "name", "cancel", "move", "claim", "expire"),
  id: fc.constantFrom(...IDS),
  dueMs: fc.nat(5),
  count: fc.integer({ min: 1, max: 4 }),
  level: fc.constantFrom(13, 14),
  writes: fc.constantFrom(false, false, false, true),
});

test("the answers and the database do not depend on when drafts are written", async () => {
  const run = fc.array(STEP, { maxLength: 60, size: "max" });
  for (const steps of await fc.sample(run, { seed: 1, numRuns: 100 })) {
    const [eager, lazy, replayed] = [new Index(), new Index(), new Index()];
    const log: Change[] = [];
    const pending = new Map<string, DuePlace & { key: string; lane: string }>();
    for (const { count, dueMs, id, level, type, writes } of steps) {
      const from = { dueMs, offset: 0 };
      const due = eager.scan(LANE, from, count);
      const changes = (
        {
          send: [sent(eager.offset, id, 700 * dueMs, dueMs)],
          name: [[`rt ${id}`, pack({ lane: LANE, dueMs })]],
          cancel: [[`rt ${id}`, null]],
          move: due.map(({ key, timing }) => [key, pack({ moved: true, ...timing, dueMs: 5 })]),
          claim: claimOf(due, level),
          expire: ended(eager.scan(EXPIRY_LANE, FIRST_PLACE, count)),
        } satisfies Record<string, Change[]>
      )[type];
      for (const [key, value] of changes) {
        const offset = log.push([key, value]) - 1;
        if (value === null) pending.delete(key);
        else pending.set(key, { key, offset, ...unpack<Timing>(value).head });
        eager.add([[key, value]]);
        eager.write();
      }
      lazy.add(changes);
      if (writes) lazy.write(false);
      for (const lane of [LANE, EXPIRY_LANE]) {
        const expected = [...pending.values()]
          .filter((each) => each.lane === lane && each.dueMs >= dueMs)
          .sort(compareDue)
          .map(({ key }) => key);
        const keysOf = (limit?: number) => lazy.scan(lane, from, limit).map(({ key }) => key);
        expect([keysOf(), keysOf(count)]).toEqual([expected, expected.slice(0, count)]);
      }
      expect(lazy.counts).toEqual(eager.counts);
      expect(IDS.map((each) => lazy.holder(each))).toEqual(IDS.map((each) => eager.holder(each)));
      if (writes) lazy.write();
    }
    replayed.add(log);
    const [first, ...others] = [eager, lazy, replayed].map((index) => {
      index.write();
      return new Map([...index.stored].map(([key, [, value]]) => [key, hex(value)]));
    });
    expect(others).toEqual([first, first]);
  }
});
