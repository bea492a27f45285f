/** `ottla user ...`: the users that log in with a password. */
import { randomBytes } from "node:crypto";
import { type Command, Option } from "commander";
import { toOttlaError } from "../../core/model/errors.ts";
import { done, nothingToDo } from "../../core/model/outcome.ts";
import { unambiguous } from "../../core/security/ineffective.ts";
import { withAdmin } from "../common.ts";
import { formatTable, note, UsageError, writeJson, writeLine } from "../output.ts";
import { promptSecret, readSecret, readSecretFile } from "../secret-input.ts";
import { type AccessOptions, accessCommand, reportAll, reportAs, warnOf } from "./command.ts";

interface PasswordOptions extends AccessOptions {
  readonly newPasswordFile?: string;
  readonly generate?: true;
  readonly ifNotExists?: true;
}

const GENERATED_BYTES = 18;

export function registerUser(program: Command): void {
  const user = program.command("user").description("manage users and their passwords");
  withNewPassword(
    accessCommand(
      user,
      "create <name>",
      "create a user; asks for the password",
      "create alice",
      "create billing --generate > billing.password",
    ),
  )
    .option("--if-not-exists", "leave an existing user as it is")
    .action(create);
  accessCommand(user, "list", "list the users in the cluster's metadata", "list").action(list);
  withNewPassword(
    accessCommand(
      user,
      "password <name>",
      "change a user's password, and end the user's sessions",
      "password alice --new-password-file alice.password",
    ),
  ).action((name: string, options: PasswordOptions) => setPassword("altered", name, options));
  accessCommand(user, "delete <name...>", "delete users; their ACLs stay", "delete alice").action(
    remove,
  );
}

function withNewPassword(command: Command): Command {
  return command
    .option("--new-password-file <path>", "read the password from a file; - is standard input")
    .addOption(
      new Option("--generate", "make a random password and print it").conflicts("newPasswordFile"),
    );
}

async function newPassword(name: string, options: PasswordOptions): Promise<string> {
  const { generate, newPasswordFile: path } = options;
  // Hexadecimal needs no quoting in a shell, a URL or a JAAS line.
  if (generate) return randomBytes(GENERATED_BYTES).toString("hex");
  if (path === "-") return await readSecret(process.stdin, "standard input");
  if (path !== undefined) return await readSecretFile(path, "new password");
  const otherwise = "give --new-password-file or --generate";
  const password = await promptSecret(`New password of ${name}`, otherwise);
  if (password === (await promptSecret("Repeat it", otherwise))) return password;
  throw new UsageError("the passwords differ");
}

async function create(name: string, options: PasswordOptions): Promise<void> {
  const users = options.ifNotExists ? await withAdmin(options, (admin) => admin.listUsers()) : [];
  if (!users.some((user) => user.name === name)) await setPassword("created", name, options);
  else if (options.output === "json") await writeJson({ name, created: false });
  else note(`user ${name} already exists`);
}

async function setPassword(
  change: "created" | "altered",
  name: string,
  options: PasswordOptions,
): Promise<void> {
  const password = await newPassword(name, options);
  const answer = await withAdmin(options, (admin) =>
    change === "created" ? admin.createUser(name, password) : admin.alterUser(name, password),
  );
  const result = { name, [change]: true };
  const text = `user ${name} ${change}`;
  if (!options.generate) await reportAs(options, result, done(text));
  else if (options.output === "json") await writeJson({ ...result, password });
  else {
    // Standard output has only the password, so that it can be redirected to a file.
    note(`${text}; the password is not shown again`);
    await writeLine(password);
  }
  warnOf([answer]);
}

async function list(options: AccessOptions): Promise<void> {
  const users = await withAdmin(options, (admin) => admin.listUsers());
  const rows = users.map(({ credentials, name }) => [
    unambiguous(name),
    credentials.map(({ mechanism }) => mechanism).join(","),
  ]);
  await reportAll(options, users, () => formatTable(["User", "Mechanisms"], rows));
}

async function remove(names: readonly string[], options: AccessOptions): Promise<void> {
  await withAdmin(options, async (admin) => {
    // One by one, so that the output shows what was deleted before an error.
    for (const name of new Set(names)) {
      const changes = await admin.deleteUsers([name]).catch((thrown: unknown) => {
        if (toOttlaError(thrown).code !== "RESOURCE_NOT_FOUND") throw thrown;
        return [];
      });
      const deleted = changes.length > 0;
      const result = deleted
        ? done(`user ${name} deleted`)
        : nothingToDo(`user ${name} does not exist`);
      await reportAs(options, { name, deleted }, result);
      warnOf(changes);
    }
  });
}
