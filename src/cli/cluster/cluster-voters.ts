/** `ottla cluster voters` */
import { setTimeout as sleep } from "node:timers/promises";
import type { Command } from "commander";
import type { Admin, VotersChange } from "../../client/index.ts";
import { named } from "../../core/base/text.ts";
import { OttlaError } from "../../core/model/errors.ts";
import { sortedIds } from "../../core/model/ids.ts";
import { withAdmin } from "../common.ts";
import { note, writeJson, writeLine } from "../output.ts";
import { type JobOptions, jobCommand } from "../reassign/options.ts";
import { formatVoters } from "../reassign/wording.ts";
import { nodeId } from "./node-choice.ts";

interface Options extends JobOptions {
  readonly execute: boolean;
  readonly confirm: boolean;
  readonly wait: boolean;
}

const POLL_MS = 200;
const POLLS_BEFORE_NOTE_COUNT = 10;

export function registerVoters(cluster: Command): void {
  jobCommand(
    cluster,
    "voters",
    "show or change the voters of the controller quorum, without a restart",
    `
A new voter must be running, and must not have process.roles=broker. It catches up before it votes.
The change is stored in the cluster, so it survives Ctrl-C, a failover and restarts with the old
controller.quorum.voters. It is refused unless a majority of the new voters is running.

Examples:
  $ ottla cluster voters
  $ ottla cluster voters 1,2,4
  $ ottla cluster voters 1,2,4 --execute`,
  )
    .argument("[ids]", "the node.id of every voter, separated by commas", (text) =>
      text.split(",").map((part) => nodeId(part.trim())),
    )
    .option("--execute", "carry out the plan; without it, only print the plan", false)
    .option("--confirm", "add voters although a node lists only itself as a voter", false)
    .option("--no-wait", "exit without waiting for the new voters")
    .action((ids: readonly number[] | undefined, options: Options, command: Command) => {
      if (ids === undefined && options.execute) command.error("error: --execute needs the ids");
      return withAdmin(options, (admin) =>
        ids ? change(admin, ids, options) : show(admin, options),
      );
    });
}

async function show(admin: Admin, { output }: Options): Promise<void> {
  const { controllerId, quorum } = await admin.describeCluster();
  if (quorum === null) {
    const why =
      controllerId < 0
        ? "there is no active controller; `ottla cluster describe` says which nodes to start"
        : "the controller did not answer, or you lack Describe on the cluster";
    throw new OttlaError("NO_QUORUM", `the voters are unknown: ${why}`);
  }
  const { missingVoterIds: missing = [], wantedVoterIds } = quorum;
  const voters = wantedVoterIds ?? quorum.voters.map(({ id }) => id);
  if (output === "json") await writeJson({ voters, missing });
  else
    await writeLine(
      `Voters: ${voters.join()}${missing.length > 0 ? `  Missing: ${missing.join()}` : ""}`,
    );
}

async function change(admin: Admin, ids: readonly number[], options: Options): Promise<void> {
  const { confirm, execute, output } = options;
  const plan = await admin.changeVoters(ids, { confirm, validateOnly: !execute });
  const isSame = plan.from.join() === plan.to.join();
  if (output === "json") await writeJson({ plan, executed: execute });
  else await writeLine(isSame ? `Voters: ${plan.to.join()} (no change)` : formatVoters(plan));
  for (const warning of plan.warnings) note(`warning: ${warning}`);
  if (!execute && !isSame) note("Nothing has changed. Add --execute to carry out the plan.");
  if (!execute || !options.wait) return;
  await waitFor(admin, plan);
  if (output !== "json") await writeLine(`The voters are now ${plan.to.join()}.`);
}

/** A voter that was already wanted may be down, so it is awaited only while another has to leave. */
async function waitFor(admin: Admin, { from, to }: VotersChange): Promise<void> {
  for (let polls = 1; ; polls++) {
    const { quorum } = await admin.describeCluster();
    if (quorum !== null) {
      const { wantedVoterIds: wanted = to } = quorum;
      if (wanted.join() !== to.join()) {
        const message = `another change has set the voters to ${wanted.join()}`;
        throw new OttlaError("INVALID_REQUEST", message);
      }
      const voters = sortedIds(quorum.voters.map(({ id }) => id));
      const joining = to.filter((id) => !voters.includes(id));
      const leaving = voters.filter((id) => !to.includes(id));
      if (leaving.length === 0 && joining.every((id) => from.includes(id))) return;
      if (polls === POLLS_BEFORE_NOTE_COUNT) {
        const subject =
          joining.length > 0
            ? `${named("node", joining)} to catch up, and to accept the controller's connection`
            : `${named("node", leaving)} to leave`;
        note(`Waiting for ${subject}. The change continues in the cluster after Ctrl-C.`);
      }
    }
    await sleep(POLL_MS);
  }
}
