import * as fc from "fast-check";
import { expect, it } from "vitest";
import { SmallBuffers } from "../../../src/core/base/small-buffers.ts";

it("keeps every copy unchanged while its source is overwritten", async () => {
  const keeps = fc.property(fc.array(fc.nat(3_000), { maxLength: 60, size: "max" }), (sizes) => {
    const buffers = new SmallBuffers();
    const source = new Uint8Array(3_000);
    const copies = sizes.map((size, index) => buffers.copy(source.fill(index), size));
    expect(copies.map(({ length }) => length)).toEqual(sizes);
    expect(copies.findIndex((copy, index) => copy.some((byte) => byte !== index))).toBe(-1);
  });
  await fc.assert(keeps, { seed: 1 });
});
