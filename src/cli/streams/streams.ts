/** `ottla streams ...`: resets and recovers applications of `ottla/streams`. */
import { type Command, Option } from "commander";
import type { ApplicationOptions, ChangelogRecovery } from "../../streams/index.ts";
import { collect } from "../arguments.ts";
import { type ClusterOptions, type OutputOptions, withCluster, withOutput } from "../common.ts";
import { count, formatTable, note, UsageError, writeJson, writeLine } from "../output.ts";

interface Options extends ClusterOptions, OutputOptions {
  readonly execute?: true;
}

export function registerStreams(program: Command): void {
  const streams = program
    .command("streams")
    .description("reset and recover stream processing applications");
  command(streams, "reset", "delete an application's offsets and state")
    .option("--internal-topic <name>", "also delete this unclaimed topic; repeatable", collect)
    .option("--if-exists", "succeed if there is no such application")
    .addHelpText(
      "after",
      `
Stop all instances first. They then read their inputs from the beginning, and write their results
again. Input topics, output topics and state directories stay. If a reset is interrupted, run it again.

Examples:
  $ ottla streams reset billing
  $ ottla streams reset billing --execute`,
    )
    .action(reset);
  command(streams, "recover", "bring back deleted changelogs or lost offsets, or accept gaps")
    .option("--state-dir <path>", "write changelogs from the stateDir of one instance")
    .addOption(
      new Option("--offsets", "set rewound or expired offsets to the last commits").conflicts(
        "stateDir",
      ),
    )
    .addOption(
      new Option("--accept-gaps", "continue although stores lack records").conflicts([
        "stateDir",
        "offsets",
      ]),
    )
    .addHelpText(
      "after",
      `
Stop all instances first, except for --accept-gaps. Use --state-dir for each instance's directory. The
exit code is then 1 while a partition still lacks its state.

Examples:
  $ ottla streams recover billing --state-dir /var/lib/billing --execute
  $ ottla streams recover billing --offsets --execute
  $ ottla streams recover billing --accept-gaps`,
    )
    .action(recover);
}

function command(parent: Command, name: string, description: string): Command {
  return withOutput(
    withCluster(parent.command(name).description(`${description}; a dry run without --execute`)),
  )
    .argument("<application>", "the applicationId")
    .addOption(
      new Option("--dry-run", "show the changes without making them (default)").conflicts(
        "execute",
      ),
    )
    .option("--execute", "make the changes");
}

function applicationOptions(applicationId: string, options: Options): ApplicationOptions {
  return {
    bootstrapServers: options.bootstrapServer,
    ...options.security,
    requestTimeoutMs: options.timeoutMs,
    applicationId,
    dryRun: options.execute !== true,
  };
}

async function reset(
  applicationId: string,
  options: Options & { readonly internalTopic?: readonly string[]; readonly ifExists?: true },
): Promise<void> {
  const { resetApplication } = await import("../../streams/runtime/admin/reset.ts");
  const { execute: executed = false, ifExists, internalTopic: internalTopics } = options;
  const done = await resetApplication({
    ...applicationOptions(applicationId, options),
    internalTopics,
    ifExists,
  });
  if (options.output === "json") return await writeJson({ applicationId, ...done, executed });
  const rows = [
    ...done.inputTopics.map((name) => [name, "read from the beginning"]),
    ...done.internalTopics.map((name) => [name, "delete"]),
    ...done.unclaimedTopics.map((name) => [name, "keep: unclaimed (--internal-topic deletes it)"]),
  ];
  await writeLine(formatTable(["TOPIC", "ACTION"], rows));
  for (const name of done.intermediateTopics) {
    note(
      `warning: ${applicationId} writes and reads ${name}; empty it, or its records count twice`,
    );
  }
  if (done.runningInstances > 0)
    note(`warning: first stop ${count(done.runningInstances, "running instance")}`);
  note(
    executed
      ? `Reset ${applicationId}.`
      : "Dry run: nothing was changed. Add --execute to reset the application.",
  );
}

const ACTIONS: Readonly<Record<ChangelogRecovery["result"], string>> = {
  recovered: "write from this directory",
  "no-copy": "none: this directory lacks the last commit",
  "not-empty": "none: this directory has the state, but the topic must be deleted first",
};

async function recover(
  applicationId: string,
  options: Options & {
    readonly stateDir?: string;
    readonly offsets?: true;
    readonly acceptGaps?: true;
  },
): Promise<void> {
  const { recoverApplication } = await import("../../streams/runtime/admin/recover.ts");
  const { execute: executed = false, stateDir } = options;
  if (options.offsets) return await setOffsets(applicationId, options);
  if (options.acceptGaps) return await goOnWithGaps(applicationId, options);
  if (stateDir === undefined)
    throw new UsageError("specify what to recover: --state-dir, --offsets or --accept-gaps");
  const results = await recoverApplication({
    ...applicationOptions(applicationId, options),
    stateDir,
  });
  if (results.some(({ result }) => result !== "recovered")) process.exitCode = 1;
  if (options.output === "json") {
    for (const each of results) await writeJson({ ...each, executed });
  } else if (results.length === 0) {
    await writeLine(`No changelog of ${applicationId} lacks state.`);
  } else {
    const rows = results.map(({ partition, result, topic }) => [topic, partition, ACTIONS[result]]);
    await writeLine(formatTable(["TOPIC", "PARTITION", "ACTION"], rows));
    if (!executed) note("Dry run: nothing was changed. Add --execute to write the changelogs.");
  }
}

async function setOffsets(applicationId: string, options: Options): Promise<void> {
  const { recoverOffsets } = await import("../../streams/runtime/admin/recover-offsets.ts");
  const { execute: executed = false } = options;
  const offsets = await recoverOffsets(applicationOptions(applicationId, options));
  if (options.output === "json") {
    for (const each of offsets) await writeJson({ ...each, executed });
    return;
  }
  if (offsets.length === 0) return await writeLine(`${applicationId} has no offsets to recover.`);
  const rows = offsets.map(({ offset, partition, topic }) => [topic, partition, offset]);
  await writeLine(formatTable(["TOPIC", "PARTITION", "NEW-OFFSET"], rows));
  if (!executed) note("Dry run: nothing was changed. Add --execute to commit these offsets.");
}

async function goOnWithGaps(applicationId: string, options: Options): Promise<void> {
  const { acceptGaps } = await import("../../streams/runtime/admin/accept-gaps.ts");
  const { execute: executed = false } = options;
  const gaps = await acceptGaps(applicationOptions(applicationId, options));
  if (options.output === "json") return await writeJson({ applicationId, ...gaps, executed });
  const rows = [
    ...gaps.missed.map(({ endOffset, partition, startOffset, store, topic }) => {
      const offsets = gaps.isGrowing
        ? `from ${startOffset} until it is back (${endOffset - startOffset} so far)`
        : `${startOffset} to ${endOffset - 1}`;
      return [topic, partition, `the store "${store}" misses offsets ${offsets}`];
    }),
    ...gaps.truncated.map(({ partition, topic }) => [
      topic,
      partition,
      "an unclean election or a recovery may have removed records",
    ]),
  ];
  if (rows.length === 0) return await writeLine(`${applicationId} has no gaps to accept.`);
  await writeLine(formatTable(["TOPIC", "PARTITION", "GAP"], rows));
  note(
    executed
      ? `${applicationId} can continue without these records.`
      : "Dry run: nothing was changed. Add --execute to continue without these records.",
  );
}
