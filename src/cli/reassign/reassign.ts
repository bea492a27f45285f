/** `ottla partition reassign ...` */
import { type Command, InvalidArgumentError } from "commander";
import type { PartitionAssignment } from "../../client/index.ts";
import { topicPartition } from "../arguments.ts";
import { withAdmin, withCluster, withOutput } from "../common.ts";
import { count, formatTable, note, UsageError, writeJson, writeLine } from "../output.ts";
import { followJob, printJob } from "./follow-job.ts";
import {
  byteRate,
  type ExecuteOptions,
  type JobOptions,
  jobCommand,
  withExecution,
  withRackOption,
} from "./options.ts";
import { executePlan, followOrLeave, printPlan } from "./run-plan.ts";
import { formatJob } from "./wording.ts";

interface PlanOptions extends JobOptions {
  readonly file?: string;
  readonly allowFewerRacks: boolean;
}

const ABOUT_INPUT = `The first broker of each list is the preferred leader. --file reads the JSON of
kafka-reassign-partitions, which "ottla partition reassign export" also writes.`;

export function registerReassign(partition: Command): void {
  const reassign = partition
    .command("reassign")
    .description("move partitions between brokers, and watch, throttle or cancel the moves");
  registerPlan(reassign);
  registerExecute(reassign);
  registerProgress(reassign);
  registerThrottle(reassign);
  registerCancel(reassign);
  registerExport(reassign);
}

function withAssignments(command: Command): Command {
  return withRackOption(command)
    .argument("[assignments...]", "new replicas, as TOPIC:PARTITION=BROKER,BROKER,...")
    .option("--file <path>", "read the assignments from a JSON file; - is standard input");
}

async function assignmentsOf(
  words: readonly string[],
  { file }: PlanOptions,
): Promise<readonly PartitionAssignment[]> {
  if ((words.length === 0) === (file === undefined)) {
    throw new UsageError("specify assignments as TOPIC:PARTITION=BROKER,BROKER,..., or --file");
  }
  if (file !== undefined) return (await import("./assignments-file.ts")).readAssignments(file);
  return words.map((word) => {
    const [, name, brokers] = /^([^=]+)=(\d{1,10}(?:,\d{1,10})*)$/.exec(word) ?? [];
    if (name === undefined || brokers === undefined) {
      throw new InvalidArgumentError(`"${word}" must be TOPIC:PARTITION=BROKER,BROKER,...`);
    }
    return { ...topicPartition(name), replicas: brokers.split(",").map(Number) };
  });
}

function registerPlan(reassign: Command): void {
  const command = jobCommand(
    reassign,
    "plan",
    "check new assignments and show their effect, without moving anything",
    `
${ABOUT_INPUT}

Examples:
  $ ottla partition reassign plan orders:0=4,2,3
  $ ottla partition reassign plan --file moves.json`,
  );
  withAssignments(command).action(async (words: readonly string[], options: PlanOptions) => {
    const assignments = await assignmentsOf(words, options);
    const plan = await withAdmin(options, (admin) =>
      admin.planReassignment(assignments, { allowFewerRacks: options.allowFewerRacks }),
    );
    await printPlan(plan, options.output);
  });
}

function registerExecute(reassign: Command): void {
  const command = jobCommand(
    reassign,
    "execute",
    "move partitions to new replicas, and show the progress",
    `
${ABOUT_INPUT}
The controller runs the job, so it survives Ctrl-C and a controller failover.

Examples:
  $ ottla partition reassign execute orders:0=4,2,3 orders:1=2,3,4
  $ ottla partition reassign execute --file moves.json --throttle 50MiB`,
  );
  withExecution(withAssignments(command)).action(
    async (words: readonly string[], options: PlanOptions & ExecuteOptions) => {
      const assignments = await assignmentsOf(words, options);
      const { allowFewerRacks } = options;
      await withAdmin(options, async (admin) => {
        const plan = await admin.planReassignment(assignments, { allowFewerRacks });
        await executePlan(admin, plan, options);
      });
    },
  );
}

