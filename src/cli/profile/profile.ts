/** `ottla profile ...`: saved connections to clusters. */
import { type Command, InvalidArgumentError } from "commander";
import { bootstrapServers, registryUrls, requestTimeout } from "../arguments.ts";
import { type OutputOptions, withOutput } from "../common.ts";
import {
  CREDENTIAL_OPTIONS,
  type CredentialFlags,
  profileCredentials,
  withCredentials,
} from "../credentials.ts";
import { deleteLogin } from "../login/saved-login.ts";
import { formatTable, note, UsageError, writeJson, writeLine } from "../output.ts";
import {
  loginDirectoryOf,
  type Profile,
  profileNamed,
  readProfileFile,
  readProfiles,
  writeProfiles,
} from "./profile-file.ts";

interface SetOptions extends OutputOptions, CredentialFlags {
  readonly bootstrapServer?: readonly string[];
  readonly timeoutMs?: number;
  readonly registryUrl?: readonly string[];
}

interface CreateOptions extends SetOptions {
  readonly bootstrapServer: readonly string[];
  readonly use: boolean;
}

const SERVERS = ["-b, --bootstrap-server <host:port,...>", "gRPC addresses of brokers"] as const;
const REGISTRY = ["--registry-url <url,...>", "URLs of the schema registry"] as const;
const TIMEOUT = ["--timeout-ms <n>", "request timeout in milliseconds"] as const;

export function registerProfile(program: Command): void {
  const profile = program.command("profile").description("save and select cluster connections");
  const command = (usage: string, description: string, example: string): Command =>
    withOutput(profile.command(usage).description(description)).addHelpText(
      "after",
      `\nExamples:\n  $ ottla profile ${example}`,
    );
  withCredentials(
    command("create", "save a connection under a name", "create staging -b staging-1:9192 --use"),
  )
    .argument("<name>", "letters, digits, '.', '_' and '-'", profileName)
    .requiredOption(...SERVERS, bootstrapServers)
    .option(...TIMEOUT, requestTimeout)
    .option(...REGISTRY, registryUrls)
    .option("--use", "also make it the current profile", false)
    .action(create);
  command("import", "save a profile file under a name", "import prod security/ottla.json --use")
    .argument("<name>", "letters, digits, '.', '_' and '-'", profileName)
    .argument("<file>", "a JSON file with one profile")
    .option("--use", "also make it the current profile", false)
    .action(async (name: string, file: string, options: CreateOptions) => {
      await save(name, await readProfileFile(file), options);
    });
  withCredentials(command("set <name>", "change a profile", "set staging --timeout-ms 5000"))
    .option(...SERVERS, bootstrapServers)
    .option(...TIMEOUT, requestTimeout)
    .option(...REGISTRY, registryUrls)
    .action(set);
  command("list", "list the profiles and mark the current one", "list").action(list);
  command("use <name>", "make a profile the current one", "use staging").action(use);
  command("clear", "use no profile; the profiles are kept", "clear").action(clear);
  command("delete <name>", "delete a profile", "delete staging").action(remove);
}

function profileName(text: string): string {
  if (/^\w[\w.-]{0,63}$/.test(text)) return text;
  throw new InvalidArgumentError("It must be 1 to 64 letters, digits, '.', '_' or '-'.");
}

async function create(name: string, options: CreateOptions): Promise<void> {
  const { bootstrapServer, registryUrl, timeoutMs } = options;
  const profile = { bootstrapServers: bootstrapServer, timeoutMs, registryUrl };
  await save(name, { ...profile, ...profileCredentials(options) }, options);
}

async function save(name: string, profile: Profile, options: CreateOptions): Promise<void> {
  const { byName, current } = await readProfiles();
  if (byName.has(name)) {
    throw new UsageError(`profile "${name}" already exists; change it with: ottla profile set`);
  }
  // A profile that was removed by hand has left its tokens, which are for another cluster.
  await deleteLogin(loginDirectoryOf(name));
  await writeProfiles({
    current: options.use ? name : current,
    byName: new Map(byName).set(name, profile),
  });
  const next = options.use ? " and selected" : `; select it with --profile ${name}`;
  await report(options, { name, created: true }, `profile ${name} created${next}`);
  if (options.use) noteOverride();
}

async function set(name: string, options: SetOptions): Promise<void> {
  const hasCredentials = CREDENTIAL_OPTIONS.some((each) => each in options);
  if (
    !hasCredentials &&
    (options.bootstrapServer ?? options.timeoutMs ?? options.registryUrl) === undefined
  ) {
    throw new UsageError(
      "there is nothing to change; give --bootstrap-server, --registry-url, --timeout-ms, or a TLS or login option",
    );
  }
  const profiles = await readProfiles();
  const before = profileNamed(profiles, name);
  const byName = new Map(profiles.byName).set(name, {
    ...before,
    ...profileCredentials(options, before),
    bootstrapServers: options.bootstrapServer ?? before.bootstrapServers,
    timeoutMs: options.timeoutMs ?? before.timeoutMs,
    registryUrl: options.registryUrl ?? before.registryUrl,
  });
  await writeProfiles({ ...profiles, byName });
  // The tokens of `ottla login` would hide the new login.
  if ((options.username ?? options.passwordFile ?? options.tokenFile) !== undefined) {
    await deleteLogin(loginDirectoryOf(name));
  }
  await report(options, { name, altered: true }, `profile ${name} altered`);
}

async function list(options: OutputOptions): Promise<void> {
  const { byName, current } = await readProfiles();
  const listed = [...byName].map(([name, profile]) => ({
    name,
    bootstrapServers: profile.bootstrapServers,
    timeoutMs: profile.timeoutMs ?? null,
    current: name === current,
    // A URL may hold a password.
    registryUrl: profile.registryUrl?.map((url) => url.replace(/\/\/[^/]*@/, "//")),
    tls: profile.tls,
    auth: profile.auth,
  }));
  if (options.output === "json") {
    for (const each of listed) await writeJson(each);
    return;
  }
  const rows = listed.map((each) => [
    each.name,
    each.bootstrapServers.join(","),
    each.timeoutMs ?? "-",
    each.current ? { text: "*", style: "good" as const } : "",
  ]);
  await writeLine(formatTable(["Profile", "BootstrapServers", "TimeoutMs", "Current"], rows));
  if (current !== undefined) noteOverride();
}

async function use(name: string, options: OutputOptions): Promise<void> {
  const profiles = await readProfiles();
  profileNamed(profiles, name);
  await writeProfiles({ ...profiles, current: name });
  await report(options, { current: name }, `profile ${name} selected`);
  noteOverride();
}

async function clear(options: OutputOptions): Promise<void> {
  await writeProfiles({ ...(await readProfiles()), current: undefined });
  await report(options, { current: null }, "no profile is selected");
}

async function remove(name: string, options: OutputOptions): Promise<void> {
  const profiles = await readProfiles();
  profileNamed(profiles, name);
  await writeProfiles({
    current: profiles.current === name ? undefined : profiles.current,
    byName: new Map([...profiles.byName].filter(([each]) => each !== name)),
  });
  await deleteLogin(loginDirectoryOf(name));
  await report(options, { name, deleted: true }, `profile ${name} deleted`);
}

function report({ output }: OutputOptions, json: object, text: string): Promise<void> {
  return output === "json" ? writeJson(json) : writeLine(text);
}

function noteOverride(): void {
  const variable = ["OTTLA_BOOTSTRAP_SERVERS", "OTTLA_PROFILE"].find((each) => process.env[each]);
  if (variable !== undefined) note(`warning: ${variable} is set and overrides the current profile`);
}
