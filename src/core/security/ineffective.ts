/**
 * Finds the ACLs, users and quotas that would not do what they seem to. A mistake is wrong in every
 * cluster, and a warning depends on the brokers' settings. Kafka's requests store both, as Kafka does.
 */
import { isDefaultLetterTopic } from "../model/dead-letters.ts";
import { ANONYMOUS, GROUP_PREFIX, GROUPS_DISABLED, type LoginFacts } from "../model/principals.ts";
import { type AclBinding, type AclOperation, type ResourceType, WILDCARD } from "./acl/binding.ts";
import { type QuotaEntity, unenforcedWarnings } from "./quota/entity.ts";

export interface Mistake {
  readonly field: string;
  /** Names the value, and what was probably meant. */
  readonly message: string;
}

export interface AccessFacts extends LoginFacts {
  readonly superUsers: ReadonlySet<string>;
  readonly isAuditMode: boolean;
  readonly groupsEnabled: boolean;
}

type Question = Pick<AclBinding, "principal" | "operation" | "resourceType" | "resourceName">;
type Naming = Pick<LoginFacts, "takesTokens">;

const CONFIGS = ["describe-configs", "alter-configs"] as const;

/** The operations besides `all` that some request checks. */
export const OPERATIONS_OF: Readonly<Partial<Record<ResourceType, readonly AclOperation[]>>> = {
  topic: ["read", "write", "create", "delete", "alter", "describe", ...CONFIGS],
  group: ["read", "delete", "describe", ...CONFIGS],
  "transactional-id": ["write", "describe", "two-phase-commit"],
  subject: ["read", "write", "delete", "describe", ...CONFIGS],
  cluster: [
    "describe",
    "create",
    "delete",
    "alter",
    ...CONFIGS,
    "cluster-action",
    "idempotent-write",
  ],
};

export const AUDIT_MODE =
  "authorizer.mode is audit, so the broker only logs what the ACLs would deny";

/** Joiners and variation selectors are part of some scripts and emoji. */
const INVISIBLE =
  /(?!(?<=\P{ASCII})(?:\u200c|\u200d|\ufe0f))[\p{Cc}\p{Default_Ignorable_Code_Point}]/gu;
const ODD_SPACE = /[^\S ]/gu;
const TYPED = /^(user|group)\s*:\s*/i;
/** The subject of a wildcard certificate. */
const WILDCARD_HOST = /(?:^|=)\*\.\w/;
const SHOWN_CHARACTERS = 100;

