/**
 * TLS and the login of a command, from its flags, the environment and its profile. No flag takes a
 * secret, because every user of a machine can read a process's arguments.
 */
import { resolve } from "node:path";
import type { Command } from "commander";
import type { AuthOptions, SecurityOptions } from "../client/index.ts";
import { readLogin } from "./login/saved-login.ts";
import { endingCommand, savedToken } from "./login/saved-token.ts";
import { UsageError } from "./output.ts";
import type { Profile, SelectedProfile } from "./profile/profile-file.ts";
import { promptSecret, readSecretFile } from "./secret-input.ts";

export interface CredentialFlags {
  readonly tls?: boolean | undefined;
  readonly caFile?: string | undefined;
  readonly certFile?: string | undefined;
  readonly keyFile?: string | undefined;
  readonly tlsServername?: string | undefined;
  readonly username?: string | undefined;
  readonly passwordFile?: string | undefined;
  readonly tokenFile?: string | undefined;
}

interface Source extends CredentialFlags {
  readonly password?: string | undefined;
  readonly token?: string | undefined;
  readonly savedToken?: (() => Promise<string>) | undefined;
}

/** Option name, flag, description. */
const FLAGS: readonly (readonly [keyof CredentialFlags, string, string])[] = [
  ["tls", "--tls", "use TLS; implied by the next four options"],
  ["caFile", "--ca-file <path>", "trust the authorities in this PEM file"],
  ["certFile", "--cert-file <path>", "client certificate, as PEM"],
  ["keyFile", "--key-file <path>", "its private key, as PEM"],
  ["tlsServername", "--tls-servername <name>", "the name in the brokers' certificates"],
  ["username", "--username <name>", "log in as this user"],
  ["passwordFile", "--password-file <path>", "its password (default: OTTLA_PASSWORD, or a prompt)"],
  ["tokenFile", "--token-file <path>", "log in with the OAuth token in this file"],
];

export const CREDENTIAL_OPTIONS: readonly string[] = FLAGS.map(([name]) => name);

export function withCredentials(command: Command): Command {
  for (const [, flag, description] of FLAGS) command.option(flag, description);
  return command;
}

export async function securityOf(
  command: Command,
  profile: SelectedProfile | undefined,
): Promise<SecurityOptions> {
  const sources = sourcesOf(command, await withSavedLogin(profile));
  return { tls: tlsOf(sources), auth: await authOf(sources) };
}

export function tlsOfCommand(command: Command, profile: Profile): SecurityOptions["tls"] {
  return tlsOf(sourcesOf(command, profileSource(profile)));
}

/**
 * Flags come first. A profile that `--profile` names comes before the environment, and any other
 * profile after it, as for the brokers' addresses.
 */
function sourcesOf(command: Command, ofProfile: Source): readonly Source[] {
  const rest = [environmentSource(), ofProfile];
  if (command.getOptionValueSource("profile") === "cli") rest.reverse();
  return [checked(command.opts<CredentialFlags>()), ...rest];
}

/** `ottla login` replaces the profile's own login until `ottla logout`, even after it has expired. */
async function withSavedLogin(profile: SelectedProfile | undefined): Promise<Source> {
  const source = profileSource(profile);
  const saved = profile && (await readLogin(profile.loginDirectory));
  if (profile === undefined || saved === undefined) return source;
  const hasOwnLogin = (source.username ?? source.tokenFile ?? source.certFile) !== undefined;
  if (saved.tokens === undefined && hasOwnLogin) return source;
  return { ...source, savedToken: () => savedToken(profile) };
}

/** The `tls` and `auth` of a profile after `flags` are applied. Paths become absolute. */
export function profileCredentials(
  flags: CredentialFlags,
  before?: Profile,
): Pick<Profile, "tls" | "auth"> {
  const absolute = (path: string | undefined) => (path === undefined ? undefined : resolve(path));
  const { caFile, certFile, keyFile, passwordFile, tokenFile, username } = checked(flags);
  const files = {
    caFile: absolute(caFile),
    certFile: absolute(certFile),
    keyFile: absolute(keyFile),
  };
  const tls = tlsOf([{ ...flags, ...files }, profileSource(before)]);
  if (tokenFile !== undefined) return { tls, auth: { tokenFile: absolute(tokenFile) } };
  if ((username ?? passwordFile) === undefined) return { tls, auth: before?.auth };
  const user = username ?? before?.auth?.username;
  if (user === undefined) throw new UsageError("--password-file needs --username");
  const kept = user === before?.auth?.username ? before.auth.passwordFile : undefined;
  return { tls, auth: { username: user, passwordFile: absolute(passwordFile) ?? kept } };
}

