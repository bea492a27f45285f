/** Runs a test file once for each of its mutants. Vitest's loader changes the source as it loads it. */
import { join } from "node:path";
import { createVitest } from "vitest/node";
import { applyMutant, type TestMutant } from "./mutant.ts";

/** As in `vitest.config.ts`: a slow machine must not fail a test, which would count as a catch. */
const TIMEOUT_MS = 600_000;
const POLL_MS = 120_000;

/** Yields each mutant with the test that it made fail. Throws if a test fails without a mutant. */
export async function* runTestCampaign(
  root: string,
  mutants: readonly TestMutant[],
): AsyncGenerator<readonly [TestMutant, string | undefined]> {
  for (const test of new Set(mutants.map(({ test }) => test))) {
    const failure = await firstFailure(root, test);
    if (failure !== undefined) throw new Error(`without any mutant ${test} fails: ${failure}`);
    for (const mutant of mutants.filter((each) => each.test === test)) {
      yield [mutant, await firstFailure(root, test, mutant)];
    }
  }
}

/** Rejects if the file does not load: that is a failure of the harness, not a catch. */
async function firstFailure(
  root: string,
  test: string,
  mutant?: TestMutant,
): Promise<string | undefined> {
  let isApplied = false;
  const transform = (source: string, id: string): string | undefined => {
    if (mutant === undefined || join(id) !== join(root, mutant.file)) return undefined;
    isApplied = true;
    return applyMutant(source, mutant);
  };
  const vitest = await createVitest(
    {
      root,
      config: false,
      watch: false,
      include: [test],
      bail: 1,
      // A cached module would pass the plugin.
      fsModuleCache: false,
      reporters: [{}],
      testTimeout: TIMEOUT_MS,
      hookTimeout: TIMEOUT_MS,
      expect: { poll: { timeout: POLL_MS } },
    },
    { plugins: [{ name: "mutant", enforce: "pre", transform }] },
  );
  const { testModules } = await vitest.start().finally(() => vitest.close());
  const [file] = testModules;
  const [error] = file?.errors() ?? [];
  if (file === undefined || error !== undefined)
    throw new Error(`${test} does not load: ${error?.message}`);
  if (mutant !== undefined && !isApplied) throw new Error(`${test} does not load ${mutant.file}`);
  const [failed] = file.children.allTests("failed");
  return failed?.fullName;
}