const escaped = (character: string): string =>
  character
    .split("")
    .map((unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`)
    .join("");

function quoted(text: string): string {
  const cut = text.length > SHOWN_CHARACTERS ? `${text.slice(0, SHOWN_CHARACTERS)}...` : text;
  return JSON.stringify(cut).replace(INVISIBLE, escaped).replace(ODD_SPACE, escaped);
}

/** The name that a person sees. */
const visible = (name: string): string =>
  name.replace(INVISIBLE, "").replace(ODD_SPACE, " ").trim();

/** Quotes a name that would look like another one. */
export const unambiguous = (name: string): string => (visible(name) === name ? name : quoted(name));

const mistake = (field: string, value: string, reason: string): Mistake => ({
  field,
  message: `${field} is ${quoted(value)}, ${reason}`,
});

/** `type` is the part of the value before the name. */
function hiddenMistake(field: string, name: string, type = ""): Mistake | undefined {
  const meant = visible(name);
  if (meant === name) return undefined;
  const what = meant === name.trim() ? "a space at the edge of the name" : "an invisible character";
  const advice = meant === "" ? "expected a name" : `did you mean ${quoted(type + meant)}?`;
  return mistake(field, type + name, `which has ${what}; ${advice}`);
}

/** `user: alice` as `User:alice`. Undefined for a text without a type. */
function asPrincipal(text: string): string | undefined {
  const [start, type] = TYPED.exec(text) ?? [];
  if (start === undefined) return undefined;
  return `${type?.toLowerCase() === "user" ? "User:" : GROUP_PREFIX}${text.slice(start.length)}`;
}

/** The principal that stands where only a name belongs. */
function misplacedPrincipal(name: string, { takesTokens }: Naming): string | undefined {
  return takesTokens && !/^(?:User|Group):/.test(name) ? undefined : asPrincipal(name);
}

function principalMistake(principal: string, naming: Naming): Mistake | undefined {
  const refuse = (reason: string): Mistake => mistake("principal", principal, reason);
  const [, type, name = ""] = /^(User:|Group:)(.+)$/s.exec(principal) ?? [];
  if (type === undefined) {
    const plain = visible(principal);
    const meant = plain.includes(":") ? asPrincipal(plain) : `User:${plain}`;
    return refuse(
      meant === undefined || meant.endsWith(":")
        ? "which matches no client; expected User:NAME or Group:NAME"
        : `which matches no client; did you mean ${quoted(meant)}?`,
    );
  }
  const inner = misplacedPrincipal(name, naming);
  if (inner !== undefined) return refuse(`which has two types; did you mean ${quoted(inner)}?`);
  // A distinguished name has commas too.
  if (name.includes(",") && !name.includes("="))
    return refuse("which is a list; add an ACL for each name");
  if (name !== WILDCARD && name.includes(WILDCARD) && !WILDCARD_HOST.test(name))
    return refuse(`but * is a wildcard only on its own; add an ACL for each name, or for ${type}*`);
  return hiddenMistake("principal", name, type);
}

function resourceMistake(acl: AclBinding): Mistake | undefined {
  const { patternType, resourceName: name, resourceType: type } = acl;
  const refuse = (reason: string): Mistake => mistake("resourceName", name, reason);
  if (name === WILDCARD && patternType === "literal") return undefined;
  if (name.includes(WILDCARD)) {
    const prefix = visible(name.slice(0, name.indexOf(WILDCARD))).replace(/^\.$/, "");
    const meant =
      prefix === "" ? `the literal name *, for every ${type}` : `the prefix ${quoted(prefix)}`;
    return refuse(`but * is a wildcard only as a whole literal name; did you mean ${meant}?`);
  }
  return hiddenMistake("resourceName", name) ?? (type === "topic" ? topicMistake(name) : undefined);
}

function topicMistake(name: string): Mistake | undefined {
  if (name === WILDCARD || /^[\w.-]*$/.test(name)) return undefined;
  const reason = "which matches no topic; expected one name of the characters a-z A-Z 0-9 . _ -";
  return mistake("resourceName", name, reason);
}

function operationMistake({ operation, resourceType }: Question): Mistake | undefined {
  const checked = OPERATIONS_OF[resourceType];
  if (checked === undefined) {
    const types = Object.keys(OPERATIONS_OF).join(", ");
    return mistake("resourceType", resourceType, `which no request checks; expected ${types}`);
  }
  if (operation === "all" || checked.includes(operation)) return undefined;
  const reason = `which no request checks on a ${resourceType}; expected ${checked.join(", ")} or all`;
  return mistake("operation", operation, reason);
}

function hostMistake(host: string): Mistake | undefined {
  if (host !== "0.0.0.0" && host !== "::") return undefined;
  return mistake("host", host, "which no client has; did you mean *, for every host?");
}

export function aclMistake(acl: AclBinding, naming: Naming): Mistake | undefined {
  return (
    principalMistake(acl.principal, naming) ??
    operationMistake(acl) ??
    resourceMistake(acl) ??
    hostMistake(acl.host)
  );
}

/** A question that no request can raise. Clients choose other names freely, so those can be asked about. */
export function questionMistake(question: Question): Mistake | undefined {
  const { principal, resourceType } = question;
  const isTyped = /^(?:User|Group):/.test(principal);
  return (
    (isTyped ? undefined : principalMistake(principal, { takesTokens: true })) ??
    operationMistake(question) ??
    (resourceType === "topic" ? topicMistake(question.resourceName) : undefined)
  );
}

/** Why the broker does not apply a valid ACL as it is written. */
export function aclWarnings(acl: AclBinding, facts: AccessFacts): string[] {
  const { operation, patternType, permission, principal, resourceName, resourceType } = acl;
  const isLetters =
    resourceType === "topic" && patternType === "literal" && isDefaultLetterTopic(resourceName);
  return [
    permission === "deny" &&
      facts.superUsers.has(principal) &&
      `${principal} is a super user, so no Deny applies to it`,
    facts.isAuditMode && AUDIT_MODE,
    principal.startsWith(GROUP_PREFIX) && !facts.groupsEnabled && GROUPS_DISABLED,
    WILDCARD_HOST.test(principal.slice(principal.indexOf(":") + 1)) &&
      `the * in ${quoted(principal)} is no wildcard; only that exact name matches`,
    isLetters &&
      (operation === "read" || operation === "all") &&
      `no ACL on ${resourceName} decides who reads it; that follows from Read on its queue's group and topics`,
  ].filter((warning) => warning !== false);
}

