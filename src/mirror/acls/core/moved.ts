/**
 * Finds the ACLs of the applications that have moved to the target. A principal has moved if it may
 * read or write a topic that is writable there, or consume as a group that consumes there.
 */

import { GROUP_PREFIX } from "../../../core/model/principals.ts";
import {
  type AclBinding,
  coversName,
  WILDCARD,
  WILDCARD_PRINCIPAL,
} from "../../../core/security/acl/binding.ts";

export interface Moved {
  readonly topics: readonly string[];
  /** Topics that never were mirrors. A prefix shows only that a principal `maybe` uses them, and a wildcard nothing. */
  readonly own?: readonly string[];
  /** With the topics that each reads. */
  readonly groups: ReadonlyMap<string, readonly string[]>;
}

/**
 * Returns a test for whether an ACL affects a moved application. `target` has the target's ACLs. A right
 * on all topics or all groups shows only that a principal has `maybe` moved.
 */
export function affectsMoved(
  target: readonly AclBinding[],
  { groups, own = [], topics }: Moved,
  certainty: "surely" | "maybe",
): (acl: AclBinding) => boolean {
  const shows = (acl: AclBinding): boolean =>
    certainty === "maybe" || acl.resourceName !== WILDCARD;
  const showsOwn = (acl: AclBinding): boolean =>
    acl.resourceName !== WILDCARD && (certainty === "maybe" || acl.patternType === "literal");
  if (topics.length + own.length + groups.size === 0) return () => false;
  const covers = (
    acl: AclBinding,
    type: AclBinding["resourceType"],
    names: readonly string[],
  ): boolean => acl.resourceType === type && names.some((name) => coversName(acl, name));
  const allows = target.filter(({ permission }) => permission === "allow");
  const uses = allows.filter(({ operation }) => ["read", "write", "all"].includes(operation));
  const usersOf = (
    type: AclBinding["resourceType"],
    names: readonly string[],
    among = uses.filter(shows),
  ): Set<string> =>
    new Set(among.filter((acl) => covers(acl, type, names)).map(({ principal }) => principal));
  const principals = new Set([
    ...usersOf("topic", topics),
    ...usersOf("topic", own, uses.filter(showsOwn)),
  ]);
  for (const [groupId, inputs] of groups) {
    const sides = [usersOf("group", [groupId]), usersOf("topic", inputs, uses)];
    for (const principal of sides.flatMap((side) => [...side]))
      if (sides.every((side) => side.has(principal) || side.has(WILDCARD_PRINCIPAL)))
        principals.add(principal);
  }
  const rights = allows.filter(
    ({ principal }) => principals.has(principal) || principal === WILDCARD_PRINCIPAL,
  );
  return (acl) =>
    principals.has(acl.principal) ||
    (acl.principal === WILDCARD_PRINCIPAL && rights.some((right) => overlap(acl, right))) ||
    (shows(acl) && covers(acl, "topic", topics)) ||
    (showsOwn(acl) && covers(acl, "topic", own));
}

/** Whether some principal and some resource can match both. Brokers do not know who is in a group. */
export function overlap(left: AclBinding, right: AclBinding): boolean {
  return (
    left.resourceType === right.resourceType &&
    (left.principal === right.principal ||
      [left, right].some(
        ({ principal }) => principal === WILDCARD_PRINCIPAL || principal.startsWith(GROUP_PREFIX),
      )) &&
    (coversName(left, right.resourceName) || coversName(right, left.resourceName))
  );
}
