/**
 * Who a caller is. Two tokens of one user can have different groups, so a principal alone does not
 * determine rights: copy an identity with `identityOf`, and key a cache or a pool by `identityKey`.
 */
import { GROUP_PREFIX } from "../model/principals.ts";

export const NO_GROUPS: readonly string[] = [];

export interface Identity {
  readonly principal: string;
  /** The token's groups, sorted, without `Group:`. A new token makes a new identity. */
  readonly groups: readonly string[];
  /** The token's `sub` claim, for the audit log. It grants nothing. */
  readonly subject?: string | undefined;
}

/** The part of an identity that ACLs match. */
export interface Grantee {
  readonly principal: string;
  readonly groups?: readonly string[] | undefined;
}

export function identityOf({ groups, principal, subject }: Identity): Identity {
  return { principal, groups, subject };
}

/** Equal only for equal principals with equal groups. */
export function identityKey(grantee: Grantee): string {
  // The other keys are JSON arrays, which cannot start with a space.
  return expanded(grantee)?.key ?? ` ${grantee.principal}`;
}

/** The grantee's own principal, and `Group:NAME` for each of its groups. */
export function principalsOf(grantee: Grantee): Iterable<string> {
  return expanded(grantee)?.principals ?? [grantee.principal];
}

/** Whether `listed` names the grantee or one of its groups. */
export function isListed(grantee: Grantee, listed: ReadonlySet<string>): boolean {
  const own = expanded(grantee)?.principals;
  if (own === undefined) return listed.has(grantee.principal);
  for (const principal of listed) if (own.has(principal)) return true;
  return false;
}

interface Expanded {
  readonly principal: string;
  readonly key: string;
  readonly principals: ReadonlySet<string>;
}

/** A login's requests share one array of groups, so their cost does not grow with its length. */
const expansions = new WeakMap<readonly string[], Expanded>();

function expanded({ groups = NO_GROUPS, principal }: Grantee): Expanded | undefined {
  if (groups.length === 0) return undefined;
  let known = expansions.get(groups);
  if (known?.principal !== principal) {
    const principals = new Set([principal, ...groups.map((name) => GROUP_PREFIX + name)]);
    known = { principal, key: JSON.stringify([principal, groups]), principals };
    expansions.set(groups, known);
  }
  return known;
}
