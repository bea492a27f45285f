/** Derives ACLs from the denials in an audit log. */

import { isPlainOnWindows, quoteWord, type Shell } from "../../core/base/shell-words.ts";
import {
  type AclBinding,
  type AclOperation,
  aclKey,
  RESOURCE_TYPES,
  WILDCARD,
  WILDCARD_PRINCIPAL,
} from "../../core/security/acl/binding.ts";
import { shortCommand } from "../suggestions.ts";
import { operationNamed } from "./acl-selection.ts";

/** The operations that imply another one. */
const IMPLIED_BY: Readonly<Partial<Record<AclOperation, readonly AclOperation[]>>> = {
  describe: ["read", "write", "delete", "alter"],
  "describe-configs": ["alter-configs"],
};
/** The audit log cuts a longer name. */
const NAME_LENGTH = 512;

export class AclSuggestions {
  /** Denials that an allow cannot or must not answer. */
  skippedCount = 0;
  /** Whether the broker left out denials, because there were too many. */
  isIncomplete = false;
  readonly #found = new Map<string, AclBinding>();

  /** Ignores other lines, and a prefix such as `docker compose logs` adds. */
  add(line: string): void {
    if (!line.includes("denial")) return;
    const fields = fieldsOf(line);
    if (fields["event"] === "overflow") this.isIncomplete = true;
    if (fields["event"] !== "denial") return;
    const acl = allowOf(fields);
    if (acl === undefined) this.skippedCount++;
    else this.#found.set(aclKey(acl), acl);
  }

  /** Sorted by principal, and without ACLs that others imply. */
  acls(): AclBinding[] {
    const all = [...this.#found.values()];
    const writers = new Set(
      all
        .filter(({ operation, resourceType }) => operation === "write" && resourceType === "topic")
        .map(({ principal }) => principal),
    );
    const isImplied = (acl: AclBinding): boolean =>
      acl.operation === "idempotent-write"
        ? writers.has(acl.principal)
        : (IMPLIED_BY[acl.operation] ?? []).some((operation) =>
            this.#found.has(aclKey({ ...acl, operation })),
          );
    const order = (acl: AclBinding): string => `${acl.principal} ${aclKey(acl)}`;
    return all.filter((acl) => !isImplied(acl)).sort((a, b) => (order(a) < order(b) ? -1 : 1));
  }
}

function fieldsOf(line: string): Readonly<Record<string, unknown>> {
  try {
    return JSON.parse(line.slice(line.indexOf("{"), line.lastIndexOf("}") + 1));
  } catch {
    return {};
  }
}

function allowOf(fields: Readonly<Record<string, unknown>>): AclBinding | undefined {
  const { principal, resourceName, rule } = fields;
  const operation = operationNamed(String(fields["operation"]));
  const resourceType = RESOURCE_TYPES.find((each) => each === fields["resourceType"]);
  if (!isName(principal) || !isName(resourceName)) return undefined;
  if (operation === undefined || resourceType === undefined) return undefined;
  // A deny ACL wins over any allow.
  if (typeof rule === "string" && rule.startsWith("deny ")) return undefined;
  // Clients choose these names, and an ACL with them would be a wildcard.
  if (resourceName === WILDCARD || principal === WILDCARD_PRINCIPAL) return undefined;
  return {
    resourceType,
    resourceName,
    patternType: "literal",
    principal,
    host: WILDCARD,
    operation,
    permission: "allow",
  };
}

function isName(value: unknown): value is string {
  return typeof value === "string" && value.length <= NAME_LENGTH && /^\P{C}+$/u.test(value);
}

/** The command that adds an ACL of `acls()`. Undefined if a name cannot be quoted safely. */
export function addCommand(
  { operation, principal, resourceName, resourceType }: AclBinding,
  shell: Shell,
): string | undefined {
  // Clients choose the names, and the quotes of one Windows shell do not protect in the other.
  if (shell !== "posix" && ![principal, resourceName].every(isPlainOnWindows)) return undefined;
  const name = resourceType === "cluster" ? "" : ` ${quoteWord(resourceName, shell)}`;
  return `${shortCommand()} acl add --user ${quoteWord(principal, shell)} --${resourceType}${name} --operation ${operation}`;
}
