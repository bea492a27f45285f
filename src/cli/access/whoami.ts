/** `ottla whoami`: the identity that the brokers give this command's login. */
import { type Command, Option } from "commander";
import { GROUPS_DISABLED } from "../../core/model/principals.ts";
import { withAdmin, withCluster, withOutput } from "../common.ts";
import { formatTable, note } from "../output.ts";
import { type AccessOptions, print } from "./command.ts";

export function registerWhoAmI(program: Command): void {
  withCluster(withOutput(program.command("whoami").description("show your principal and groups")))
    .addOption(new Option("--json", "the same as --output json").implies({ output: "json" }))
    .addHelpText("after", "\nExamples:\n  $ ottla whoami\n  $ ottla whoami --token-file token.jwt")
    .action(whoAmI);
}

async function whoAmI(options: AccessOptions): Promise<void> {
  const caller = await withAdmin(options, (admin) => admin.whoAmI());
  const { groups, groupsEnabled, isSuperUser, principal, subject } = caller;
  const [first = "-", ...others] = groups;
  const rows = [
    [principal, subject ?? "-", isSuperUser ? "yes" : "no", first],
    ...others.map((group) => ["", "", "", group]),
  ];
  await print(options, caller, formatTable(["Principal", "Subject", "Super user", "Groups"], rows));
  if (subject !== null && !groupsEnabled) note(GROUPS_DISABLED);
}
