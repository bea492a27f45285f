/**
 * The tasks that the Helm chart in deploy/helm runs in its containers: `main.js TASK SPEC`, where
 * SPEC is JSON. The chart is their only caller, so they are not subcommands of `ottla`.
 */
import { Command } from "commander";
import type { Admin } from "../../client/index.ts";
import { type ClusterOptions, withAdmin, withCluster } from "../common.ts";
import { note } from "../output.ts";
import { openTarget } from "../resources/connect.ts";
import { runProgram } from "../root-command.ts";
import { inClusterApi } from "./api.ts";

const program = new Command("ottla-kubernetes").exitOverride();

function task(name: string): Command {
  return program.command(name).argument("<spec>", "the task's settings", (t) => JSON.parse(t));
}

function adminTask<Spec>(name: string, run: (admin: Admin, spec: Spec) => Promise<void>): void {
  withCluster(task(name)).action((spec: Spec, options: ClusterOptions) =>
    withAdmin(options, (admin) => run(admin, spec)),
  );
}

task("configure").action(async (spec) => {
  const { configure } = await import("./configure.ts");
  await configure(inClusterApi(), spec, note);
});
task("credentials").action(async (spec) => {
  const { ensureCredentials } = await import("./credentials.ts");
  await ensureCredentials(inClusterApi(), spec, note);
});
withCluster(task("setup")).action(async (spec, options: ClusterOptions) => {
  const { setUp } = await import("./setup.ts");
  await using target = await openTarget(options);
  await setUp(inClusterApi(), target, spec, note);
});
adminTask(
  "drain",
  async (admin, spec: import("./drain.ts").DrainSpec & import("./preflight.ts").PreflightSpec) => {
    const { preflight } = await import("./preflight.ts");
    await preflight(inClusterApi(), spec);
    const { drain } = await import("./drain.ts");
    await drain(inClusterApi(), admin, spec, note);
  },
);
adminTask("guard", async (admin, spec: import("./guard.ts").GuardSpec) => {
  const { runGuard } = await import("./guard.ts");
  await runGuard(inClusterApi(), admin, spec, note);
});

process.exitCode = await runProgram(program, process.argv.slice(2));
