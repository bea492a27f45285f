import { crc32c as native } from "@node-rs/crc32";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { createPortableCrc32c } from "../../../../src/adapters/codecs/portable-crc32c.ts";
import { canRunNativeCrc } from "../../../../src/adapters/codecs/processor-support.ts";

it("the native CRC-32C is not loaded on an x86-64 processor without SSE 4.2", () => {
  expect(canRunNativeCrc("x64", "model\t: 1\nflags\t\t: fpu sse2 sse4_1 sse4a\n")).toBe(false);
  expect(canRunNativeCrc("x64", "model\t: 1\nflags\t\t: fpu sse4_2 aes\n")).toBe(true);
  expect(canRunNativeCrc("arm64", "Features\t: fp crc32\n")).toBe(true);
  expect(canRunNativeCrc(process.arch, "")).toBe(true);
});

describe("the portable CRC-32C", () => {
  const crc32c = createPortableCrc32c();

  it("gives the standard check value", () => {
    expect(crc32c(new TextEncoder().encode("123456789"))).toBe(0xe3069283);
  });

  it("agrees with the native one for any length, alignment and seed", async () => {
    const bytes = fc.uint8Array({ maxLength: 300, size: "max" });
    const seeds = fc.integer({ min: 0, max: 0xffff_ffff });
    const agrees = fc.property(bytes, fc.nat(9), seeds, (whole, skipped, seed) => {
      const part = whole.subarray(skipped);
      expect(crc32c(part, seed)).toBe(native(part, seed));
    });
    await fc.assert(agrees, { seed: 1, numRuns: 500 });
  });
});
