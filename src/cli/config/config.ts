/** `ottla config ...`: the settings of topics, groups and brokers. */
import { type Command, Option } from "commander";
import type {
  Admin,
  AlteredConfigs,
  ConfigChange,
  ConfigEntry,
  ConfigResource,
} from "../../client/index.ts";
import { withUnit } from "../../core/base/quantities.ts";
import { nearestOf } from "../../core/config/definitions.ts";
import { nothingToDo } from "../../core/model/outcome.ts";
import { parseAssignment } from "../../main/properties.ts";
import { collect, integer } from "../arguments.ts";
import {
  type ClusterOptions,
  type OutputOptions,
  withAdmin,
  withCluster,
  withOutput,
} from "../common.ts";
import {
  count,
  formatTable,
  note,
  report,
  styledIf,
  UsageError,
  writeJson,
  writeLine,
} from "../output.ts";

type Resource = ConfigResource | { readonly type: "group"; readonly name: string };

interface Options extends ClusterOptions, OutputOptions {
  readonly topic?: string;
  readonly group?: string;
  readonly broker?: number;
  readonly cluster?: true;
}

interface DescribeOptions extends Options {
  readonly changed: boolean;
}

interface AlterOptions extends Options, Record<ConfigChange["operation"], readonly string[]> {
  readonly dryRun: boolean;
  readonly confirm: boolean;
}

export function registerConfig(program: Command): void {
  const config = program
    .command("config")
    .description("show and change topic, group and broker settings");
  command(config, "describe", "show settings with their values and sources")
    .argument("[keys...]", "default: all settings")
    .option("--changed", "omit settings that have their built-in default", false)
    .addHelpText(
      "after",
      `
Examples:
  $ ottla config describe --topic orders
  $ ottla config describe --group mail
  $ ottla config describe --broker 1 --changed
  $ ottla config describe --cluster min.insync.replicas --output json`,
    )
    .action(describe);
  command(config, "alter", "change settings without a restart")
    .option("--set <key=value>", "set a setting; repeatable", collect, [])
    .option("--delete <key>", "reset a setting to its default; repeatable", collect, [])
    .option("--append <key=value>", "add a value to a list; repeatable", collect, [])
    .option("--subtract <key=value>", "remove a value from a list; repeatable", collect, [])
    .option("--dry-run", "validate the changes without applying them", false)
    .option("--confirm", "make the changes although they delete stored records", false)
    .addHelpText(
      "after",
      `
Either all changes are applied or none. A read-only setting needs a restart with a changed file.

Examples:
  $ ottla config alter --topic orders --set retention.ms=1d
  $ ottla config alter --topic orders --append cleanup.policy=compact --confirm
  $ ottla config alter --group mail --set share.auto.offset.reset=earliest
  $ ottla config alter --cluster --set log.retention.ms=14d
  $ ottla config alter --broker 1 --delete log.retention.ms`,
    )
    .action(alter);
}

function command(config: Command, name: string, description: string): Command {
  return withOutput(withCluster(config.command(name).description(description)))
    .addOption(new Option("-t, --topic <name>", "a topic").conflicts(["broker", "cluster"]))
    .addOption(
      new Option(
        "-g, --group <id>",
        "a consumer or share group, which need not exist yet",
      ).conflicts(["topic", "broker", "cluster"]),
    )
    .addOption(
      new Option("--broker <id>", "one broker")
        .argParser(integer(0, 2_147_483_647))
        .conflicts("cluster"),
    )
    .option("--cluster", "the defaults of all brokers");
}

function resourceOf({ broker, cluster, group, topic }: Options): Resource {
  if (group !== undefined) return { type: "group", name: group };
  if (topic !== undefined) return { type: "topic", name: topic };
  if (broker !== undefined) return { type: "broker", name: String(broker) };
  if (cluster) return { type: "broker", name: "" };
  throw new UsageError(
    "specify whose settings: --topic NAME, --group ID, --broker ID or --cluster",
  );
}

