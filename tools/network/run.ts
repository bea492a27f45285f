/** `npm run network`: plays each scenario in a process and namespaces of its own. */
import type { ChildProcess } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { constants, tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { InvalidArgumentError, Option } from "commander";
import { buildRelease, LAST_RELEASE, REPOSITORY, type Release } from "../../test/release/builds.ts";
import { scriptCommand } from "../support/script-command.ts";
import { requireMachine, spawnIsolated } from "./hosts/isolation.ts";
import { SCENARIOS } from "./scenarios/all.ts";
import type { Scenario } from "./scenarios/scenario.ts";

const PLAY = fileURLToPath(new URL("play.js", import.meta.url));
/** Each wait in a scenario has a deadline. This one ends a scenario that hangs all the same. */
const SCENARIO_MS = 900_000;

interface Options {
  readonly quick?: boolean;
  readonly only?: readonly Scenario[];
  readonly build?: Release | string;
  readonly keep?: boolean;
  readonly report?: string;
}

interface Result {
  readonly passed: number;
  readonly failures: readonly string[];
}

let playing: ChildProcess | undefined;
let interruption: NodeJS.Signals | undefined;

async function main(): Promise<number> {
  const list = SCENARIOS.map(
    ({ description, name, quick }) => `  ${quick ? "*" : " "} ${name.padEnd(24)}${description}`,
  );
  const {
    build = REPOSITORY,
    keep,
    only,
    quick,
    report,
  } = scriptCommand("network")
    .description("Run real brokers and clients on a network with delay, loss and failing hosts.")
    .addOption(
      new Option("--quick", "play the scenarios marked *, in about three minutes").conflicts(
        "only",
      ),
    )
    .option(
      "--only <names>",
      "play these scenarios, separated by commas; thin selects thin-*",
      parseOnly,
    )
    .option(
      "--build <version|directory>",
      "test the brokers and SDK of a release, or of a built package",
      parseBuild,
    )
    .option("--keep", "keep the logs, data and history of scenarios that pass, too")
    .option("--report <file>", "write the counts and failures to this file as JSON")
    .addHelpText("after", `\nScenarios:\n${list.join("\n")}`)
    .parse()
    .opts<Options>();
  const scenarios = only ?? SCENARIOS.filter((each) => !quick || each.quick);
  requireMachine([
    ...new Set(
      scenarios.flatMap(({ setup }) => (setup?.proxy ? [setup.proxy.program.program] : [])),
    ),
  ]);
  const root = typeof build === "string" ? build : (await buildRelease(build)).root;
  const directory = mkdtempSync(join(tmpdir(), "ottla-network-"));
  for (const signal of ["SIGINT", "SIGTERM"] as const) {
    process.on(signal, () => {
      interruption = signal;
      playing?.kill("SIGKILL");
    });
  }

  let passed = 0;
  const failures: string[] = [];
  for (const { description, name } of scenarios) {
    console.log(`${name}: ${description}`);
    const result = await play(name, root, join(directory, name));
    if (interruption !== undefined) {
      if (!keep) remove(directory);
      return 128 + constants.signals[interruption];
    }
    passed += result.passed;
    failures.push(...result.failures.map((failure) => `${name}: ${failure}`));
    if (result.failures.length === 0 && !keep) remove(join(directory, name));
  }
  const failed = failures.length;
  if (failed > 0 || keep) console.log(`the logs and histories are in ${directory}`);
  else remove(directory);
  if (report !== undefined) writeFileSync(report, JSON.stringify({ passed, failed, failures }));
  for (const failure of failures) console.log(`FAILED ${failure.split("\n")[0]}`);
  console.log(`${passed} passed, ${failed} failed`);
  return failed === 0 ? 0 : 1;
}

async function play(name: string, root: string, directory: string): Promise<Result> {
  mkdirSync(directory);
  const resultFile = join(directory, "result.json");
  const child = spawnIsolated(
    [PLAY, name, root, directory, resultFile],
    ["ignore", "inherit", "inherit"],
  );
  playing = child;
  const timer = setTimeout(() => child.kill("SIGKILL"), SCENARIO_MS);
  const [code, signal] = await once(child, "exit");
  clearTimeout(timer);
  if (existsSync(resultFile)) return JSON.parse(readFileSync(resultFile, "utf8"));
  return { passed: 0, failures: [`it ended with ${code ?? signal}, and without a result`] };
}

function remove(directory: string): void {
  rmSync(directory, { recursive: true, force: true, maxRetries: 5 });
}

function parseOnly(text: string, earlier: readonly Scenario[] = []): readonly Scenario[] {
  const named = text.split(",").flatMap((wanted) => {
    const exact = SCENARIOS.filter(({ name }) => name === wanted);
    const found =
      exact.length > 0 ? exact : SCENARIOS.filter(({ name }) => name.startsWith(`${wanted}-`));
    if (found.length > 0) return found;
    const names = SCENARIOS.map(({ name }) => name).join(", ");
    throw new InvalidArgumentError(`There is no scenario "${wanted}". There are: ${names}.`);
  });
  return [...new Set([...earlier, ...named])];
}

function parseBuild(text: string): Release | string {
  if (text === LAST_RELEASE.version) return LAST_RELEASE;
  if (existsSync(join(text, "dist", "client"))) return resolve(text);
  throw new InvalidArgumentError(
    `It must be a built package's directory, or ${LAST_RELEASE.version}.`,
  );
}

process.exitCode = await main().catch((thrown: unknown) => {
  console.error(thrown instanceof Error ? thrown.message : thrown);
  return 1;
});
