/** Decides which ACLs to create and delete on the target. */
import { count } from "../../../core/base/text.ts";
import { SCHEMAS_TOPIC } from "../../../core/model/schemas-topic.ts";
import {
  type AclBinding,
  aclKey,
  coversName,
  formatAcl,
  WILDCARD,
} from "../../../core/security/acl/binding.ts";

const EXAMPLES_COUNT = 5;

export interface AclScope {
  /** Whether a topic with this name would be mirrored. */
  readonly matches: (topic: string) => boolean;
  readonly hasSchemas: boolean;
}

export interface AclState {
  readonly scope: AclScope;
  readonly source: readonly AclBinding[];
  readonly target: readonly AclBinding[];
  /** The keys of the ACLs that this process created. Any other one may be the target's own. */
  readonly created: ReadonlySet<string>;
  readonly topics: readonly string[];
  readonly targetTopics: readonly string[];
}

export interface AclPlan {
  readonly count: number;
  /** Denies come first, so that no allow is in force without them. */
  readonly create: readonly AclBinding[];
  /** Allows come first, for the same reason. */
  readonly remove: readonly AclBinding[];
  readonly warnings: readonly string[];
}

export function planAcls({
  created,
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
    // An application creates some topics only when it needs them, such as those for dead letters.
    return coversMirror(acl) || (scope.matches(acl.resourceName) && !coversExisting(acl));
  };
  const wanted = source.filter(isInScope);
  const [sourceKeys, targetKeys] = [new Set(source.map(aclKey)), new Set(target.map(aclKey))];
  const extra = target.filter((acl) => !sourceKeys.has(aclKey(acl)) && isInScope(acl));
  const remove = deniesFirst(extra.filter((acl) => created.has(aclKey(acl)))).reverse();
  const ofTopics = wanted.filter(({ resourceType }) => resourceType === "topic");
  return {
    count: wanted.length,
    create: deniesFirst(wanted.filter((acl) => !targetKeys.has(aclKey(acl)))),
    remove,
    warnings: [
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
      // Each is named, because it may be a right that the source has revoked.
      ...extra
        .filter((acl) => !created.has(aclKey(acl)))
        .map(
          (acl) =>
            `only the target has the ACL "${formatAcl(acl)}"; delete it if the source revoked it`,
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
