/** The questions that rules and listeners ask about one caller. Answers follow the current ACLs. */

import type { ItemError } from "../../../core/metadata/commands.ts";
import { EMPTY_IMAGE, type MetadataImage } from "../../../core/metadata/image.ts";
import { type ErrorCode, OttlaError } from "../../../core/model/errors.ts";
import { SCHEDULED_TOPIC } from "../../../core/model/internal-topics.ts";
import {
  type AclOperation,
  CLUSTER_RESOURCE_NAME,
  type ResourceType,
} from "../../../core/security/acl/binding.ts";
import { isListed } from "../../../core/security/identity.ts";
import { BROKER_PRINCIPAL, type Caller } from "../../operations/caller.ts";
import type { Audit } from "./audit.ts";
import type { Authorizer } from "./authorizer.ts";
import { ruleOf } from "./decisions.ts";

/** The error for a denial, and the retriable one while the broker's ACLs may be out of date. */
const CODES: Record<ResourceType, readonly [denied: ErrorCode, starting: ErrorCode]> = {
  topic: ["TOPIC_AUTHORIZATION_FAILED", "LEADER_NOT_AVAILABLE"],
  group: ["GROUP_AUTHORIZATION_FAILED", "COORDINATOR_NOT_AVAILABLE"],
  "transactional-id": ["TRANSACTIONAL_ID_AUTHORIZATION_FAILED", "COORDINATOR_NOT_AVAILABLE"],
  subject: ["SUBJECT_AUTHORIZATION_FAILED", "BROKER_NOT_AVAILABLE"],
  cluster: ["CLUSTER_AUTHORIZATION_FAILED", "BROKER_NOT_AVAILABLE"],
  user: ["CLUSTER_AUTHORIZATION_FAILED", "BROKER_NOT_AVAILABLE"],
  "delegation-token": ["CLUSTER_AUTHORIZATION_FAILED", "BROKER_NOT_AVAILABLE"],
};
const SHOWN_LENGTH = 255;

export class Rights {
  readonly #caller: Caller;
  readonly #audit: Audit;
  /** Undefined if no ACL restricts the caller. */
  readonly #authorizer: Authorizer | undefined;
  #auditedReads: Set<string> | undefined;

  constructor(caller: Caller, audit: Audit, authorizer: Authorizer | undefined) {
    const { principal } = caller;
    const isFree =
      principal === BROKER_PRINCIPAL ||
      (authorizer && isListed(caller, authorizer.options.superUsers));
    this.#caller = caller;
    this.#audit = audit;
    this.#authorizer = isFree ? undefined : authorizer;
  }

  /** Whether a request of this caller can be refused. */
  get areEnforced(): boolean {
    return this.#authorizer?.options.mode === "enforce";
  }

  /** Checks a right that `request` needs, and audits a denial. Returns undefined if it may go on. */
  refusal(
    request: string,
    operation: AclOperation,
    resourceType: ResourceType,
    resourceName = CLUSTER_RESOURCE_NAME,
  ): ItemError | undefined {
    const authorizer = this.#authorizer;
    if (authorizer === undefined) return undefined;
    if (!authorizer.metadata.isCurrent()) {
      const message = "the broker is starting, and has not loaded the ACLs yet";
      return this.areEnforced ? { code: CODES[resourceType][1], message } : undefined;
    }
    const caller = this.#caller;
    const decision = authorizer.decisionsOf(caller).of(operation, resourceType, resourceName);
    if (decision.allowed || this.#followsFromTarget(operation, resourceType, resourceName))
      return undefined;
    const outcome = this.areEnforced ? "denied" : "would-deny";
    const denial = { request, operation, resourceType, resourceName, rule: ruleOf(decision) };
    this.#audit.record(caller, { event: "denial", outcome, ...denial });
    if (!this.areEnforced) return undefined;
    const resource =
      resourceType === "cluster"
        ? "the cluster"
        : `${resourceType} ${resourceName.slice(0, SHOWN_LENGTH)}`;
    const hint =
      decision.reason === "protected" || decision.reason === "dead-letters"
        ? `: ${denial.rule}`
        : "";
    const message = `${caller.principal} lacks the right to ${operation} on ${resource}${hint}`;
    return { code: CODES[resourceType][0], message };
  }

  /** Audits an allowed read, once for each topic of a request or stream. */
  noteRead(request: string, topic: string): void {
    if (this.#audit.includesReads !== true || this.#auditedReads?.has(topic)) return;
    this.#auditedReads = (this.#auditedReads ?? new Set<string>()).add(topic);
    const resource = { resourceType: "topic", resourceName: topic };
    this.#audit.record(this.#caller, { event: "read", outcome: "allowed", request, ...resource });
  }

  /** Like `refusal`, but throws it. */
  require(...right: Parameters<Rights["refusal"]>): void {
    const refusal = this.refusal(...right);
    if (refusal !== undefined) throw new OttlaError(refusal.code, refusal.message);
  }

  /** For filtering a list: whether `refusal` would let it pass. Nothing is audited. */
  allows(operation: AclOperation, type: ResourceType, name?: string): boolean {
    return !this.areEnforced || this.holds(operation, type, name);
  }

  /**
   * For a right that replaces another: whether the ACLs grant it, also in audit mode, so that the
   * check of the other right is still audited.
   */
  holds(operation: AclOperation, type: ResourceType, name = CLUSTER_RESOURCE_NAME): boolean {
    const authorizer = this.#authorizer;
    if (authorizer === undefined) return true;
    if (!authorizer.metadata.isCurrent()) return false;
    const { allowed } = authorizer.decisionsOf(this.#caller).of(operation, type, name);
    return allowed || this.#followsFromTarget(operation, type, name);
  }

  /** `__scheduled` needs no ACL of its own, because each record is checked against its target. */
  #followsFromTarget(operation: AclOperation, type: ResourceType, name: string): boolean {
    if (name !== SCHEDULED_TOPIC || type !== "topic") return false;
    if (operation === "write") return this.holdsOnAny("write", type);
    const implying = ["describe", "read", "write"] as const;
    return operation === "describe" && implying.some((each) => this.holdsOnAny(each, type));
  }

  holdsOnAny(operation: AclOperation, type: ResourceType): boolean {
    const authorizer = this.#authorizer;
    if (authorizer === undefined) return true;
    if (!authorizer.metadata.isCurrent()) return false;
    return authorizer.decisionsOf(this.#caller).onAny(operation, type).allowed;
  }

  /** Undefined if the caller sees all metadata. */
  view(): MetadataImage | undefined {
    const authorizer = this.#authorizer;
    if (authorizer === undefined || !this.areEnforced) return undefined;
    if (authorizer.metadata.isCurrent()) return authorizer.viewOf(this.#caller);
    // Without a cluster id, listeners answer that the broker has no metadata yet.
    const { brokers, metadataVersion } = authorizer.metadata.image();
    return { ...EMPTY_IMAGE, brokers, metadataVersion };
  }

  /** Calls `listener` when the caller's rights may have changed. Returns a function that unsubscribes. */
  onChanged(listener: () => void): () => void {
    return this.#authorizer?.onAclsChanged(listener) ?? (() => {});
  }
}
