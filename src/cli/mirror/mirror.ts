/** `ottla mirror`: copies topics from another cluster with their offsets, and switches over to them. */
import { type Command, Option } from "commander";
import { bootstrapServers, collect, integer, registryUrls } from "../arguments.ts";
import { withCluster, withOutput } from "../common.ts";
import { UsageError } from "../output.ts";
import { byteRate } from "../reassign/options.ts";
import { openRegistry, registryOf, withRegistry } from "../schema/connection.ts";
import { refusingConflicts } from "./conflicts.ts";
import { type MirrorOptions, namePattern, startOffsets } from "./options.ts";

const PATTERNS = `
A pattern is a comma-separated list of regular expressions, each of which must match a whole name.`;

export function registerMirror(program: Command): void {
  const mirror = program
    .command("mirror")
    .description("move in from Kafka with the same offsets, or keep a standby");
  const command = (name: string, description: string, help: string): Command => {
    const topics = new Option("--topics <pattern>", "the topics, such as 'orders,billing-.*'")
      .argParser(namePattern)
      .makeOptionMandatory(!["status", "verify", "promote"].includes(name));
    return mirror
      .command(name)
      .description(description)
      .addOption(topics)
      .option("--exclude <pattern>", "leave these topics out", namePattern)
      .option("--schemas", "include the schema registry's topic", false)
      .option("--schedules", "include an Ottla cluster's scheduled records", false)
      .addHelpText("after", `${PATTERNS}\n${help}`);
  };
  const action = (given: Command, load: () => Promise<(options: MirrorOptions) => Promise<void>>) =>
    withOutput(withCluster(refusingConflicts(given))).action(async (options: MirrorOptions) =>
      (await load())({ ...options, ...(await registriesOf(given)) }),
    );

  const run = command(
    "run",
    "copy records, settings and groups' positions until it is stopped",
    `The command only reads the source. It keeps no state, so you can kill it and run it again.

Examples:
  $ ottla mirror run --source kafka:9092 --topics '.*' --dry-run
  $ ottla mirror run --source kafka:9093 --source-config client.properties --topics '.*' --rate-limit 50MB`,
  );
  withCopying(run)
    .option(
      "--config <key=value>",
      "a setting of new mirrors, instead of the source's; repeatable",
      collect,
    )
    .option(
      "--replication-factor <n>",
      "replicas of new mirrors (default: the cluster's)",
      integer(1, 32_767),
    )
    .option(
      "--start-at <topic:partition:offset>",
      "where a new mirror starts; repeatable",
      startOffsets,
    )
    .option(
      "--consistent",
      "follow the source's cuts, so that a failover is exact (default for an Ottla source)",
    )
    .option("--no-consistent", "follow no cuts, and accept torn transactions after a failover")
    .option("--dry-run", "show sizes and differences, and change nothing", false);
  action(run, async () => (await import("./run.ts")).runCopier);

  const status = command(
    "status",
    "show each mirror's state and lag",
    `The copier reports every 5 seconds. This command does not contact the source.

Example:
  $ ottla mirror status`,
  );
  action(status, async () => (await import("./status.ts")).runStatus);

  const verify = command(
    "verify",
    "compare the mirrors' records with the source's",
    `It reads both clusters in full, and exits with 5 if a topic differs or cannot be compared, or if
something is not being copied.

Example:
  $ ottla mirror verify --source kafka:9092 --topics orders`,
  );
  action(withSource(verify), async () => (await import("./verify.ts")).runVerify);

  const promote = command(
    "promote",
    "copy the rest from a source that has stopped growing, and make the topics writable",
    `Stop the applications first, and start them with this cluster's address afterwards.

Examples:
  $ ottla mirror promote --source kafka:9092 --topics '.*' --dry-run
  $ ottla mirror promote --source kafka:9092 --topics '.*'
  $ ottla mirror promote --source kafka:9092 --topics invoices --move-groups billing
  $ ottla mirror promote --source kafka:9092 --move-groups reports`,
  );
  withCopying(promote)
    .option(
      "--quiet-ms <n>",
      "how long topics and positions must not change",
      integer(0, 86_400_000),
      3_000,
    )
    .option(
      "--move-groups <pattern>",
      "also move these stopped groups, in all topics that they read; works without --topics",
      namePattern,
    )
    .option("--dry-run", "check everything while the applications run, and change nothing", false)
    .option("--confirm", "promote although retention then deletes records", false)
    .option("--force", "promote although groups would skip or repeat records", false);
  action(promote, async () => (await import("./promote.ts")).runPromote);

  const failover = command(
    "failover",
    "make the topics writable without the source, and show what may be missing",
    `It also undoes \`ottla mirror demote\`.

Example:
  $ ottla mirror failover --topics '.*'`,
  );
  failover.addOption(
    new Option(
      "--to <where>",
      "continue from the cut, or keep all records (default: the cut, if there is one)",
    ).choices(["cut", "latest"]),
  );
  failover.option("--confirm", "fail over although retention then deletes records", false);
  failover.option(
    "--dry-run",
    "show what is not copied and what retention will then delete, and change nothing",
    false,
  );
  action(withSaving(failover), async () => (await import("./switch.ts")).runFailover);

  const demote = command(
    "demote",
    "make topics read-only, for a planned switch to their mirrors",
    `After the switch, \`ottla mirror run\` turns them into mirrors without a new copy.

Example:
  $ ottla mirror demote --topics '.*'`,
  );
  action(demote, async () => (await import("./switch.ts")).runDemote);

  const rewind = command(
    "rewind",
    "after a failover, make the old primary's demoted topics mirrors without a new copy",
    `It saves the records that the source lacks, and then removes them. It exits with 5 if a topic is left.

Example:
  $ ottla mirror rewind -b primary:9192 --source standby:9092 --topics '.*'`,
  );
  action(withSaving(withSource(rewind)), async () => (await import("./rewind.ts")).runRewind);
}

