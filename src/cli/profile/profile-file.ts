/** The file of named connection profiles in the user's configuration directory. */
import { createHash } from "node:crypto";
import { mkdir, readFile, realpath, writeFile } from "node:fs/promises";
import { homedir } from "node:os";
import { dirname, isAbsolute, join, resolve } from "node:path";
import { rename } from "../../adapters/disk/busy-files.ts";
import { savedText } from "../../adapters/system/saved-text.ts";
import { bootstrapServers, registryUrls, requestTimeout } from "../arguments.ts";
import { UsageError } from "../output.ts";

export interface Profile {
  readonly bootstrapServers: readonly string[];
  readonly timeoutMs?: number | undefined;
  readonly registryUrl?: readonly string[] | undefined;
  readonly tls?: boolean | Texts<(typeof TLS_FIELDS)[number]> | undefined;
  /** Names files, so that a profile holds no secret. */
  readonly auth?: Texts<(typeof AUTH_FIELDS)[number]> | undefined;
}

export interface SelectedProfile extends Profile {
  /** As `--profile` takes it: a name, or the path of a file. */
  readonly name: string;
  readonly loginDirectory: string;
}

type Texts<Key extends string> = { readonly [Each in Key]?: string | undefined };

const TLS_FIELDS = ["caFile", "certFile", "keyFile", "servername"] as const;
const AUTH_FIELDS = ["username", "passwordFile", "tokenFile"] as const;

export interface Profiles {
  /** The profile chosen with `ottla profile use`. */
  readonly current: string | undefined;
  readonly byName: ReadonlyMap<string, Profile>;
}

export function profilesPath(): string {
  const { APPDATA: windows, XDG_CONFIG_HOME: configured = "" } = process.env;
  const usual = (process.platform === "win32" && windows) || join(homedir(), ".config");
  return join(isAbsolute(configured) ? configured : usual, "ottla", "profiles.json");
}

/** Where `ottla login` keeps a profile's tokens. A hash is a valid file name on every system. */
export function loginDirectoryOf(nameOrPath: string): string {
  const hash = createHash("sha256").update(nameOrPath).digest("hex").slice(0, 32);
  return join(dirname(profilesPath()), "logins", hash);
}

/** A file that does not exist, or that lies in another user's home directory, has no profiles. */
export async function readProfiles(): Promise<Profiles> {
  const path = profilesPath();
  try {
    return parseProfiles(savedText(await readFile(path), { name: "it" }));
  } catch (thrown) {
    const { code, message } = thrown as NodeJS.ErrnoException;
    const isAbsent = code === "ENOENT" || code === "ENOTDIR";
    if (isAbsent || (code === "EACCES" && !(await isVisible(path)))) {
      return { current: undefined, byName: new Map() };
    }
    throw new UsageError(`the profiles in ${path} cannot be read: ${message}`);
  }
}

export function isVisible(path: string): Promise<boolean> {
  return realpath(path).then(
    () => true,
    () => false,
  );
}

/** Replaces the file atomically, so that a concurrent command never reads half of it. */
export async function writeProfiles({ byName, current }: Profiles): Promise<void> {
  // A dotfile manager may have made the file a symbolic link, which must survive.
  const path = await realpath(profilesPath()).catch(profilesPath);
  const text = JSON.stringify({ current, profiles: Object.fromEntries(byName) }, undefined, 2);
  const temporary = `${path}.${process.pid}`;
  try {
    await mkdir(dirname(path), { recursive: true });
    await writeFile(temporary, `${text}\n`, { mode: 0o600, flush: true });
    await rename(temporary, path);
  } catch (thrown) {
    throw new UsageError(`${path} cannot be written: ${(thrown as Error).message}`);
  }
}

