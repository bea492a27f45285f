/** Runs examples/testcontainers in a copy, with the packages of its lock file. */
import { cpSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { PACKAGE_ROOT } from "../../src/adapters/system/package-root.ts";
import { IMAGE, run } from "./docker.ts";

const EXAMPLE = join(PACKAGE_ROOT, "examples", "testcontainers");

it("has a lock file that names no registry", () => {
  expect(readFileSync(join(EXAMPLE, "package-lock.json"), "utf8")).not.toContain('"resolved"');
});

it("starts the image as the Kafka of a Node test", async () => {
  const directory = mkdtempSync(join(tmpdir(), "ottla-testcontainers-"));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  cpSync(EXAMPLE, directory, { recursive: true });
  const flags = ["--ignore-scripts", "--no-audit", "--no-fund", "--prefer-offline"];
  const installed = await run("npm", ["ci", "--prefix", directory, ...flags]);
  expect(installed.code, installed.stderr).toBe(0);
  // The example stops its own container, so the image of Testcontainers' reaper is not needed.
  const environment = { OTTLA_IMAGE: IMAGE, TESTCONTAINERS_RYUK_DISABLED: "true" };
  const words = ["--test", "--test-reporter=tap", join(directory, "orders.test.js")];
  const { code, stderr, stdout } = await run(process.execPath, words, { environment });
  expect(stdout, stderr).toContain("# pass 1");
  expect(code).toBe(0);
});
