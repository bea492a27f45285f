import { join } from "node:path";
import { expect, it } from "vitest";
import { PACKAGE_ROOT } from "../../../src/adapters/system/package-root.ts";
import { placesOf } from "../../../src/simulation/sandbox/stacks.ts";

it("takes no build of Ottla for the application", () => {
  const places = ["dist-tools/tools", "dist-tools/src", "dist", "src"].map((folder) =>
    join(PACKAGE_ROOT, folder, "a.js:1:1"),
  );
  const stack = places.map((place) => `  at ${place}`).join("\n");
  expect(placesOf({ stack })).toEqual([places[0]]);
});