function withSaving(command: Command): Command {
  return command.option(
    "--save-to <dir>",
    "where to save removed records (default: the working directory)",
  );
}

/** The URL is parsed here, because Commander's error would print a password in it. */
async function registriesOf(command: Command): Promise<Pick<MirrorOptions, "registries">> {
  const { schemaRegistry, timeoutMs } = command.opts<{
    schemaRegistry?: string;
    timeoutMs: number;
  }>();
  if (schemaRegistry === undefined) {
    if (command.getOptionValueSource("registryUrl") !== "cli") return {};
    throw new UsageError(
      "--registry-url names the target's registry; give the source's with --schema-registry",
    );
  }
  const source = await openRegistry(registryUrls(schemaRegistry), timeoutMs);
  return { registries: [source, await registryOf(command)] };
}

function withSource(command: Command): Command {
  return command
    .option("--source <host:port,...>", "Kafka addresses of the source cluster", bootstrapServers)
    .option("--source-config <file>", "a client.properties file with the source's TLS and login")
    .option(
      "--rate-limit <rate>",
      "bytes per second to read, such as 50MB (default: no limit)",
      byteRate,
    );
}

function withCopying(command: Command): Command {
  const registry = new Option(
    "--schema-registry <url,...>",
    "import the schemas of this registry into that of --registry-url",
  )
    .env("OTTLA_SOURCE_REGISTRY_URL")
    .conflicts("schemas");
  return withRegistry(withSource(command).addOption(registry))
    .option("--groups <pattern>", "copy only these groups' positions (default: all)", namePattern)
    .option(
      "--moved-groups <pattern>",
      "groups that already consume from this cluster, and keep their offsets here",
      namePattern,
    )
    .option("--acls", "copy ACLs too", false)
    .option(
      "--skip-deleted <pattern>",
      "topics that go on if the source deletes records before they are copied, as *-repartition topics do",
      namePattern,
    );
}
