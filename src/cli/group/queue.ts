/** `ottla queue ...`: share groups as job queues. */

import { type Command, InvalidArgumentError } from "commander";
import { shownJob } from "../../api/services/inspect/dead-job.ts";
import { shownGroup } from "../../api/services/inspect/group-facts.ts";
import type {
  DeadLetterId,
  DeadLettersOptions,
  QueueAdmin,
  QueueDescription,
} from "../../client/index.ts";
import { changeResult, pauseResult } from "../../client/queue/admin/results.ts";
import { queueState } from "../../core/queue/queue-state.ts";
import {
  type ClusterOptions,
  type OutputOptions,
  withAdmin,
  withCluster,
  withOutput,
} from "../common.ts";
import {
  formatTable,
  note,
  printable,
  report,
  UsageError,
  writeJson,
  writeLine,
} from "../output.ts";
import { withRegistry } from "../schema/connection.ts";
import { adaptAdvice } from "../suggestions.ts";
import { decodedLetters, printLetters, readableLetters, reportChange } from "./dead-letters.ts";

type Options = ClusterOptions & OutputOptions;

interface LetterFlags extends Options {
  readonly all?: true;
  readonly letter?: readonly DeadLetterId[];
  readonly before?: string;
}

const UNKNOWN = "unknown";
const BEFORE = "leave out the letters that came after the deadBefore of an earlier describe";

export function registerQueue(program: Command): void {
  const queue = program.command("queue").description("inspect and operate job queues");
  const command = (name: string, description: string, ...examples: string[]): Command =>
    withOutput(withCluster(queue.command(name).description(description)))
      .argument("<group>", "the share group")
      .addHelpText(
        "after",
        `\nExamples:${examples.map((each) => `\n  $ ottla queue ${name} ${each}`).join("")}`,
      );

  command("describe", "count jobs by state, and show problems and the last errors", "mail").action(
    async (groupId: string, options: Options) => {
      const described = await withQueues(options, (queues) => queues.describe(groupId));
      await (options.output === "json" ? writeJson(described) : printQueue(described));
    },
  );

  withRegistry(
    command(
      "dead-letters",
      "list dead letters with their keys and values, newest first",
      "mail",
      "mail --limit 100 --output json",
    ),
  )
    .option("--decode", "decode by schema ids in JSON output too, and fail if the registry does")
    .option("--limit <count>", "letters in a page, at most 1000", parseLimit, 20)
    .option("--cursor <cursor>", "continue after an earlier page")
    .action(
      async (
        groupId: string,
        options: Options & DeadLettersOptions & { readonly decode?: true },
        self: Command,
      ) => {
        const { cursor, limit } = options;
        const page = await withQueues(options, (queues) =>
          queues.deadLetters(groupId, { cursor, limit }),
        );
        let { letters } = page;
        if (options.decode) letters = await decodedLetters(letters, self);
        else if (options.output !== "json") letters = await readableLetters(letters, self);
        if (options.output !== "json") return await printLetters({ ...page, letters });
        await writeJson({ groupId, ...page, letters: letters.map((each) => shownJob(each)) });
      },
    );

  for (const [name, description] of [
    ["pause", "stop delivering jobs to the workers"],
    ["resume", "deliver jobs again after a pause"],
  ] as const) {
    command(name, description, "mail").action(async (groupId: string, options: Options) => {
      const { outcome } = await withQueues(options, (queues) => queues[name](groupId));
      if (options.output === "json")
        await writeJson({ groupId, paused: name === "pause", outcome });
      else await report(pauseResult(name, shownGroup(groupId), outcome));
    });
  }

  command("redrive", "send dead letters back to their topics", "mail --all", "mail --letter 0:17")
    .option("--all", "send every dead letter")
    .option("--letter <partition:offset>", "send this dead letter; repeatable", addLetter)
    .option("--before <position>", BEFORE)
    .action(async (groupId: string, options: LetterFlags) => {
      const request = { letters: chosenLetters(options), before: options.before };
      const change = await withQueues(options, (queues) => queues.redrive(groupId, request));
      const result = changeResult("redrive", "dead letter", change.sent, change);
      await reportChange(result, options.output === "json" && { groupId, ...change });
    });

  command(
    "discard",
    "give dead letters up without running them",
    "mail --letter 0:17",
    "mail --all",
  )
    .option("--all", "discard every dead letter")
    .option("--letter <partition:offset>", "discard this dead letter; repeatable", addLetter)
    .option("--before <position>", BEFORE)
    .action(async (groupId: string, options: LetterFlags) => {
      const request = {
        letters: chosenLetters(options) ?? ("all" as const),
        before: options.before,
      };
      const change = await withQueues(options, (queues) => queues.discard(groupId, request));
      const result = changeResult("discard", "dead letter", change.discarded, change);
      await reportChange(result, options.output === "json" && { groupId, ...change });
    });

  command("delete", "delete a queue's group and settings, but not its jobs' topics", "mail").action(
    async (groupId: string, options: Options) => {
      await withAdmin(options, async (admin) => {
        const found = (await admin.listGroups()).find((each) => each.groupId === groupId);
        if (found !== undefined && found.type !== "share") {
          throw new UsageError(
            `group ${shownGroup(groupId)} is not a queue; use \`ottla group delete\``,
          );
        }
        const { deleteQueue } = await import("../../client/queue/admin/delete-queue.ts");
        for (const sentence of await deleteQueue(admin, groupId)) note(sentence);
      });
      if (options.output === "json") await writeJson({ groupId, deleted: true });
      else await writeLine(`queue ${shownGroup(groupId)} deleted`);
    },
  );
}