function checked(flags: CredentialFlags): CredentialFlags {
  // An empty value, as from an unset shell variable, must not fall back to another identity.
  const empty = FLAGS.find(([name]) => flags[name] === "");
  if (empty !== undefined) throw new UsageError(`${empty[1]} is empty`);
  if (flags.tokenFile !== undefined && (flags.username ?? flags.passwordFile) !== undefined) {
    throw new UsageError("--token-file cannot be used with --username or --password-file");
  }
  return Object.fromEntries(FLAGS.map(([name]) => [name, flags[name]]));
}

function environmentSource(): Source {
  const variable = (name: string) => process.env[`OTTLA_${name}`] || undefined;
  const tls = variable("TLS")?.toLowerCase();
  if (tls !== undefined && !["true", "1", "false", "0"].includes(tls)) {
    throw new UsageError(`OTTLA_TLS is "${tls}"; expected true or false`);
  }
  return {
    tls: tls === undefined ? undefined : tls === "true" || tls === "1",
    caFile: variable("CA_FILE"),
    certFile: variable("CERT_FILE"),
    keyFile: variable("KEY_FILE"),
    tlsServername: variable("TLS_SERVERNAME"),
    username: variable("USERNAME"),
    password: variable("PASSWORD"),
    passwordFile: variable("PASSWORD_FILE"),
    token: variable("TOKEN"),
    tokenFile: variable("TOKEN_FILE"),
  };
}

function profileSource(profile: Profile | undefined): Source {
  const { auth, tls } = profile ?? {};
  if (typeof tls !== "object") return { ...auth, tls };
  return { ...auth, ...tls, tlsServername: tls.servername, tls: true };
}

function tlsOf(sources: readonly Source[]): Profile["tls"] {
  const first = <Key extends keyof Source>(key: Key): Source[Key] =>
    sources.find((each) => each[key] !== undefined)?.[key];
  const deciding = sources.find(
    ({ caFile, certFile, keyFile, tls, tlsServername }) =>
      (tls ?? caFile ?? certFile ?? keyFile ?? tlsServername) !== undefined,
  );
  if (deciding === undefined || deciding.tls === false) return undefined;
  return {
    caFile: first("caFile"),
    certFile: first("certFile"),
    keyFile: first("keyFile"),
    servername: first("tlsServername"),
  };
}

async function authOf(sources: readonly Source[]): Promise<AuthOptions | undefined> {
  const deciding = sources.find(
    (each) => (each.savedToken ?? each.username ?? each.token ?? each.tokenFile) !== undefined,
  );
  // A flag with a password or a certificate asks for another identity.
  if (deciding?.savedToken && (sources[0]?.passwordFile ?? sources[0]?.certFile) === undefined) {
    // A login that has ended fails here, before the command has done anything.
    await deciding.savedToken();
    return { token: endingCommand(deciding.savedToken) };
  }
  const { token, tokenFile, username } = deciding ?? {};
  if (username === undefined) {
    if (sources[0]?.passwordFile !== undefined) {
      throw new UsageError("--password-file needs --username");
    }
    if (tokenFile === undefined) return token === undefined ? undefined : { token };
    await readSecretFile(tokenFile, "token");
    return { token: () => readSecretFile(tokenFile, "token") };
  }
  // A password that is saved for another user is not tried.
  for (const each of sources.filter((each) => (each.username ?? username) === username)) {
    if (each.password !== undefined) return { username, password: each.password };
    if (each.passwordFile === undefined) continue;
    return { username, password: await readSecretFile(each.passwordFile, "password") };
  }
  const otherwise = "give --password-file, or set OTTLA_PASSWORD";
  return { username, password: await promptSecret(`Password of ${username}`, otherwise) };
}
