/** `ottla schema ...`: the subcommands and their options. The actions load on first use. */
import { Argument, type Command, InvalidArgumentError, Option } from "commander";
import {
  COMPATIBILITY_LEVELS,
  REGISTRY_MODES,
  type SchemaReference,
} from "../../client/schema/types.ts";
import { SCHEMA_TYPES } from "../../core/model/schema-types.ts";
import { integer, registryUrls, requestTimeout } from "../arguments.ts";
import { withOutput } from "../common.ts";
import { withCredentials } from "../credentials.ts";
import { registryOf, withRegistry } from "./connection.ts";

type Actions = typeof import("./actions.ts");

const MAX_INTEGER = 2_147_483_647;
const DEFAULT_TIMEOUT_MS = 30_000;

export function registerSchema(program: Command): void {
  const schema = program.command("schema").description("manage the schema registry's subjects");
  const command = (
    name: keyof Actions,
    usage: string,
    description: string,
    ...examples: string[]
  ) =>
    withCredentials(withOutput(withRegistry(schema.command(usage).description(description))))
      .option(
        "--timeout-ms <n>",
        "request timeout in milliseconds",
        requestTimeout,
        DEFAULT_TIMEOUT_MS,
      )
      .addOption(
        new Option("--profile <name>", "connect with this profile, or this profile file").env(
          "OTTLA_PROFILE",
        ),
      )
      .addHelpText(
        "after",
        `\nExamples:${examples.map((each) => `\n  $ ottla schema ${each}`).join("")}`,
      )
      .action(async function (this: Command) {
        const action = (await import("./actions.ts"))[name] as (...all: unknown[]) => Promise<void>;
        await action(await registryOf(this), this.opts(), ...this.processedArgs);
      });

  command(
    "list",
    "list [subject]",
    "list the subjects, or the versions of one",
    "list",
    "list orders-value",
  ).option("--deleted", "include what is soft-deleted");
  command(
    "get",
    "get [subject] [version]",
    "print a schema: a subject's latest version, another version, or an id",
    "get orders-value",
    "get orders-value 1 > order.avsc",
    "get --id 7",
  )
    .option(
      "--id <id>",
      "the schema's id; a subject then selects its context",
      integer(0, MAX_INTEGER),
    )
    .option("--deleted", "also find a soft-deleted version");
  withSchemaFile(
    command(
      "register",
      "register",
      "register a schema as a subject's next version",
      "register orders-value order.avsc",
      "register orders-value order.proto --reference money.proto=money:1",
    ),
  );
  withSchemaFile(
    command(
      "check",
      "check",
      "test whether a schema could be registered; the exit code is 3 if not",
      "check orders-value order.avsc",
    ),
  ).option("--against <version>", "test against this version only");
  command(
    "remove",
    "delete <subject> [version]",
    "soft-delete a subject or one version; its records stay readable",
    "delete orders-value 1",
    "delete orders-value --permanent",
  ).option("--permanent", "delete for good; records written with the schema become unreadable");
  command(
    "compatibility",
    "compatibility [subject]",
    "show or set the compatibility level of a subject, or the default",
    "compatibility orders-value",
    "compatibility orders-value --set FULL_TRANSITIVE",
  )
    .addOption(choice("--set <level>", "the new level", COMPATIBILITY_LEVELS))
    .addOption(new Option("--reset", "remove the subject's settings").conflicts("set"));
  command(
    "mode",
    "mode [subject]",
    "show or set the mode of a subject, or the registry's",
    "mode --set READONLY",
  )
    .addOption(choice("--set <mode>", "the new mode", REGISTRY_MODES))
    .addOption(new Option("--reset", "remove the subject's mode").conflicts("set"))
    .option("--force", "allow IMPORT although schemas exist");
  command(
    "importFrom",
    "import",
    "copy another registry with its ids and settings, and list the differences; run it again to resume",
    "import http://old-registry:8081",
  ).addArgument(new Argument("<url>", "the registry to read").argParser(registryUrls));
  command("adopt", "adopt", "take over a _schemas topic that another registry wrote", "adopt");
}

function withSchemaFile(command: Command): Command {
  return command
    .argument("<subject>")
    .argument("<file>", "an .avsc, .json or .proto file; - is standard input")
    .addOption(
      choice("--type <type>", "the format (default: by the file's extension)", SCHEMA_TYPES),
    )
    .option(
      "--reference <name=subject:version>",
      "a schema that this one imports; repeatable",
      reference,
    )
    .option("--normalize", "ignore the order of properties and other spelling");
}

/** Accepts any case. */
function choice(flags: string, description: string, choices: readonly string[]): Option {
  return new Option(flags, description).choices(choices).argParser((text) => {
    const value = text.toUpperCase().replaceAll("-", "_");
    if (choices.includes(value)) return value;
    throw new InvalidArgumentError(`Allowed choices are ${choices.join(", ")}.`);
  });
}

function reference(text: string, earlier: readonly SchemaReference[] = []): SchemaReference[] {
  const [, name, subject, version] = /^([^=]+)=(.+):([1-9]\d{0,8})$/.exec(text) ?? [];
  if (name === undefined || subject === undefined) {
    throw new InvalidArgumentError("It must be name=subject:version, such as shop.Money=money:1.");
  }
  return [...earlier, { name, subject, version: Number(version) }];
}
