import * as fc from "fast-check";
import { expect, test } from "vitest";
import { type FetchTarget, onceEach } from "../../../../src/api/kafka/fetch-sessions.ts";
import { ZERO_UUID } from "../../../../src/core/kafka-wire/reader.ts";

test("a fetch reads each partition once, at the last offset that it names", async () => {
  const named = fc.array(fc.tuple(fc.constantFrom("a", "b", "c"), fc.nat(3)), { maxLength: 6 });
  await fc.assert(
    fc.property(named, (pairs) => {
      const targets = pairs.map(
        ([topic, partition], fetchOffset): FetchTarget => ({
          topic,
          topicId: ZERO_UUID,
          partition,
          currentLeaderEpoch: -1,
          fetchOffset,
          lastFetchedEpoch: -1,
          partitionMaxBytes: 1,
        }),
      );
      const last = new Map(pairs.map((pair, index) => [pair.join(), index]));
      expect(onceEach(targets).map(({ fetchOffset }) => fetchOffset)).toEqual([...last.values()]);
    }),
    { seed: 27, numRuns: 300 },
  );
});
