/** Finds the ACLs that apply to a resource and a principal without scanning the others. */
import { type AclBinding, type Acls, type ResourceType, WILDCARD } from "./binding.ts";

/** The ACLs of one resource pattern, by principal. */
export type PatternAcls = ReadonlyMap<string, readonly AclBinding[]>;

type Patterns = Map<string, Map<string, AclBinding[]>>;

/** The ACLs of one resource type. */
export class AclIndex {
  readonly #literal: Patterns = new Map();
  readonly #prefixed: Patterns = new Map();
  /** The distinct lengths of the prefixes, longest first. A lookup tries only these. */
  readonly #prefixLengths: readonly number[];
  readonly #byPrincipal = new Map<string, AclBinding[]>();

  constructor(acls: Acls, resourceType: ResourceType) {
    for (const acl of acls.values()) {
      if (acl.resourceType !== resourceType) continue;
      const patterns = acl.patternType === "literal" ? this.#literal : this.#prefixed;
      const pattern = patterns.get(acl.resourceName) ?? new Map<string, AclBinding[]>();
      patterns.set(acl.resourceName, pattern);
      append(pattern, acl);
      append(this.#byPrincipal, acl);
    }
    const lengths = new Set([...this.#prefixed.keys()].map((prefix) => prefix.length));
    this.#prefixLengths = [...lengths].sort((left, right) => right - left);
  }

  /** The patterns that apply to the name, from the most specific to the wildcard. */
  patternsOf(name: string): PatternAcls[] {
    const found: PatternAcls[] = [];
    const literal = this.#literal.get(name);
    if (literal !== undefined) found.push(literal);
    for (const length of this.#prefixLengths) {
      if (length > name.length) continue;
      const prefixed = this.#prefixed.get(name.slice(0, length));
      if (prefixed !== undefined) found.push(prefixed);
    }
    const wildcard = this.#literal.get(WILDCARD);
    if (wildcard !== undefined && name !== WILDCARD) found.push(wildcard);
    return found;
  }

  ofPrincipal(principal: string): readonly AclBinding[] {
    return this.#byPrincipal.get(principal) ?? [];
  }
}

function append(byPrincipal: Map<string, AclBinding[]>, acl: AclBinding): void {
  const list = byPrincipal.get(acl.principal);
  if (list === undefined) byPrincipal.set(acl.principal, [acl]);
  else list.push(acl);
}

const indexes = new WeakMap<Acls, Map<ResourceType, AclIndex>>();

/** Built at the first use, so a broker without an authorizer never builds one. */
export function aclIndexOf(acls: Acls, resourceType: ResourceType): AclIndex {
  let byType = indexes.get(acls);
  if (byType === undefined) {
    byType = new Map();
    indexes.set(acls, byType);
  }
  let index = byType.get(resourceType);
  if (index === undefined) {
    index = new AclIndex(acls, resourceType);
    byType.set(resourceType, index);
  }
  return index;
}
