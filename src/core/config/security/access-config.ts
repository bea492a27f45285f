/** The broker-wide settings of ACLs, the first administrator, audit and quotas. */

import { ANONYMOUS, GROUPS_CLAIM_KEY, type LoginFacts } from "../../model/principals.ts";
import { refuse, refuseJoinedSecret } from "../refuse.ts";
import { configBoolean, configNumber, resolveConfig } from "../values.ts";
import type { SecuritySources } from "./listener-values.ts";
import { loginSettingsOf } from "./login-config.ts";

type Sources = Pick<SecuritySources, "properties">;

/** The user whose password is in `admin.password.file`. */
export const ADMIN_USER = "admin";

export interface AuthorizerSettings {
  /** `audit` allows everything and logs what `enforce` would deny. */
  readonly mode: "enforce" | "audit";
  /** Principals such as `User:alice`. With `admin.password.file`, `User:admin` is one of them. */
  readonly superUsers: ReadonlySet<string>;
  readonly allowEveryoneIfNoAclFound: boolean;
}

/** Undefined if there is no authorizer, so that everything is allowed. Throws INVALID_CONFIG. */
export function authorizerSettingsOf(config: Sources): AuthorizerSettings | undefined {
  const superUsers = new Set(principalsOf(config, "super.users"));
  const modeKey = "authorizer.mode";
  if (textOf(config, "authorizer.class.name") === undefined) {
    const given = config.properties.get(modeKey);
    if (given !== undefined) refuse(modeKey, given, "no value, or an authorizer.class.name");
    return undefined;
  }
  if (adminPasswordFileOf(config) !== undefined) superUsers.add(`User:${ADMIN_USER}`);
  const mode = textOf(config, modeKey) === "audit" ? "audit" : "enforce";
  const allowEveryoneIfNoAclFound = configBoolean(
    "broker",
    "allow.everyone.if.no.acl.found",
    config,
  );
  if (mode === "enforce" && superUsers.size === 0 && !allowEveryoneIfNoAclFound) {
    const allowed =
      "principals such as User:alice, separated by semicolons, or an admin.password.file: otherwise nobody can create the first ACL";
    refuse("super.users", textOf(config, "super.users"), allowed);
  }
  return { mode, superUsers, allowEveryoneIfNoAclFound };
}

/** Whether some listener reads groups from tokens. */
export function hasGroupsClaim({ properties }: Sources): boolean {
  return [...properties].some(
    ([key, value]) => key.endsWith(GROUPS_CLAIM_KEY) && value.trim() !== "",
  );
}

/**
 * The built-in principals that a token must not name, each with the reason. The provider's users can
 * often choose their names. Without an authorizer, a name grants nothing.
 */
export function reservedPrincipalsOf(config: Sources): ReadonlyMap<string, string> {
  if (authorizerSettingsOf(config) === undefined) return new Map();
  const reserved = new Map([
    [ANONYMOUS, "stands for clients without a login; use another account"],
    ["User:*", "stands for every user; use another account"],
  ]);
  const admin = `User:${ADMIN_USER}`;
  if (
    adminPasswordFileOf(config) !== undefined &&
    !principalsOf(config, "super.users").includes(admin)
  ) {
    const advice = `use another account, or add ${admin} to super.users to give this one every right`;
    reserved.set(admin, `is the built-in administrator of admin.password.file; ${advice}`);
  }
  return reserved;
}

export function adminPasswordFileOf(config: Sources): string | undefined {
  const key = "admin.password.file";
  const file = textOf(config, key);
  refuseJoinedSecret(key, file ?? "");
  return file;
}

export function loginFactsOf(config: SecuritySources): LoginFacts {
  const logins = config.listeners.map((listener) => loginSettingsOf(config, listener));
  return {
    fileUser: adminPasswordFileOf(config) === undefined ? undefined : ADMIN_USER,
    staticUsers: new Set(logins.flatMap((login) => [...(login?.staticUsers?.keys() ?? [])])),
    takesTokens: logins.some((login) => login?.oauth !== undefined),
  };
}

export interface AuditSettings {
  /** Undefined for the broker's log. */
  readonly file: string | undefined;
  readonly reads: boolean;
}

/** Undefined if there is no audit. By default there is one with an authorizer, a login or a file. */
export function auditSettingsOf(config: SecuritySources): AuditSettings | undefined {
  const file = textOf(config, "audit.file");
  const reads = configBoolean("broker", "audit.reads.enable", config);
  const enabled =
    textOf(config, "audit.enable") === undefined
      ? file !== undefined ||
        reads ||
        textOf(config, "authorizer.class.name") !== undefined ||
        config.listeners.some(({ login }) => login)
      : configBoolean("broker", "audit.enable", config);
  if (reads && !enabled)
    refuse("audit.reads.enable", "true", "false, because audit.enable is false");
  return enabled ? { file, reads } : undefined;
}

export interface QuotaSettings {
  readonly windowsCount: number;
  readonly windowMs: number;
}

export function quotaSettingsOf(config: Sources): QuotaSettings {
  return {
    windowsCount: configNumber("broker", "quota.window.num", config),
    windowMs: configNumber("broker", "quota.window.size.seconds", config) * 1000,
  };
}

/** Semicolons separate principals, because a certificate's subject has commas. */
export function principalsOf(config: Sources, key: string): readonly string[] {
  return entriesOf(config, key).filter(isPrincipal);
}

/** The entries that `principalsOf` skips. They grant nothing, so they only deserve a warning. */
export function malformedPrincipalsOf(config: Sources, key: string): readonly string[] {
  return entriesOf(config, key).filter((entry) => !isPrincipal(entry));
}

function entriesOf(config: Sources, key: string): readonly string[] {
  const entries = (textOf(config, key) ?? "").split(";").map((entry) => entry.trim());
  return entries.filter((entry) => entry !== "");
}

function isPrincipal(entry: string): boolean {
  return /^\w+:/.test(entry) && !/,\s*User:/.test(entry);
}

function textOf({ properties }: Sources, key: string): string | undefined {
  return resolveConfig("broker", key, { properties }).value?.trim() || undefined;
}
