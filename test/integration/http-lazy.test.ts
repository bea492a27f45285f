import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { expect, onTestFinished, test } from "vitest";
import { startCluster } from "../../src/testing/index.ts";

/** The command is bundled, so its parts are recognized by their text and not by their file names. */
const PARTS = {
  commands: /--exit-at-end"/,
  guards: /sec-fetch-site/,
  routes: /openapi\.json/,
  zod: /ZodObject/,
  gateway: /this-broker\.invalid/,
  sdk: /new Producer\(\)/,
  console: /max-age=31536000/,
  registry: /ottla-registry/,
  cel: /homogeneousAggregateLiterals/,
};

test("a broker loads no API before its first request, and then only that one", async () => {
  const directory = mkdtempSync(join(tmpdir(), "ottla-lazy-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const list = join(directory, "loaded.txt");
  const register = join(directory, "register.mjs");
  writeFileSync(
    register,
    `import { appendFileSync } from "node:fs";
     import { Session } from "node:inspector";
     globalThis.session = new Session();
     session.connect();
     session.on("Debugger.scriptParsed", ({ params: { url } }) => {
       if (url.startsWith("file:")) appendFileSync(${JSON.stringify(list)}, url + "\\n");
     });
     session.post("Debugger.enable");`,
  );
  const loaded = (): string[] => {
    const urls = readFileSync(list, "utf8").trim().split("\n");
    const code = urls.map((url) => readFileSync(new URL(url), "utf8")).join();
    return Object.entries(PARTS).flatMap(([name, mark]) => (mark.test(code) ? [name] : []));
  };
  const nodeArguments = ["--import", pathToFileURL(register).href];
  await using cluster = await startCluster({ brokers: 1, nodeArguments });
  const get = async (path: string) => (await fetch(cluster.httpUrl + path)).text();
  await Promise.all([get("/metrics"), get("/health/ready")]);
  expect(loaded()).toEqual([]);
  await get("/api/v1/cluster");
  expect(loaded()).toEqual(["guards", "routes", "zod", "gateway", "sdk"]);
  await get("/console/");
  expect(loaded()).toContain("console");
  await get("/subjects");
  expect(loaded()).toContain("registry");
});
