/**
 * Decides which ACLs to create and delete on the target. An ACL follows the cluster that it came from,
 * and those of a demoted cluster follow its successor. The source takes no right from a moved application.
 */

import { count } from "../../../core/base/text.ts";
import { MONITOR_TOPIC } from "../../../core/model/internal-topics.ts";
import { SCHEMAS_TOPIC } from "../../../core/model/schemas-topic.ts";
import {
  type AclBinding,
  aclKey,
  coversName,
  DEMOTED_ORIGIN,
  formatAcl,
  LOCAL_ORIGIN,
  type StoredAcl,
  WILDCARD,
} from "../../../core/security/acl/binding.ts";
import { affectsMoved, type Moved, overlap } from "./moved.ts";

const EXAMPLES_COUNT = 5;

export interface AclScope {
  /** Whether a topic with this name would be mirrored. */
  readonly matches: (topic: string) => boolean;
  readonly hasSchemas: boolean;
}

export interface AclState {
  readonly scope: AclScope;
  readonly source: readonly StoredAcl[];
  readonly sourceClusterId: string;
  readonly target: readonly StoredAcl[];
  /** The target was demoted, and now mirrors the cluster that took over. */
  readonly isReversed: boolean;
  readonly moved: Moved;
  readonly topics: readonly string[];
  readonly targetTopics: readonly string[];
}

export interface AclPlan {
  readonly count: number;
  /** Denies come first, so that no allow is in force without them. */
  readonly create: readonly AclBinding[];
  /** Allows come first, for the same reason. */
  readonly remove: readonly AclBinding[];
  /** The target has these, and they get the source as their origin. */
  readonly adopt: readonly AclBinding[];
  /** The source has deleted these, and they become the target's own. */
  readonly keep: readonly AclBinding[];
  /** Changes that are not copied, because only the operator knows whether their user has moved. */
  readonly undecided: readonly string[];
  readonly warnings: readonly string[];
}

