/**
 * Plays one scenario. run.ts starts it in namespaces of its own, with the scenario's name, the build's
 * directory, the directory for its files, and the file for its result.
 */
import { writeFileSync } from "node:fs";
import { loadBuild } from "../../test/release/builds.ts";
import { Checks } from "../proof/checks.ts";
import { SCENARIOS } from "./scenarios/all.ts";
import type { Scenario } from "./scenarios/scenario.ts";
import { setUp } from "./stage/setup.ts";
import { Abandoned, Stage } from "./stage/stage.ts";

const [name, root, directory, resultFile] = process.argv.slice(2) as [
  string,
  string,
  string,
  string,
];
const scenario = SCENARIOS.find((each) => each.name === name) as Scenario;
const checks = new Checks();

function report(thrown: unknown): void {
  if (!(thrown instanceof Abandoned)) checks.fail("the scenario runs", String(thrown));
}

async function play(): Promise<void> {
  const build = await loadBuild(root);
  const stage = new Stage(
    await setUp(scenario.setup ?? {}, build, directory),
    build,
    directory,
    checks,
  );
  await stage.createTopics();
  await scenario.play(stage).catch(report);
  await stage.finish();
}

await play().catch(report);
writeFileSync(resultFile, JSON.stringify({ passed: checks.passed, failures: checks.failures }));
// The kernel ends the brokers and the router with this process.
process.exit(0);
