/** Runs random topologies through `TestDriver` and through Kafka's `TopologyTestDriver`. */
import { createHash } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { PACKAGE_ROOT } from "../../../src/adapters/system/package-root.ts";
import { installPom, JAVA } from "../../compat/jars.ts";
import { CACHE_DIRECTORY, run } from "../../compat/programs.ts";
import { difference } from "../../compat/suite.ts";
import { type Case, randomCase } from "./cases.ts";
import { comparable, driverResults, lineOf } from "./topologies.ts";

const FOLDER = join(PACKAGE_ROOT, "tools/differential/streams");
/** Digests of Kafka's results by seed, with which `npm run test:slow` compares without a JVM. */
export const RECORDED = join(FOLDER, "kafka-digests.json");
/** In these, a record that a step removes advances Ottla's time, so that a later one is past its grace. */
export const DIFFERENT_SEEDS: readonly number[] = [58];
const MS_PER_CASE = 30_000;

export function digestOf(lines: readonly string[]): string {
  return createHash("sha256").update(comparable(lines).join("\n")).digest("hex").slice(0, 16);
}

/** Returns the number of Kafka's results, and the first difference of each case. */
export async function compareStreams(
  seeds: readonly number[],
  update: boolean,
): Promise<{ readonly results: number; readonly failures: readonly string[] }> {
  const cases = seeds.map((seed) => randomCase(seed));
  const expected = await kafkaResults(cases);
  const failures: string[] = [];
  for (const [index, each] of cases.entries()) {
    if (DIFFERENT_SEEDS.includes(seeds[index]!)) continue;
    const actual = comparable(await driverResults(each));
    const found = difference(`seed ${seeds[index]}`, actual, comparable(expected[index]!));
    const steps = stepLines(each).map((line, step) => `\n  out${step}: ${line}`);
    failures.push(...found.map((text) => text + steps.join("")));
  }
  if (update) {
    const digests = seeds.map((seed, index) => [seed, digestOf(expected[index]!)]);
    writeFileSync(RECORDED, `${JSON.stringify(Object.fromEntries(digests), null, 2)}\n`);
  }
  return { results: expected.flatMap(comparable).length, failures };
}

function stepLines({ steps }: Case): string[] {
  return steps.map(({ kind, inputs, times }) => `step ${kind} ${inputs.join()} ${times.join()}`);
}

async function kafkaResults(cases: readonly Case[]): Promise<string[][]> {
  const jars = await installPom(join(FOLDER, "pom.xml"), CACHE_DIRECTORY);
  const directory = mkdtempSync(join(tmpdir(), "ottla-topologies-"));
  const input = cases.flatMap((each) => [...stepLines(each), ...each.records.map(lineOf), "run"]);
  const flags = ["-Dorg.slf4j.simpleLogger.defaultLogLevel=error", `-Djava.io.tmpdir=${directory}`];
  try {
    const { stdout } = await run(
      [...JAVA, ...flags, "-cp", jars, join(FOLDER, "Topologies.java")],
      {
        input: input.join("\n"),
        timeoutMs: MS_PER_CASE * (cases.length + 1),
      },
    );
    return stdout
      .trimEnd()
      .split("\n\n")
      .map((lines) => lines.split("\n"));
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}
