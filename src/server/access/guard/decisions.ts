/** What one identity on one host may do under one set of ACLs. Each decision is made once. */
import type { LetterOrigins } from "../../../core/metadata/letter-origins.ts";
import {
  defaultLetterTopic,
  isDefaultLetterTopic,
  queueOfLetterTopic,
  queueOfRedriveGroup,
} from "../../../core/model/dead-letters.ts";
import {
  type AclBinding,
  type AclOperation,
  type Acls,
  CLUSTER_RESOURCE_NAME,
  formatAcl,
  type ResourceType,
} from "../../../core/security/acl/binding.ts";
import {
  type AclDecision,
  type AclPolicy,
  type AclRequester,
  decide,
  decideAny,
} from "../../../core/security/acl/decide.ts";
import { SCHEMAS_TOPIC } from "../../operations/schema-log.ts";
import { letterDecision } from "./letter-rights.ts";

export interface Decision {
  readonly allowed: boolean;
  /**
   * `protected`: the ACLs allow the change of `_schemas`, but none of them names the topic.
   * `dead-letters`: the topic has jobs that the requester may not read.
   */
  readonly reason: AclDecision["reason"] | "protected" | "dead-letters" | "no-authorizer";
  readonly acl?: AclBinding | undefined;
}

const PROTECTED: Decision = { allowed: false, reason: "protected" };
const READS: ReadonlySet<AclOperation> = new Set(["read", "describe", "describe-configs"]);
/** Only subjects of the default context belong to a topic. */
const SUBJECT_OF_TOPIC = /^([\w.-]+)-(?:key|value)$/;
/** The operations on a topic that grant one on its subjects. A producer looks its schema up. */
const INHERITED: Partial<Record<AclOperation, readonly AclOperation[]>> = {
  describe: ["read", "write"],
  read: ["read", "write"],
  write: ["write"],
};
/** Clients choose the names, so longer ones are not cached. */
const CACHED_NAME_LENGTH = 255;

export class Decisions {
  readonly #acls: Acls;
  readonly #policy: AclPolicy;
  readonly #requester: AclRequester;
  readonly #onCached: () => void;
  readonly #letters: LetterOrigins;
  readonly #onAny = new Map<string, Decision>();
  readonly #cache: { [Type in ResourceType]?: { [Name in AclOperation]?: Map<string, Decision> } } =
    {};

  constructor(
    acls: Acls,
    policy: AclPolicy,
    requester: AclRequester,
    onCached = () => {},
    letters: LetterOrigins = new Map(),
  ) {
    this.#letters = letters;
    this.#acls = acls;
    this.#policy = policy;
    this.#requester = requester;
    this.#onCached = onCached;
  }

  of(operation: AclOperation, type: ResourceType, name: string): Decision {
    this.#cache[type] ??= {};
    const byOperation = this.#cache[type];
    byOperation[operation] ??= new Map();
    const byName = byOperation[operation];
    const known = byName.get(name);
    if (known !== undefined) return known;
    const decision = this.#decide(operation, type, name);
    if (name.length <= CACHED_NAME_LENGTH) {
      byName.set(name, decision);
      this.#onCached();
    }
    return decision;
  }

  onAny(operation: AclOperation, type: ResourceType): Decision {
    const key = `${operation} ${type}`;
    const decision =
      this.#onAny.get(key) ?? decideAny(this.#acls, this.#policy, this.#requester, operation, type);
    this.#onAny.set(key, decision);
    return decision;
  }

  #decide(operation: AclOperation, type: ResourceType, name: string): Decision {
    const own = decide(this.#acls, this.#policy, this.#requester, operation, type, name);
    if (own.reason === "super-user") return own;
    if (type === "group" && own.reason !== "acl") return this.#ofMarks(operation, name) ?? own;
    if (type === "topic" && (this.#letters.has(name) || isDefaultLetterTopic(name)))
      return this.#ofLetters(operation, name, own);
    if (type === "subject" && own.reason !== "acl") return this.#inherited(operation, name, own);
    if (type !== "topic" || name !== SCHEMAS_TOPIC || !own.allowed || READS.has(operation))
      return own;
    // A right on every topic must not be enough to destroy the schema registry.
    const isNamed = own.acl?.patternType === "literal" && own.acl.resourceName === name;
    return isNamed || this.of("alter", "cluster", CLUSTER_RESOURCE_NAME).allowed ? own : PROTECTED;
  }

  #ofLetters(operation: AclOperation, topic: string, own: AclDecision): Decision {
    const origin = this.#letters.get(topic) ?? { groupId: queueOfLetterTopic(topic), sources: [] };
    // The name of a long id does not say whose topic it is, so any queue's user may learn that it is missing.
    if (origin.groupId === undefined && !this.#letters.has(topic) && operation === "describe")
      return this.onAny(operation, "group");
    const plain = (...right: [AclOperation, ResourceType, string]): AclDecision =>
      decide(this.#acls, this.#policy, this.#requester, ...right);
    return letterDecision(plain, operation, origin, own);
  }

  /** A user of a queue's default dead-letter topic also needs `GROUP.redrive`, which marks its letters. */
  #ofMarks(operation: AclOperation, groupId: string): Decision | undefined {
    const queue = queueOfRedriveGroup(groupId);
    if (queue === undefined || (operation !== "read" && operation !== "describe")) return undefined;
    const topic = defaultLetterTopic(queue);
    if (!this.#letters.has(topic)) return undefined;
    const decision = this.#decide(operation, "topic", topic);
    return decision.allowed ? decision : undefined;
  }

  /** `own` is the decision for a subject that no ACL of the requester matches. */
  #inherited(operation: AclOperation, subject: string, own: Decision): Decision {
    const topic = SUBJECT_OF_TOPIC.exec(subject)?.[1];
    if (topic === undefined) return own;
    const granting = INHERITED[operation]?.map((each) => this.of(each, "topic", topic));
    if (granting !== undefined)
      return granting.find(({ allowed }) => allowed) ?? granting[0] ?? own;
    if (!own.allowed) return own;
    // The subject is open to everyone for lack of ACLs, but it must not be more open than its topic.
    const needed = [this.#inherited("read", subject, own)];
    if (operation !== "describe-configs") needed.push(this.of(operation, "topic", topic));
    return needed.find(({ allowed }) => !allowed) ?? own;
  }
}

/** The deciding rule in words, for audit lines and explanations. */
export function ruleOf({ acl, allowed, reason }: Decision): string {
  if (acl !== undefined) return formatAcl(acl);
  if (reason === "super-user") return "the principal is a super user";
  if (reason === "no-authorizer") return "the broker has no authorizer";
  if (reason === "no-match") return "no ACL of the resource allows it";
  if (reason === "dead-letters") {
    return "dead letters need Read on their queue's group and on each topic in the setting internal.dead.letter.sources, even a deleted one; an ACL on the letters' own topic has no effect";
  }
  if (reason === "protected") {
    return `a change of ${SCHEMAS_TOPIC} needs an ACL that names the topic, or alter on the cluster`;
  }
  return `the resource has no ACL, and allow.everyone.if.no.acl.found is ${allowed}`;
}
