import { expect, test } from "vitest";
import { MEMORY_BYTES } from "../../tools/fuzz/cost/search.ts";
import { searchHttpCosts } from "../../tools/fuzz/http/search.ts";

test("costly HTTP requests are served or refused clearly, within 1 GiB", async () => {
  const match = /^(?!load )|^load a batch of 60 MB: REST/;
  const findings = await searchHttpCosts({ seed: 1, inputsCount: 20, variationsCount: 0, match });
  const failed = findings.filter(
    ({ defects, peakBytes }) => defects.length > 0 || peakBytes >= MEMORY_BYTES,
  );
  expect(failed).toEqual([]);
  // The inputs reach the handlers, the validation and the limits.
  const outcomes = findings.flatMap((finding) => finding.outcomes);
  expect(outcomes).toEqual(expect.arrayContaining(["200", "400", "413"]));
});
