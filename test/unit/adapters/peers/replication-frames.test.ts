import * as fc from "fast-check";
import { expect, it } from "vitest";
import { prefixed } from "../../../../src/adapters/grpc/message-framing.ts";
import { encodeReplicationDown } from "../../../../src/adapters/peers/replication-frames.ts";

const frameOf = (all) =>
  encodeReplicationDown({
    type: "frame",
    partitions: all.map((batches, handle) => ({
      handle,
      highWatermark: 7,
      logStartOffset: 0,
      batches,
    })),
  });

it("encodes batches in parts like joined ones, and sends no empty piece", async () => {
  const part = fc
    .tuple(fc.constantFrom(70, 8_191, 8_192, 20_000), fc.nat(255))
    .map(([size, byte]) => Buffer.alloc(size, byte));
  const agrees = fc.property(fc.array(fc.array(part)), (all) => {
    const joined = prefixed(frameOf(all.map((parts) => Buffer.concat(parts))));
    const frame = frameOf(all.map((parts) => ({ length: Buffer.concat(parts).length, parts })));
    expect(prefixed(frame).equals(joined)).toBe(true);
    const pieces = frame.pieces!();
    expect(Buffer.concat(pieces).equals(joined.subarray(5))).toBe(true);
    expect(pieces.filter(({ length }) => length === 0)).toEqual([]);
  });
  await fc.assert(agrees, { seed: 1, numRuns: 50 });
});