export function planAcls({
  isReversed,
  moved,
  sourceClusterId,
  scope,
  source,
  target,
  targetTopics,
  topics,
}: AclState): AclPlan {
  const [coversMirror, coversExisting] = [coverage(topics), coverage(targetTopics)];
  const isInScope = (acl: AclBinding): boolean => {
    if (acl.resourceType === "subject") return scope.hasSchemas || topics.includes(SCHEMAS_TOPIC);
    if (acl.resourceType !== "topic")
      return ["group", "transactional-id"].includes(acl.resourceType);
    if (acl.resourceName === MONITOR_TOPIC) return coversMirror(acl);
    // An application creates some topics only when it needs them, such as those for dead letters.
    return coversMirror(acl) || (scope.matches(acl.resourceName) && !coversExisting(acl));
  };
  const wanted = source.filter(isInScope);
  const [sourceKeys, targetKeys] = [new Set(source.map(aclKey)), new Set(target.map(aclKey))];
  const [isSure, isLikely] = [
    affectsMoved(target, moved, "surely"),
    affectsMoved(target, moved, "maybe"),
  ];
  const isMoved = (acl: AclBinding): boolean => isSure(acl) || isLikely(acl);
  const isLocal = (acl: StoredAcl): boolean =>
    isReversed && acl.origin?.startsWith(LOCAL_ORIGIN) === true && isInScope(acl);
  const wasDemoted = (acl: StoredAcl): boolean =>
    (isReversed && acl.origin === DEMOTED_ORIGIN && isInScope(acl)) ||
    (isLocal(acl) && acl.origin !== LOCAL_ORIGIN + sourceClusterId);
  const admins = new Set(target.filter(makesAdministrator).map(({ principal }) => principal));
  // A deny may fence the old primary, and an administrator may be this copier.
  const isFollowed = (acl: StoredAcl): boolean =>
    acl.origin === sourceClusterId ||
    (wasDemoted(acl) && acl.permission === "allow" && !admins.has(acl.principal));
  const extra = target.filter((acl) => !sourceKeys.has(aclKey(acl)));
  const revoked = extra.filter(isFollowed);
  const keep = revoked.filter(isSure);
  const remove = deniesFirst(revoked.filter((acl) => !isMoved(acl))).reverse();
  const absent = wanted.filter((acl) => !targetKeys.has(aclKey(acl)));
  const missing = absent.filter((acl) => !isLocal(acl));
  const denies = missing.filter((acl) => acl.permission === "deny" && isMoved(acl));
  // Without its deny, a new allow would grant more than it does on the source.
  const withheld = new Set([
    ...denies,
    ...missing.filter((acl) => denies.some((deny) => restricts(deny, acl))),
  ]);
  const ofTopics = wanted.filter((acl) => acl.resourceType === "topic" && !withheld.has(acl));
  const isUnsure = (acl: AclBinding): boolean => isLikely(acl) && !isSure(acl);
  const undecided = [
    ...about(
      revoked.filter(isUnsure),
      "deleted on the source, but kept because the user may have moved. On the target, delete each, or add it again to keep it",
    ),
    ...about(
      denies.filter(isUnsure),
      "not copied, because the user may have moved. Add each on the target, or delete it on the source",
    ),
  ];
  return {
    undecided,
    count: wanted.length - withheld.size - (absent.length - missing.length),
    create: deniesFirst(missing.filter((acl) => !withheld.has(acl))),
    remove,
    keep,
    adopt: target.filter((acl) => (wasDemoted(acl) || isLocal(acl)) && sourceKeys.has(aclKey(acl))),
    warnings: [
      ...undecided,
      ...about(
        absent.filter(isLocal),
        "not copied, because only the standby had that right before the switch. To copy one, add it again on the source",
      ),
      ...about(
        source.filter((acl) => acl.resourceType === "subject" && !isInScope(acl)),
        "not copied without --schemas",
      ),
      ...about(
        source.filter((acl) => !["topic", "subject"].includes(acl.resourceType) && !isInScope(acl)),
        "not copied, because the target has its own administrators",
      ),
      ...about(
        ofTopics.filter(isPattern),
        "with a wildcard or prefix will also apply to the target's own topics",
      ),
      ...about(
        ofTopics.filter(
          ({ operation, permission }) =>
            permission === "deny" && ["write", "all"].includes(operation),
        ),
        "will also deny writes on the target after a promotion",
      ),
      ...about(remove, "deleted from the target, as on the source"),
      ...about(
        keep,
        "deleted on the source, but kept for an application that has moved to the target",
      ),
      ...about(
        [...withheld],
        "not copied, because a deny would reach an application that has moved to the target",
      ),
      // Each is named, because it may be a right that the source has revoked.
      ...extra
        .filter((acl) => !isFollowed(acl) && isInScope(acl))
        .map(
          (acl) =>
            `only the target has the ACL "${formatAcl(acl)}"; delete it unless an application here needs it`,
        ),
    ],
  };
}

export function examples(all: readonly string[]): string {
  const more = all.length > EXAMPLES_COUNT ? `, and ${all.length - EXAMPLES_COUNT} more` : "";
  return all.toSorted().slice(0, EXAMPLES_COUNT).join(", ") + more;
}

function about(acls: readonly AclBinding[], what: string): string[] {
  return acls.length === 0
    ? []
    : [`${count(acls.length, "ACL")} ${what}: ${examples(acls.map(formatAcl))}`];
}

function makesAdministrator({ operation, permission, resourceType }: AclBinding): boolean {
  return (
    resourceType === "cluster" && permission === "allow" && ["alter", "all"].includes(operation)
  );
}

function restricts(deny: AclBinding, allow: AclBinding): boolean {
  const isSame =
    deny.operation === allow.operation || [deny.operation, allow.operation].includes("all");
  return allow.permission === "allow" && isSame && overlap(deny, allow);
}

function coverage(topics: readonly string[]): (acl: AclBinding) => boolean {
  const names = new Set(topics);
  return (acl) =>
    isPattern(acl) ? topics.some((name) => coversName(acl, name)) : names.has(acl.resourceName);
}

function isPattern({ patternType, resourceName }: AclBinding): boolean {
  return patternType === "prefixed" || resourceName === WILDCARD;
}

function deniesFirst(acls: readonly AclBinding[]): AclBinding[] {
  return ["deny", "allow"].flatMap((first) =>
    acls.filter(({ permission }) => permission === first),
  );
}
