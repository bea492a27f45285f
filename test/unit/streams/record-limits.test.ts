import { expect, it } from "vitest";
import { OttlaError } from "../../../src/core/model/errors.ts";
import { RecordLimits } from "../../../src/streams/runtime/record-limits.ts";

it("learns a topic's limits before and after compression, and applies both", async () => {
  const codecs = { compress: async (_: string, bytes: Uint8Array) => bytes.filter(Boolean) };
  const limits = new RecordLimits({ clock: { monotonicMs: () => 0 }, codecs } as never, "gzip");
  const record = new OttlaError(
    "INVALID_RECORD",
    "out-0: record 0 has 3009 bytes after decompression; max.decompressed.message.bytes allows 2000",
  );
  const batch = new OttlaError(
    "MESSAGE_TOO_LARGE",
    "out-0: batch of 900 bytes; max.message.bytes allows 500",
  );
  expect([record, batch, record].map((error) => limits.learn(error))).toEqual([true, true, false]);
  const { check, safeBytes } = limits.of("out");
  expect(safeBytes).toBeLessThan(500);
  await check(Buffer.alloc(1_950), 0);
  await expect(check(Buffer.alloc(2_000), 0)).rejects.toThrow("max.decompressed.message.bytes");
  await expect(check(Buffer.alloc(600, 1), 0)).rejects.toThrow("max.message.bytes");
});
