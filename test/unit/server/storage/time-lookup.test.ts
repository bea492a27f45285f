import { expect, onTestFinished, test } from "vitest";
import { emptySegmentSummary } from "../../../../src/server/storage/log/checkpoint.ts";
import { TimeLookup } from "../../../../src/server/storage/log/read/time-lookup.ts";
import { Segment } from "../../../../src/server/storage/segments/segment.ts";
import { createMemoryPorts } from "../../../../tools/support/memory-ports.ts";
import { makeBatch } from "../../../support/storage.ts";

test("the largest timestamp is found without a scan of an older, partly deleted segment", async () => {
  const memory = createMemoryPorts();
  onTestFinished(() => memory.dispose());
  const batchAt = (baseOffset: number) => makeBatch({ baseOffset, timestamp: baseOffset });
  const segments = [0, 2].map((base) => {
    const segment = new Segment("/log", emptySegmentSummary(base), false);
    for (const offset of [base, base + 1]) segment.add(batchAt(offset), 0);
    return segment;
  });
  const read: number[] = [];
  const lookup = new TimeLookup({
    ports: memory.ports,
    segments: () => segments,
    logStartOffset: () => 1,
    read: (from) => {
      read.push(from);
      return [batchAt(from)];
    },
    search: () => Promise.reject(new Error("no segment is on disk")),
  });
  expect(await lookup.max(4)).toMatchObject({ offset: 3 });
  expect(read).toEqual([2, 3]);
});