/** For a user that logs in with a password. */
export function userMistake(name: string): Mistake | undefined {
  const refuse = (reason: string): Mistake => mistake("name", name, reason);
  if (name.includes(":")) {
    const advice = TYPED.test(name)
      ? `did you mean ${quoted(visible(name.replace(TYPED, "")))}?`
      : "expected a name without one";
    return refuse(`but a colon ends the name in a login over gRPC or HTTP; ${advice}`);
  }
  if (name.includes(WILDCARD))
    return refuse("but * stands for every user in an ACL; expected a name without it");
  if (`User:${name}` === ANONYMOUS)
    return refuse("which stands for clients without a login; expected another name");
  return hiddenMistake("name", name);
}

/** A stored password of this user would never be checked. */
export function fileUserMistake(name: string, { fileUser }: LoginFacts): Mistake | undefined {
  if (name !== fileUser) return undefined;
  const reason =
    "whose password is in the brokers' admin.password.file; change that file and restart the brokers, or use another name";
  return mistake("name", name, reason);
}

/** Why the user can still log in after a change of its stored password. */
export function otherPassword(name: string, facts: LoginFacts): string | undefined {
  if (name !== facts.fileUser && !facts.staticUsers.has(name)) return undefined;
  const key = name === facts.fileUser ? "admin.password.file" : "sasl.jaas.config";
  return `user ${name} can log in with the password in the brokers' ${key}, until you remove it there and restart them`;
}

export function quotaMistake({ clientId, user }: QuotaEntity, naming: Naming): Mistake | undefined {
  const principal = typeof user === "string" ? misplacedPrincipal(user, naming) : undefined;
  if (typeof user !== "string" || principal === undefined)
    return entityMistake("user", user) ?? entityMistake("clientId", clientId);
  const name = principal.slice(principal.indexOf(":") + 1);
  if (principal.startsWith(GROUP_PREFIX)) {
    const reason = "but quotas do not apply to groups; set one for each user, or the default user";
    return mistake("user", user, reason);
  }
  const meant = name === WILDCARD ? "the default user" : quoted(name);
  return mistake("user", user, `but a quota takes the name without a type; did you mean ${meant}?`);
}

function entityMistake(field: "user" | "clientId", name: QuotaEntity["user"]): Mistake | undefined {
  if (typeof name !== "string") return undefined;
  if (name !== "<default>" && (!name.includes(WILDCARD) || WILDCARD_HOST.test(name)))
    return hiddenMistake(field, name);
  const noun = field === "user" ? "user" : "client id";
  const reason = `but a quota matches one exact name; set one for each ${noun}, or for the default ${noun}`;
  return mistake(field, name, reason);
}

/** Why a stored quota has no effect. It assumes that tokens can have any name. */
export function storedQuotaWarnings(entity: QuotaEntity, keys: readonly string[]): string[] {
  const found = quotaMistake(entity, { takesTokens: true });
  return [...(found ? [found.message] : []), ...unenforcedWarnings(keys)];
}

/** Why a stored ACL probably matches nothing. It assumes that tokens can have any name. */
export function storedAclWarning(acl: AclBinding): string | undefined {
  return aclMistake(acl, { takesTokens: true })?.message;
}