/** The profile that --profile or OTTLA_PROFILE names, or else the current one. */
export async function selectedProfile(
  given: string | undefined,
  isFlag: boolean,
): Promise<SelectedProfile | undefined> {
  // The name of a saved profile has no path separator.
  if (given !== undefined && /[/\\]/.test(given)) {
    const loginDirectory = loginDirectoryOf(await realpath(given).catch(() => given));
    return { ...(await readProfileFile(given)), name: given, loginDirectory };
  }
  const profiles = await readProfiles();
  // An empty --profile, as from an unset shell variable, must not fall back to another cluster.
  const name = isFlag ? given : given || profiles.current;
  if (name === undefined) return undefined;
  return { ...profileNamed(profiles, name), name, loginDirectory: loginDirectoryOf(name) };
}

/** A file with one profile, such as `ottla security init` writes. */
export async function readProfileFile(path: string): Promise<Profile> {
  try {
    return profileOf(
      "profile",
      parseJson(savedText(await readFile(path), { name: "it" })),
      dirname(path),
    );
  } catch (thrown) {
    throw new UsageError(`the profile in ${path} cannot be read: ${(thrown as Error).message}`);
  }
}

/** The parser's message quotes the text, which is a secret if the wrong file was named. */
function parseJson(text: string): unknown {
  try {
    return JSON.parse(text.trim());
  } catch {
    throw new Error("it is not valid JSON");
  }
}

export function profileNamed({ byName }: Profiles, name: string): Profile {
  const profile = byName.get(name);
  if (profile !== undefined) return profile;
  const known =
    byName.size === 0
      ? "create it with: ottla profile create NAME -b HOST:PORT"
      : `the profiles are ${[...byName.keys()].join(", ")}`;
  throw new UsageError(`profile "${name}" does not exist; ${known}`);
}

function parseProfiles(text: string): Profiles {
  const { current, profiles = {} } = fieldsOf(JSON.parse(text.trim() || "{}"), "the file");
  if (current !== undefined && typeof current !== "string") {
    throw new Error("current must be the name of a profile");
  }
  const entries = Object.entries(fieldsOf(profiles, "profiles"));
  const directory = dirname(profilesPath());
  const byName = new Map(
    entries.map(([name, each]) => [name, profileOf(`profiles.${name}`, each, directory)]),
  );
  return { current, byName };
}

/** Keeps unknown fields, which a later release may have written. Paths are relative to `directory`. */
function profileOf(name: string, value: unknown, directory: string): Profile {
  const fields = fieldsOf(value, name);
  const parsed = <Value>(key: keyof Profile, parse: (text: string) => Value): Value => {
    try {
      return parse(String(fields[key] ?? ""));
    } catch (thrown) {
      throw new Error(`${name}.${key} is invalid. ${(thrown as Error).message}`);
    }
  };
  const texts = (key: "tls" | "auth", known: readonly string[]): Texts<string> | undefined => {
    if (fields[key] === undefined) return undefined;
    const entries = Object.entries(fieldsOf(fields[key], `${name}.${key}`)).map(([field, text]) => {
      // An ignored field could weaken the protection that it asks for.
      if (!known.includes(field) || typeof text !== "string") {
        throw new Error(
          `${name}.${key}.${field} is invalid. The fields are the strings ${known.join(", ")}.`,
        );
      }
      return [field, field.endsWith("File") ? resolve(directory, text) : text];
    });
    return Object.fromEntries(entries);
  };
  return {
    ...fields,
    tls: typeof fields["tls"] === "boolean" ? fields["tls"] : texts("tls", TLS_FIELDS),
    auth: texts("auth", AUTH_FIELDS),
    bootstrapServers: parsed("bootstrapServers", bootstrapServers),
    timeoutMs: fields["timeoutMs"] === undefined ? undefined : parsed("timeoutMs", requestTimeout),
    registryUrl:
      fields["registryUrl"] === undefined ? undefined : parsed("registryUrl", registryUrls),
  };
}

function fieldsOf(value: unknown, what: string): Readonly<Record<string, unknown>> {
  if (typeof value === "object" && value !== null && !Array.isArray(value)) return { ...value };
  throw new Error(`${what} must be a JSON object`);
}
