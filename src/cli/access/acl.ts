/** `ottla acl ...`: who may do what. */
import { createReadStream } from "node:fs";
import type { Command } from "commander";
import type { AclExplanation, AclQuestion, Admin, CallerDescription } from "../../client/index.ts";
import { OttlaError } from "../../core/model/errors.ts";
import type { AclBinding, AclFilter } from "../../core/security/acl/binding.ts";
import { storedAclWarning, unambiguous } from "../../core/security/ineffective.ts";
import { EXIT } from "../../main/exit-codes.ts";
import { collect } from "../arguments.ts";
import { type OutputOptions, withAdmin } from "../common.ts";
import { count, formatTable, note, styledIf, UsageError, writeJson, writeLine } from "../output.ts";
import { textLinesOf } from "../records/line-reader.ts";
import { userShell } from "../suggestions.ts";
import {
  type AclSelection,
  bindingsOf,
  distinctAcls,
  filtersOf,
  withSelection,
} from "./acl-selection.ts";
import { AclSuggestions, addCommand } from "./acl-suggestions.ts";
import { type AccessOptions, accessCommand, offlineCommand, reportAll, warnOf } from "./command.ts";

interface Options extends AccessOptions, AclSelection {
  readonly memberOf?: readonly string[];
  readonly dryRun?: true;
}

const PREFIXED = ["--prefixed", "the names are prefixes"] as const;

export function registerAcl(program: Command): void {
  const acl = program.command("acl").description("manage access control lists (ACLs)");
  const command = (name: string, description: string, ...examples: string[]): Command =>
    withSelection(accessCommand(acl, name, description, ...examples));
  command(
    "add",
    "allow or deny operations",
    "add --user alice --producer --topic orders",
    "add --user bob --consumer --topic shop. --group shop. --prefixed",
    "add --principal Group:shop --operation all --topic shop. --prefixed",
    "add --user '*' --deny --operation delete --topic orders",
  )
    .option(...PREFIXED)
    .option("--deny", "deny instead of allow; a deny wins over every allow")
    .option("--dry-run", "check and print the ACLs without adding them")
    .action(add);
  command(
    "list",
    "list ACLs; a resource selects all that apply to it",
    "list",
    "list --topic orders",
  )
    .option(...PREFIXED)
    .option("--deny", "only denies")
    .action(list);
  command(
    "remove",
    "remove the ACLs that match",
    "remove --user alice --producer --topic orders",
    "remove --user alice --dry-run",
  )
    .option(...PREFIXED)
    .option("--deny", "remove denies instead of allows")
    .option("--dry-run", "print the ACLs without removing them")
    .action(remove);
  command(
    "explain",
    "name the rule that allows or denies; the exit code is 3 if any is denied",
    "explain --user alice --operation read --topic orders",
    "explain --user bob --consumer --topic orders --group billing --host 10.0.0.7",
    "explain --user carol --member-of shop --operation write --topic shop.orders",
  )
    .option(
      "--member-of <group>",
      "a group as the user's token names it; repeatable. For yourself, the default is your own groups",
      collect,
    )
    .action(explain);
  offlineCommand(
    acl,
    "suggest",
    "print the commands that would allow what an audit log shows as denied",
    "suggest audit-*.log > acls.sh",
  )
    .argument("[files...]", "audit logs or broker logs; default: standard input")
    .action(suggest);
}

function printAcls(acls: readonly AclBinding[], options: OutputOptions): Promise<void> {
  const rows = acls.map((acl) => [
    unambiguous(acl.principal),
    styledIf(acl.permission === "deny", "bad", acl.permission),
    acl.operation,
    acl.resourceType,
    unambiguous(acl.resourceName),
    acl.patternType,
    acl.host,
  ]);
  const head = ["Principal", "Permission", "Operation", "Type", "Name", "Pattern", "Host"];
  return reportAll(options, acls, () => formatTable(head, rows));
}

async function matching(admin: Admin, filters: readonly AclFilter[]): Promise<AclBinding[]> {
  return distinctAcls((await Promise.all(filters.map((each) => admin.describeAcls(each)))).flat());
}

/** Only for hints, so a failure does not fail the command. */
function callerOf(admin: Admin): Promise<CallerDescription | undefined> {
  return admin.whoAmI().catch(() => undefined);
}

async function add(options: Options): Promise<void> {
  const acls = bindingsOf(options);
  if (options.dryRun) return await check(acls, options);
  const changes = await withAdmin(options, (admin) => admin.createAcls(acls));
  await printAcls(acls, options);
  const addedCount = changes.filter(({ changed }) => changed).length;
  const existing = `${count(acls.length - addedCount, "ACL")} existed already`;
  if (addedCount === 0) note(`nothing to add: ${existing}`);
  else note(`${count(addedCount, "ACL")} added${addedCount < acls.length ? `; ${existing}` : ""}`);
  warnOf(changes);
}

