import { expect, test } from "vitest";
import { removalOf } from "../../../../src/core/config/keeps-less.ts";

const sources = (isTiered: boolean, deletes: boolean) => ({
  properties: new Map(),
  topic: new Map([
    ["remote.storage.enable", `${isTiered}`],
    ["remote.log.delete.on.disable", `${deletes}`],
  ]),
});

test("a consent to end tiering counts only in the request that ends it", () => {
  expect(removalOf(sources(true, false), sources(false, true))).toBeUndefined();
  expect(removalOf(sources(true, true), sources(false, true))?.cause).toBe("turns tiering off");
});
