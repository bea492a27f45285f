import * as fc from "fast-check";
import { expect, it } from "vitest";
import { recordRefusal } from "../../../../../src/api/services/gateway/record-refusal.ts";
import { BatchBuilder } from "../../../../../src/core/record/records.ts";

it("refuses a record exactly if a batch with only that record is too large", async () => {
  const text = fc.string({ unit: "binary", maxLength: 100, size: "max" });
  const bytes = fc.option(fc.uint8Array({ maxLength: 200, size: "max" }));
  const field = fc.oneof(text, bytes);
  const headers = fc.array(fc.record({ key: text, value: bytes }));
  const isExact = fc.property(fc.record({ key: field, value: field, headers }), (record) => {
    const builder = new BatchBuilder(128);
    builder.appendFields(1, record.key, record.value, record.headers);
    const rules = { keysRequired: false, minTimestamp: 0, maxTimestamp: 0 };
    const codeAt = (maxMessageBytes: number) =>
      recordRefusal({ ...rules, maxMessageBytes }, record, 0)?.code;
    expect([builder.sizeBytes, builder.sizeBytes - 1].map(codeAt)).toEqual([
      undefined,
      "MESSAGE_TOO_LARGE",
    ]);
  });
  await fc.assert(isExact, { seed: 1 });
});
