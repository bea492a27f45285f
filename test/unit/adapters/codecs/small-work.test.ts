import { createHook } from "node:async_hooks";
import { setImmediate as nextTurn } from "node:timers/promises";
import { gzipSync } from "node:zlib";
import * as fc from "fast-check";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { nativeCodecs } from "../../../../src/adapters/codecs/native-codecs.ts";
import { ifSmall, SMALL_BYTES } from "../../../../src/adapters/codecs/small-work.ts";
import { COMPRESSIONS } from "../../../../src/core/model/compression.ts";

const MEBIBYTE = 1024 * 1024;
const CODECS = COMPRESSIONS.filter((compression) => compression !== "none");
let nowMs = 0;

beforeEach(async () => {
  await nextTurn();
  vi.spyOn(performance, "now").mockImplementation(() => nowMs);
});
afterEach(() => {
  vi.restoreAllMocks();
});

function spendTurn(): void {
  ifSmall("compress", 0, () => {
    nowMs += 2;
  });
}

/** Whether the promise settles without a turn of the event loop, which the thread pool needs. */
async function settlesInTurn(promise: Promise<unknown>): Promise<boolean> {
  let isSettled = false;
  const settled = promise.then(() => {
    isSettled = true;
  });
  for (let step = 0; step < 100; step++) await undefined;
  const wasSettled = isSettled;
  await settled;
  return wasSettled;
}

function text(sizeBytes: number): Buffer {
  return Buffer.alloc(sizeBytes, "the quick brown fox ");
}

describe.each(CODECS)("%s", (codec) => {
  test("only small work runs on the event loop, and only until the turn is spent", async () => {
    const small = await nativeCodecs.compress(codec, text(SMALL_BYTES.compress));
    const large = await nativeCodecs.compress(codec, text(2 * SMALL_BYTES.decompress));
    const places = async (): Promise<boolean[]> =>
      await Promise.all(
        [
          nativeCodecs.compress(codec, text(SMALL_BYTES.compress)),
          nativeCodecs.compress(codec, text(SMALL_BYTES.compress + 1)),
          nativeCodecs.decompress(codec, small, MEBIBYTE),
          nativeCodecs.decompress(codec, large, MEBIBYTE),
        ].map(settlesInTurn),
      );
    spendTurn();
    expect(await places()).toEqual([false, false, false, false]);
    await nextTurn();
    expect(await places()).toEqual([true, false, true, false]);
  });

  test("the event loop and the thread pool agree, also on damaged input", async () => {
    const outcome = (bytes: Uint8Array, maxBytes: number): Promise<unknown> =>
      nativeCodecs.decompress(codec, bytes, maxBytes).then(
        (out) => Buffer.from(out).toString("hex"),
        (error: { readonly code: string }) => error.code,
      );
    const property = fc.asyncProperty(
      fc.uint8Array({ maxLength: 300, max: 3, size: "max" }),
      fc.option(fc.tuple(fc.nat(), fc.nat(255)), { freq: 3 }),
      fc.constantFrom(100, MEBIBYTE),
      async (input, damage, maxBytes) => {
        await nextTurn();
        const packed = Uint8Array.from(await nativeCodecs.compress(codec, input));
        if (damage !== null) packed[damage[0] % packed.length] = damage[1];
        const onLoop = await outcome(packed, maxBytes);
        spendTurn();
        expect(await outcome(packed, maxBytes)).toBe(onLoop);
        if (damage === null && input.length <= maxBytes)
          expect(onLoop).toBe(Buffer.from(input).toString("hex"));
      },
    );
    await fc.assert(property, { numRuns: 300, seed: 1 });
  });
});

test("gzip that is larger than its trailer says goes to the thread pool, within the limit", async () => {
  const members = Buffer.concat([gzipSync(text(MEBIBYTE - 1)), gzipSync("!")]);
  const inflated = nativeCodecs.decompress("gzip", members, MEBIBYTE);
  expect(await settlesInTurn(inflated)).toBe(false);
  expect(Buffer.concat([text(MEBIBYTE - 1), Buffer.from("!")]).equals(await inflated)).toBe(true);
  await expect(nativeCodecs.decompress("gzip", members, MEBIBYTE - 1)).rejects.toMatchObject({
    code: "LIMIT_EXCEEDED",
  });
});

test.each(["gzip", "zstd"] as const)("a large %s batch is inflated in one chunk", async (codec) => {
  const packed = await nativeCodecs.compress(codec, text(MEBIBYTE / 2));
  const streams = new Set<number>();
  let tripsCount = 0;
  const hook = createHook({
    init: (id, type) => void (type === "ZLIB" && streams.add(id)),
    before: (id) => void (streams.has(id) && tripsCount++),
  }).enable();
  await nativeCodecs.decompress(codec, packed, MEBIBYTE).finally(() => hook.disable());
  // Node may make a second trip to the thread pool, to end the stream.
  expect(tripsCount).toBeGreaterThan(0);
  expect(tripsCount).toBeLessThanOrEqual(2);
});
