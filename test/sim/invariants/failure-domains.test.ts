import { expect, test } from "vitest";
import { EMPTY_IMAGE } from "../../../src/core/metadata/image.ts";
import { failureDomains } from "../../../tools/sim/invariants/controller/f-failure-domains.ts";
import type { MetadataStep } from "../../../tools/sim/observers/run-context.ts";

/** Brokers 1 and 2 share a machine, and only broker 5 is in the second rack. */
const locations = new Map(
  ["a", "a", "b", "c", "d"].map((machine, at) => [at + 1, { machine, rack: at < 4 ? "x" : "y" }]),
);

test.each([
  ["a full spread", "135 245", "12345", []],
  ["a shared machine", "125", "12345", ["F1"]],
  ["an unused rack", "134", "12345", ["F1"]],
  ["a move off a lost rack", "135 134", "1234", []],
  ["a move to a shared machine", "135 125", "12345", ["F2"]],
  ["a dropped replica", "135 13", "1234", ["F2"]],
])("F1 and F2 judge %s", (_, history, usable, expected) => {
  const broken: string[] = [];
  const invariant = failureDomains(
    { fail: (name) => void broken.push(name.slice(0, 2)) },
    { locations, usable: () => [...usable].map(Number) },
  );
  for (const ids of history.split(" ")) {
    const state = { replicas: [...ids].map(Number), adding: [], removing: [] };
    const records = [{ type: "partition", topicId: "t", partition: 0, ...state }];
    invariant.onMetadata?.({
      records,
      before: EMPTY_IMAGE,
      after: EMPTY_IMAGE,
    } as unknown as MetadataStep);
  }
  expect(broken).toEqual(expected);
});
