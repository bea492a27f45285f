/** Prints a plan, and executes it if the command asks for that. */
import { whyNoMoves } from "../../api/services/inspect/plan-wording.ts";
import type { Admin, ReassignmentJob, ReassignmentPlan } from "../../client/index.ts";
import { EXIT } from "../../main/exit-codes.ts";
import { note, type OutputFormat, writeJson, writeLine } from "../output.ts";
import { followJob, HOW_TO_CONTINUE, printJob } from "./follow-job.ts";
import type { ExecuteOptions } from "./options.ts";
import { formatPlan, isMoving } from "./wording.ts";

/** Returns whether there is something to execute. A refused plan sets the exit code. */
export async function printPlan(plan: ReassignmentPlan, output: OutputFormat): Promise<boolean> {
  const { kind, moves, refusals, warnings } = plan;
  if (output === "json") await writeJson({ plan });
  else if (refusals.length === 0) await writeLine(formatPlan(plan));
  if (refusals.length > 0) {
    note(["error: the plan is refused, and nothing was moved", ...refusals].join("\n  "));
    process.exitCode = EXIT.REFUSED;
    return false;
  }
  for (const warning of warnings) note(`warning: ${warning}`);
  if (moves.length > 0 || kind === "decommission") return true;
  note(whyNoMoves(plan));
  return false;
}

export async function executePlan(
  admin: Admin,
  plan: ReassignmentPlan,
  options: ExecuteOptions,
): Promise<void> {
  if (!(await printPlan(plan, options.output))) return;
  const job = await admin.executeReassignment(plan, {
    throttleBytesPerSecond: options.throttle,
    maxMovesPerBroker: options.maxMovesPerBroker,
  });
  await followOrLeave(admin, job, options);
}

export async function followOrLeave(
  admin: Admin,
  job: ReassignmentJob,
  { output, wait }: Pick<ExecuteOptions, "output" | "wait">,
): Promise<void> {
  if (wait) return await followJob(admin, job, output);
  await printJob(job, output);
  if (isMoving(job)) note(HOW_TO_CONTINUE);
}
