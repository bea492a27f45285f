import * as fc from "fast-check";
import { expect, it } from "vitest";
import { FilesTarget } from "../../../../src/connect/sink/files/target.ts";
import type { Entry, Lane } from "../../../../src/connect/sink/target.ts";
import type { ObjectStore } from "../../../../src/ports/object-store.ts";

const COUNT = 12;

function entryAt(offset: number): Entry {
  const timestamp = (offset % 2) * 86_400_000;
  const raw = { topic: "t", partition: 0, offset, timestamp, key: null, value: null, headers: [] };
  return {
    raw,
    key: undefined,
    value: "1",
    fields: undefined,
    types: undefined,
    refusal: undefined,
  };
}

/** One copy, which reads `step` offsets at a time. Compaction has removed `gone` before it reads. */
async function copy(store: ObjectStore, step: number, gone?: number): Promise<void> {
  const signal = new AbortController().signal;
  const target = new FilesTarget({ store, format: "jsonl", intervalMs: 0, signal });
  const lane: Lane = { topic: "t", partition: 0, origin: "id.0", offset: 0 };
  lane.offset = (await target.load([lane]))[0]!.offset;
  for (let from = lane.offset; from < COUNT; from += step) {
    const end = Math.min(from + step, COUNT);
    const offsets = Array.from({ length: end - from }, (_, at) => from + at);
    const entries = offsets.filter((offset) => offset !== gone).map(entryAt);
    await target.write(new Map([[lane, { entries, end }]]), async () => undefined);
  }
}

it("stores each record once, whichever copies run at once, die, or leave a late put", async () => {
  const copies = fc.array(
    fc.record({
      step: fc.integer({ min: 1, max: 7 }),
      /** It starts when the others have made this many calls, and dies in this call of its own. */
      startsAt: fc.nat(25),
      diesAt: fc.nat(40),
    }),
    { minLength: 2, maxLength: 4 },
  );
  const property = fc.asyncProperty(
    fc.scheduler(),
    copies,
    fc.nat(COUNT),
    async (order, all, gone) => {
      const objects = new Map<string, Uint8Array>();
      const offsets = () =>
        [...objects]
          .filter(([key]) => key.endsWith(".jsonl"))
          .flatMap(([, bytes]) => Buffer.from(bytes).toString().trim().split("\n"))
          .map((line) => JSON.parse(line)._offset as number)
          .toSorted((left, right) => left - right);
      const latePuts: (() => void)[] = [];
      const running: Promise<unknown>[] = [];
      let wasDoubled = false;
      let callsCount = 0;
      const storeOf = (diesAt: number): ObjectStore => {
        const call = async <Result>(effect: () => Result): Promise<Result> => {
          for (const each of all.slice(1).filter(({ startsAt }) => startsAt === callsCount))
            start(each);
          callsCount++;
          if (diesAt-- === 0) {
            latePuts.push(effect);
            throw new Error("died");
          }
          await order.schedule(Promise.resolve());
          const result = effect();
          wasDoubled ||= new Set(offsets()).size < offsets().length;
          return result;
        };
        const below = (folder: string) =>
          [...objects.keys()]
            .filter((key) => key.startsWith(folder))
            .map((key) => ({ key, sizeBytes: 0, modifiedMs: 0 }));
        return {
          url: "memory",
          put: (key, body) =>
            call(() => void objects.set(key, Buffer.concat(body as Uint8Array[]))),
          get: (key) => call(() => objects.get(key)),
          delete: (key) => call(() => void objects.delete(key)),
          list: (folder) => call(() => ({ objects: below(folder), continuation: undefined })),
          folders: () => Promise.reject(new Error("not needed")),
        };
      };
      const start = ({ diesAt, step }: (typeof all)[number]): void => {
        const ends = (thrown: Error) => expect(thrown.message).toMatch(/^died|has taken over/);
        running.push(
          Promise.resolve()
            .then(() => copy(storeOf(diesAt), step))
            .catch(ends),
        );
      };
      start(all[0]!);
      for (const each of running) await order.waitFor(each);
      all.length = 1;
      latePuts.shift()?.();
      const wasStored = offsets().includes(gone);
      await order.waitFor(copy(storeOf(-1), 5, gone));
      expect(offsets().includes(gone)).toBe(wasStored);
      for (const put of latePuts) put();
      await order.waitFor(copy(storeOf(-1), 3, gone));
      expect(wasDoubled).toBe(false);
      const isKept = (offset: number) => offset !== gone;
      expect(offsets().filter(isKept)).toEqual([...Array(COUNT).keys()].filter(isKept));
    },
  );
  await fc.assert(property, { numRuns: 500 });
});
