/**
 * The rights on a default dead-letter topic, which follow from those on its queue. Reading it needs
 * Read on the group and on every topic whose jobs it holds. No ACL on the topic itself changes that.
 */
import type { LetterOrigin } from "../../../core/metadata/letter-origins.ts";
import type { AclOperation, ResourceType } from "../../../core/security/acl/binding.ts";
import type { AclDecision } from "../../../core/security/acl/decide.ts";

const DENIED = { allowed: false, reason: "dead-letters" } as const;

type Decision = AclDecision | typeof DENIED;

/** `own` is what the ACLs say about the topic's name. */
export function letterDecision(
  byAcls: (operation: AclOperation, type: ResourceType, name: string) => AclDecision,
  operation: AclOperation,
  { groupId, sources }: LetterOrigin,
  own: AclDecision,
): Decision {
  const onGroup = (wanted: AclOperation): Decision =>
    groupId === undefined ? DENIED : byAcls(wanted, "group", groupId);
  const mayRead =
    onGroup("read").allowed &&
    sources?.every((topic) => byAcls("read", "topic", topic).allowed) === true;
  if (operation === "read") return mayRead ? onGroup("read") : DENIED;
  if (operation === "describe" && mayRead) return onGroup("read");
  if (own.reason === "acl") return own;
  // The number of letters says nothing about a job.
  if (operation === "describe") return onGroup(operation);
  return mayRead ? onGroup(operation) : DENIED;
}