function registerProgress(reassign: Command): void {
  jobCommand(
    reassign,
    "progress",
    "show the current or last reassignment, rebalance or decommission",
    `
It also lists the partitions that are moving, including those that Kafka's tools reassigned.

Examples:
  $ ottla partition reassign progress
  $ ottla partition reassign progress --watch`,
  )
    .option("--watch", "show the progress until the job ends", false)
    .action((options: JobOptions & { readonly watch: boolean }) =>
      withAdmin(options, async (admin) => {
        const job = await admin.describeReassignment();
        if (options.watch && job !== null) return await followJob(admin, job, options.output);
        const partitions = await admin.listPartitionReassignments();
        if (options.output === "json") return await writeJson({ job, partitions });
        await writeLine(job === null ? "no reassignment job has run" : formatJob(job));
        if (partitions.length === 0) return;
        const rows = partitions.map((each) => [
          each.topic,
          each.partition,
          ...[each.replicas, each.addingReplicas, each.removingReplicas].map(
            (ids) => ids.join() || "-",
          ),
        ]);
        const head = ["Topic", "Partition", "Replicas", "Adding", "Removing"];
        await writeLine(`\n${formatTable(head, rows)}`);
      }),
    );
}

function registerThrottle(reassign: Command): void {
  jobCommand(
    reassign,
    "throttle",
    "change the throttle of the running job",
    `
The throttle ends with the job. It changes no broker or topic settings.

Examples:
  $ ottla partition reassign throttle 100MiB
  $ ottla partition reassign throttle none`,
  )
    .argument("<rate>", "bytes per second that each broker sends, and receives, or none")
    .action(async (text: string, options: JobOptions) => {
      const rate = text === "none" ? null : byteRate(text);
      const job = await withAdmin(options, (admin) => admin.throttleReassignment(rate));
      await printJob(job, options.output);
    });
}

function registerCancel(reassign: Command): void {
  jobCommand(
    reassign,
    "cancel",
    "cancel the running job, or the moves of some partitions",
    `
Partitions that are moving return to their old replicas. Finished moves stay.

Examples:
  $ ottla partition reassign cancel
  $ ottla partition reassign cancel orders:0 orders:1`,
  )
    .argument("[partitions...]", "cancel only these moves, as TOPIC:PARTITION")
    .option("--no-wait", "exit without waiting for the moves to be reverted")
    .action(async (words: readonly string[], options: JobOptions & { readonly wait: boolean }) => {
      const partitions = words.map(topicPartition);
      await withAdmin(options, async (admin) => {
        if (partitions.length === 0) {
          return await followOrLeave(admin, await admin.cancelReassignment(), options);
        }
        await admin.alterPartitionReassignments(
          partitions.map((each) => ({ ...each, replicas: null })),
        );
        if (options.output === "json") await writeJson({ cancelled: partitions });
        else await writeLine(`${count(partitions.length, "move")} cancelled`);
      });
    });
}

function registerExport(reassign: Command): void {
  withOutput(withCluster(reassign.command("export")))
    .description("print the current assignments as a JSON file, to edit or to roll back with")
    .argument("[topics...]", "default: all topics")
    .addHelpText(
      "after",
      `
Example:
  $ ottla partition reassign export orders > moves.json`,
    )
    .action((names: readonly string[], options: JobOptions) =>
      withAdmin(options, async (admin) => {
        const [topics, moving, { brokers }] = await Promise.all([
          names.length === 0 ? admin.listTopics() : admin.describeTopics([...new Set(names)]),
          admin.listPartitionReassignments(),
          admin.describeCluster(),
        ]);
        if (names.length === 0 && brokers.some(({ hasHiddenReplicas }) => hasHiddenReplicas)) {
          note("warning: the export leaves out the topics that you may not describe");
        }
        const adding = new Map(
          moving.map((each) => [`${each.topic}:${each.partition}`, each.addingReplicas]),
        );
        const assignments = topics.flatMap(({ name: topic, partitions }) =>
          partitions.map(({ partition, replicas }) => {
            const added = adding.get(`${topic}:${partition}`) ?? [];
            return { topic, partition, replicas: replicas.filter((id) => !added.includes(id)) };
          }),
        );
        if (options.output === "json")
          return await writeJson({ version: 1, partitions: assignments });
        await writeLine((await import("./assignments-file.ts")).formatAssignments(assignments));
      }),
    );
}
