/** The file of named connection profiles in the user's configuration directory. */
import { mkdir, readFile, realpath, rename, writeFile } from "node:fs/promises";
import { homedir } from "node:os";
import { dirname, isAbsolute, join } from "node:path";
import { bootstrapServers, registryUrls, requestTimeout } from "../arguments.ts";
import { UsageError } from "../output.ts";

export interface Profile {
  readonly bootstrapServers: readonly string[];
  readonly timeoutMs?: number | undefined;
  readonly registryUrl?: readonly string[] | undefined;
}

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

/** A file that does not exist, or that lies in another user's home directory, has no profiles. */
export async function readProfiles(): Promise<Profiles> {
  const path = profilesPath();
  try {
    return parseProfiles(await readFile(path, "utf8"));
  } catch (thrown) {
    const { code, message } = thrown as NodeJS.ErrnoException;
    const isAbsent = code === "ENOENT" || code === "ENOTDIR";
    if (isAbsent || (code === "EACCES" && !(await isVisible(path)))) {
      return { current: undefined, byName: new Map() };
    }
    throw new UsageError(`the profiles in ${path} cannot be read: ${message}`);
  }
}

function isVisible(path: string): Promise<boolean> {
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
  return { current, byName: new Map(entries.map(([name, each]) => [name, profileOf(name, each)])) };
}

/** Keeps unknown fields, which a later release may have written. */
function profileOf(name: string, value: unknown): Profile {
  const fields = fieldsOf(value, `profiles.${name}`);
  const parsed = <Value>(key: keyof Profile, parse: (text: string) => Value): Value => {
    try {
      return parse(String(fields[key] ?? ""));
    } catch (thrown) {
      throw new Error(`profiles.${name}.${key} is invalid. ${(thrown as Error).message}`);
    }
  };
  return {
    ...fields,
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
