/** `ottla cluster rebalance` and `ottla cluster decommission` */
import type { Command } from "commander";
import type { Admin, ReassignmentJob, ReassignmentPlan } from "../../client/index.ts";
import { OttlaError } from "../../core/model/errors.ts";
import { chosenNode, type NodeOptions, withNodeChoice } from "../cluster/node-choice.ts";
import { withAdmin } from "../common.ts";
import { note } from "../output.ts";
import { HOW_TO_CONTINUE, printJob } from "./follow-job.ts";
import { type ExecuteOptions, jobCommand, withExecution, withRackOption } from "./options.ts";
import { executePlan, followOrLeave, printPlan } from "./run-plan.ts";
import { isMoving, titleOf } from "./wording.ts";

interface Options extends ExecuteOptions {
  readonly execute: boolean;
}

interface DecommissionOptions extends Options, NodeOptions {
  readonly allowFewerRacks: boolean;
}

const ABOUT_JOBS = `The controller runs the job, so it survives Ctrl-C and a controller failover. Repeat the command to
watch it again. "ottla partition reassign" can throttle or cancel it.`;

export function registerClusterJobs(cluster: Command): void {
  const rebalance = jobCommand(
    cluster,
    "rebalance",
    "spread replicas and leaders evenly over the brokers",
    `
Run it after adding a broker. It balances by count and size, spreads over racks and machines, and
moves as little data as it can. After a restart, it returns partitions to their preferred leaders.

${ABOUT_JOBS}

Examples:
  $ ottla cluster rebalance
  $ ottla cluster rebalance --execute --throttle 50MiB`,
  ).option("--execute", "carry out the plan; without it, only print the plan", false);
  withExecution(rebalance).action((options: Options) =>
    run(
      ({ kind }) => kind === "rebalance",
      options,
      (admin) => admin.planRebalance(),
    ),
  );

  const decommission = jobCommand(
    cluster,
    "decommission",
    "move all replicas off a broker or a machine, hand over its vote, and unregister it",
    `
When the command reports that the broker is drained, stop the broker. The controller then
unregisters it. A broker that is already down is unregistered as soon as its replicas are rebuilt.
With --processes, the supervisor stops a drained broker, unless it is the machine's first.
A voter's vote goes to a node on another machine at the start, and stays there if you cancel.

${ABOUT_JOBS}

Examples:
  $ ottla cluster decommission --id 4
  $ ottla cluster decommission --machine kafka-3.example.com --execute --throttle 50MiB`,
  );
  withNodeChoice(decommission).option(
    "--execute",
    "carry out the plan; without it, only print the plan",
    false,
  );
  withRackOption(withExecution(decommission)).action((options: DecommissionOptions) => {
    const subject = chosenNode(decommission, options);
    const planOptions = { allowFewerRacks: options.allowFewerRacks };
    return run(
      ({ brokerId, leaving }) => (leaving?.machine ?? brokerId) === subject,
      options,
      (admin) =>
        typeof subject === "string"
          ? admin.planMachineDecommission(subject, planOptions)
          : admin.planDecommission(subject, planOptions),
    );
  });
}

function run(
  isSameJob: (job: ReassignmentJob) => boolean,
  options: Options,
  plan: (admin: Admin) => Promise<ReassignmentPlan>,
): Promise<void> {
  const { execute, output, throttle } = options;
  return withAdmin(options, async (admin) => {
    const job = await admin.describeReassignment();
    if (job !== null && isSameJob(job)) {
      if (job.state === "drained") return await printJob(job, output);
      if (job.state === "running") {
        note(`The ${titleOf(job)} is already running.`);
        const changes = execute && throttle !== undefined;
        const current = changes ? await admin.throttleReassignment(throttle) : job;
        return await followOrLeave(admin, current, { output, wait: execute && options.wait });
      }
    }
    if (job !== null && job.kind !== "repair" && isMoving(job)) {
      note(HOW_TO_CONTINUE);
      throw new OttlaError("REASSIGNMENT_IN_PROGRESS", `a ${titleOf(job)} is ${job.state}`);
    }
    if (execute) await executePlan(admin, await plan(admin), options);
    else if (await printPlan(await plan(admin), output)) {
      note("Nothing has changed. Add --execute to carry out the plan.");
    }
  });
}