/** Undefined for all. */
function chosenLetters({ all, letter }: LetterFlags): readonly DeadLetterId[] | undefined {
  if ((all === undefined) !== (letter === undefined)) return letter;
  throw new UsageError("specify either --all or --letter");
}

export function parseLimit(text: string): number {
  if (/^([1-9]\d{0,2}|1000)$/.test(text)) return Number(text);
  throw new InvalidArgumentError("Expected a number from 1 to 1000.");
}

function addLetter(text: string, earlier: readonly DeadLetterId[] = []): readonly DeadLetterId[] {
  const match = /^(\d{1,9}):(\d{1,15})$/.exec(text);
  if (match === null) throw new InvalidArgumentError("Expected partition:offset, such as 0:17.");
  return [...earlier, { partition: Number(match[1]), offset: Number(match[2]) }];
}

async function withQueues<Result>(
  options: ClusterOptions,
  use: (queues: QueueAdmin) => Promise<Result>,
): Promise<Result> {
  const { QueueAdmin } = await import("../../client/index.ts");
  await using queues = new QueueAdmin({
    bootstrapServers: options.bootstrapServer,
    ...options.security,
    requestTimeoutMs: options.timeoutMs,
  });
  return await use(queues);
}

async function printQueue(queue: QueueDescription): Promise<void> {
  const { dead, deadLetterTopic, groupId, lastErrors, partitions, workers } = queue;
  const summary = {
    QUEUE: shownGroup(groupId),
    STATE: queueState(queue),
    WORKERS: workers ?? UNKNOWN,
    DEAD: dead === null ? UNKNOWN : `${queue.deadComplete ? "" : "at least "}${dead}`,
    "DEAD-LETTER-TOPIC": deadLetterTopic ?? "-",
    LOST: queue.lost ?? UNKNOWN,
    WAITING: queue.jobs.waiting ?? UNKNOWN,
  };
  await writeLine(formatTable(Object.keys(summary), [Object.values(summary)]));
  for (const { message, reason, remedy, stuck } of queue.problems) {
    await writeLine(
      `\n${stuck ? "Stuck" : "Warning"} (${reason}): ${printable(message)}\n  ${adaptAdvice(remedy)}`,
    );
  }
  const jobs = partitions.map((each) => [
    each.topic,
    each.partition,
    each.waiting ?? UNKNOWN,
    each.active ?? UNKNOWN,
    each.delayed,
  ]);
  if (jobs.length > 0)
    await writeLine(
      `\n${formatTable(["TOPIC", "PARTITION", "WAITING", "ACTIVE", "DELAYED"], jobs)}`,
    );
  if (lastErrors.length === 0) return;
  const errors = lastErrors.map((each) => [
    `${each.partition}:${each.offset}`,
    printable(each.topic),
    each.deliveryCount,
    printable(each.reason),
  ]);
  await writeLine(`\n${formatTable(["LETTER", "TOPIC", "DELIVERIES", "ERROR"], errors)}`);
}