async function check(acls: readonly AclBinding[], options: Options): Promise<void> {
  const findings = (await withAdmin(options, (admin) => admin.checkAccess({ acls }))).acls;
  const refusal = findings.find((each) => each.refusal !== null)?.refusal;
  if (refusal) throw new OttlaError("INVALID_REQUEST", refusal);
  await printAcls(acls, options);
  note(`${count(acls.length, "ACL")} would be added`);
  warnOf(findings);
}

async function list(options: Options): Promise<void> {
  const filters = filtersOf(options, "match");
  const acls = await withAdmin(options, (admin) => matching(admin, filters));
  await printAcls(acls, options);
  warnOf([{ warnings: acls.flatMap((acl) => storedAclWarning(acl) ?? []) }]);
}

async function remove(options: Options): Promise<void> {
  // Removing a deny gives rights, so it must be asked for.
  const permission = options.deny ? "deny" : "allow";
  const filters = filtersOf(options, "literal").map((each): AclFilter => ({ ...each, permission }));
  if (filters.some(({ principal, resourceType }) => (principal ?? resourceType) === undefined)) {
    throw new UsageError("specify which ACLs: --user, --principal, or a resource such as --topic");
  }
  const acls = await withAdmin(options, (admin) =>
    options.dryRun ? matching(admin, filters) : admin.deleteAcls(filters),
  );
  if (acls.length === 0) {
    note("warning: no ACL matches; denies need --deny, and prefixes need --prefixed");
    return;
  }
  await printAcls(acls, options);
  note(`${count(acls.length, "ACL")} ${options.dryRun ? "would be removed" : "removed"}`);
}

type Answer = AclQuestion & AclExplanation;

/** Without a user or a principal, it asks about the caller. */
async function ask(admin: Admin, options: Options): Promise<Answer[]> {
  const { host, memberOf: groups } = options;
  const isOwn = options.user === undefined && options.principal === undefined;
  const selection = isOwn ? { ...options, principal: [(await admin.whoAmI()).principal] } : options;
  const bindings = bindingsOf(selection);
  const caller = isOwn || groups ? undefined : await callerOf(admin);
  const isOtherUser = ({ principal }: AclBinding): boolean =>
    principal.startsWith("User:") && principal !== caller?.principal;
  if (caller?.groupsEnabled && bindings.some(isOtherUser)) {
    note("another user's groups are not counted; name them with --member-of");
  }
  return await Promise.all(
    bindings.map(async ({ operation, principal, resourceName, resourceType }) => {
      const question = { principal, host, operation, resourceType, resourceName };
      const explanation = await admin.explainAcl({ ...question, groups });
      return { ...question, ...explanation };
    }),
  );
}

async function explain(options: Options): Promise<void> {
  // Reports wrong options before it connects.
  bindingsOf({ ...options, user: ["*"] });
  const answers = await withAdmin(options, (admin) => ask(admin, options));
  const hasGroups = answers.some(({ groups }) => groups !== undefined);
  const rows = answers.map(({ allowed, ...each }) => [
    each.principal,
    each.operation,
    `${each.resourceType} ${each.resourceName}`,
    { text: allowed ? "allowed" : "denied", style: allowed ? "good" : "bad" } as const,
    each.rule,
    ...(hasGroups ? [each.groups?.join(", ") ?? "-"] : []),
  ]);
  const head = [
    "Principal",
    "Operation",
    "Resource",
    "Result",
    "Rule",
    ...(hasGroups ? ["Groups"] : []),
  ];
  await reportAll(options, answers, () => formatTable(head, rows));
  if (answers.some(({ allowed }) => !allowed)) process.exitCode = EXIT.REFUSED;
}

async function suggest(files: readonly string[], { output }: OutputOptions): Promise<void> {
  const suggestions = new AclSuggestions();
  for (const file of files.length === 0 ? ["-"] : files) {
    try {
      const input = file === "-" ? process.stdin : createReadStream(file);
      for await (const lines of textLinesOf(input, { name: "it", keepsInvalidUtf8: true })) {
        for (const line of lines) suggestions.add(Buffer.from(line).toString());
      }
    } catch (thrown) {
      throw new UsageError(`${file} cannot be read: ${(thrown as Error).message}`);
    }
  }
  const acls = suggestions.acls();
  for (const acl of acls) {
    const command = addCommand(acl, userShell());
    if (output === "json") await writeJson(acl);
    else if (command !== undefined) await writeLine(command);
    else note("warning: an ACL has a name that is not safe in this shell; --output json shows it");
  }
  const { isIncomplete, skippedCount } = suggestions;
  if (skippedCount > 0) {
    note(
      `warning: ${count(skippedCount, "denial")} skipped: a deny ACL decided, or a name is not safe to use`,
    );
  }
  if (isIncomplete) note("warning: a broker left out denials, because there were too many");
  note(
    acls.length === 0
      ? "the log has no denial that an ACL could allow"
      : `${count(acls.length, "ACL")} suggested; review them, because the log also has unwanted attempts`,
  );
}
