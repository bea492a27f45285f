import { expect, it } from "vitest";
import { MEMORY_BYTES, searchCosts, TURN_MS } from "../../tools/fuzz/cost/search.ts";

/** CPU time, which still grows on a machine whose cores and caches are shared. */
const TOLERATED_TURN_MS = 4 * TURN_MS;

it("serves or clearly refuses the largest requests, within its memory and in short turns", async () => {
  const match = /^(kafka|grpc) /;
  const findings = await searchCosts({ seed: 7, listsCount: 6, variationsCount: 0, match });
  const outcomes = findings.flatMap(({ outcomes }) => outcomes);
  expect(outcomes).toEqual(expect.arrayContaining(["disconnected", "LIMIT_EXCEEDED"]));
  const costly = findings.filter(
    ({ defects, peakBytes, turnMs }) =>
      defects.length > 0 || peakBytes >= MEMORY_BYTES || turnMs >= TOLERATED_TURN_MS,
  );
  expect(costly).toEqual([]);
}, 300_000);
