import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { expect, it } from "vitest";
import { ROOT } from "../../../tidy/source-files.ts";

it("infers a pipeline's types from its codecs, and refuses mismatches", () => {
  const command = [join(ROOT, "node_modules/typescript/bin/tsc"), "-p", import.meta.dirname];
  const { stdout, status } = spawnSync(process.execPath, command, { encoding: "utf8" });
  expect([stdout, status]).toEqual(["", 0]);
});