function titleOf({ name, type }: Resource): string {
  return type === "broker" && name === "" ? "the cluster" : `${type} ${name}`;
}

async function describe(keys: readonly string[], options: DescribeOptions): Promise<void> {
  const resource = resourceOf(options);
  const all = await withAdmin(options, async (admin) =>
    resource.type === "group"
      ? await admin.describeGroupConfigs(resource.name)
      : ((await admin.describeConfigs([resource]))[0]?.entries ?? []),
  );
  const named = keys.length === 0 ? all : keys.map((key) => entryOf(all, key, resource));
  const entries = options.changed ? named.filter(isChanged) : named;
  if (options.output === "json") {
    const { name: resourceName, type: resourceType } = resource;
    for (const entry of entries) await writeJson({ resourceType, resourceName, ...entry });
    return;
  }
  const rows = entries.map((entry) => [
    entry.key,
    styledIf(!isChanged(entry), "faint", entry.source),
    entry.hasEffect ? (entry.readOnly ? "read-only" : "dynamic") : "no-effect",
    shownValue(entry),
  ]);
  // The value comes last, because a long one such as `listeners` would widen every row.
  await writeLine(formatTable(["Key", "Source", "Mode", "Value"], rows));
}

/** The plain number comes first, for scripts. */
function shownValue({ key, value }: ConfigEntry): string {
  const readable = withUnit(key, value);
  return readable === value ? value : `${value} (${readable})`;
}

function isChanged({ source }: ConfigEntry): boolean {
  return source !== "DEFAULT_CONFIG";
}

function entryOf(all: readonly ConfigEntry[], key: string, resource: Resource): ConfigEntry {
  const entry = all.find((each) => each.key === key);
  if (entry !== undefined) return entry;
  const nearest = nearestOf(key, new Set(all.map((each) => each.key)).keys());
  const advice = nearest === undefined ? "" : `; did you mean ${nearest}?`;
  throw new UsageError(`${titleOf(resource)} has no setting ${key}${advice}`);
}

async function apply(
  admin: Admin,
  resource: Resource,
  changes: readonly ConfigChange[],
  { confirm, dryRun: validateOnly }: AlterOptions,
): Promise<AlteredConfigs> {
  if (resource.type !== "group")
    return (await admin.alterConfigs([{ ...resource, changes }], { confirm, validateOnly }))[0]!;
  if (changes.some(({ operation }) => operation === "append" || operation === "subtract")) {
    throw new UsageError("no setting of a group is a list; give --set or --delete");
  }
  const configs = Object.fromEntries(changes.map(({ key, value = null }) => [key, value]));
  return await admin.alterGroupConfigs(resource.name, configs, { confirm, validateOnly });
}

async function alter(options: AlterOptions): Promise<void> {
  const resource = resourceOf(options);
  const changes: readonly ConfigChange[] = [
    ...(["set", "append", "subtract"] as const).flatMap((operation) =>
      options[operation].map((text) => {
        const [key, value] = parseAssignment(text, `--${operation}`);
        return { key, operation, value };
      }),
    ),
    ...options.delete.map((key) => ({ key, operation: "delete" as const })),
  ];
  if (changes.length === 0) {
    throw new UsageError(
      "there is nothing to change; give --set, --delete, --append or --subtract",
    );
  }
  const { dryRun } = options;
  const { changedKeys, warnings } = await withAdmin(options, (admin) =>
    apply(admin, resource, changes, options),
  );
  for (const text of warnings) note(`warning: ${text}`);
  if (options.output === "json") {
    const { name: resourceName, type: resourceType } = resource;
    await writeJson({ resourceType, resourceName, altered: changedKeys.length, dryRun });
    return;
  }
  if (changedKeys.length === 0)
    return await report(
      nothingToDo(`nothing to do: ${titleOf(resource)} already has these settings`),
    );
  const done = dryRun ? "could be altered" : "altered";
  await writeLine(`${count(changedKeys.length, "setting")} of ${titleOf(resource)} ${done}`);
}
