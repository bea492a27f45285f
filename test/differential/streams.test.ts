/** `npm run differential -- --streams 1-60 --update` records the digests, and shows a difference. */
import { readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { KINDS, randomCase } from "../../tools/differential/streams/cases.ts";
import { DIFFERENT_SEEDS, digestOf, RECORDED } from "../../tools/differential/streams/compare.ts";
import { driverResults } from "../../tools/differential/streams/topologies.ts";

it("random topologies give the results that Kafka Streams gave", async () => {
  const recorded = JSON.parse(readFileSync(RECORDED, "utf8")) as Record<string, string>;
  const digests: Record<string, string> = {};
  const unseen = new Set(KINDS);
  for (const seed of Object.keys(recorded)) {
    const given = randomCase(Number(seed));
    for (const { kind } of given.steps) unseen.delete(kind);
    digests[seed] = digestOf(await driverResults(given));
  }
  const different = Object.keys(recorded).filter((seed) => digests[seed] !== recorded[seed]);
  expect(different.map(Number)).toEqual(DIFFERENT_SEEDS);
  expect([...unseen]).toEqual([]);
});
