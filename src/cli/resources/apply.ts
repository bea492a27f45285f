/** `ottla apply`: makes a cluster match resource files. */
import { type Command, Option } from "commander";
import { CONFIRMING_HEADERS } from "../../core/model/confirmed-metadata.ts";
import { EXIT } from "../../main/exit-codes.ts";
import { refuseIfAny } from "../../resources/core/mistakes.ts";
import type { Consent, Step } from "../../resources/core/model.ts";
import { type ClusterOptions, type OutputOptions, withCluster, withOutput } from "../common.ts";
import { count, note, outliveReader, printable, writeJson, writeLine } from "../output.ts";
import { registryOf, withRegistry } from "../schema/connection.ts";
import { openTarget } from "./connect.ts";

interface Options extends ClusterOptions, OutputOptions {
  readonly dryRun?: true;
  readonly check?: true;
  readonly allowDelete?: true;
  readonly allowShorten?: true;
  readonly allowMorePartitions?: true;
  readonly allowRemoveDeny?: true;
  readonly updatePasswords?: true;
}

export function registerApply(program: Command): void {
  const command = program
    .command("apply")
    .description("make topics, users, ACLs and other resources match YAML or JSON files")
    .argument("<files...>", "resource files, directories of them, or - for standard input")
    .option("--dry-run", "validate and print the changes, without making them")
    .addOption(
      new Option(
        "--check",
        `print the differences, and exit with ${EXIT.DRIFT} if there are any`,
      ).conflicts("updatePasswords"),
    )
    .option("--allow-delete", "delete the topics, users and subjects that have absent: true")
    .option("--allow-shorten", "make changes that can lose records, such as a shorter retention")
    .option("--allow-more-partitions", "add partitions, which sends keys to other partitions")
    .option(
      "--allow-remove-deny",
      "also remove Deny ACLs that were added by hand and are not listed",
    )
    .option("--update-passwords", "also set the passwords of users that exist")
    .addHelpText(
      "after",
      `
A file lists topics, groups, users, acls, quotas, limits and subjects:

  topics:
    - name: orders
      partitions: 6
      configs: { retention.ms: 7d }

Settings and ACLs that an entry does not list are removed, except a Deny that was added by hand.
Resources without an entry stay as they are.

Examples:
  $ ottla apply shop.yaml --dry-run
  $ ottla apply shop.yaml billing.yaml
  $ ottla apply resources/ --check`,
    );
  withOutput(withRegistry(withCluster(command))).action(apply);
}

async function apply(files: readonly string[], options: Options, command: Command): Promise<void> {
  outliveReader();
  const { entriesOf, readResources } = await import("../../resources/files/resources.ts");
  const { compare } = await import("../../resources/apply.ts");
  const wanted = await readResources(files);
  await using target = await openTarget(
    options,
    wanted.subjects.length > 0 ? await registryOf(command, CONFIRMING_HEADERS) : undefined,
  );
  const plan = await compare(target, wanted, options);
  const { drift, steps } = plan;
  const conflicts = options.check ? [...plan.conflicts, ...drift] : plan.conflicts;
  const warnings = new Set([...plan.warnings, ...drift]);
  for (const conflict of conflicts) warnings.delete(conflict);
  for (const warning of warnings) note(`warning: ${warning}`);
  if (steps.length + conflicts.length === 0) {
    if (!options.check && !options.dryRun) await plan.apply([], []);
    return note(`No changes for ${count(entriesOf(wanted).length, "resource")}.`);
  }
  if (options.check || options.dryRun) for (const step of steps) await print(step, options);
  if (options.check) {
    for (const text of conflicts) {
      await (options.output === "json"
        ? writeJson({ action: "conflict", text })
        : writeLine(printable(text)));
    }
    process.exitCode = EXIT.DRIFT;
    return note(
      `The cluster differs from the files in ${count(steps.length + conflicts.length, "place")}.`,
    );
  }
  refuseIfAny("INVALID_REQUEST", conflicts);
  if (options.dryRun) {
    // A pull request is often checked with a login that may only read, and without the passwords.
    const refusals = await plan.refusals(steps, consentsOf(options));
    for (const { isOfCaller, message } of refusals) if (isOfCaller) note(`warning: ${message}`);
    refuseIfAny(
      "INVALID_REQUEST",
      refusals.filter((one) => !one.isOfCaller).map(({ message }) => message),
    );
    return note(`Planned ${count(steps.length, "change")}. Nothing was changed.`);
  }
  await plan.apply(steps, consentsOf(options), (step) => print(step, options));
  note(`Made ${count(steps.length, "change")}.`);
}

function consentsOf(options: Options): Consent[] {
  const { allowDelete, allowMorePartitions, allowShorten } = options;
  const given = [
    allowDelete && "delete",
    allowShorten && "shorten",
    allowMorePartitions && "more-partitions",
  ] as const;
  return given.filter((consent) => consent !== undefined);
}

function print({ action, entry, needs, text }: Step, options: Options): Promise<void> {
  const flag = needs === undefined ? null : `--allow-${needs}`;
  if (options.output === "json")
    return writeJson({ action, resource: entry.id, at: entry.at(), text, needs: flag });
  const isMissing = needs !== undefined && !consentsOf(options).includes(needs);
  return writeLine(printable(isMissing ? `${text} (needs ${flag})` : text));
}
