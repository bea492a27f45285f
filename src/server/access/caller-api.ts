/**
 * The only way from a listener into the broker. Every request of every protocol passes through a
 * `CallerApi`, so a rule about callers belongs in `guard/rules` and not in a listener.
 */

import type {
  AdminRequestName,
  ControllerRequests,
  ItemError,
} from "../../core/metadata/commands.ts";
import { derived } from "../../core/metadata/derived.ts";
import type { BrokerRegistration, MetadataImage } from "../../core/metadata/image.ts";
import { partitionHosts } from "../../core/metadata/node-roles.ts";
import { OttlaError } from "../../core/model/errors.ts";
import type { BrokerId, TopicId } from "../../core/model/ids.ts";
import { MIRROR_CLIENT_ID } from "../../core/model/internal-topics.ts";
import type { LoginFacts } from "../../core/model/principals.ts";
import {
  type AclFilter,
  type AclOperation,
  findAcls,
  type ResourceType,
  type StoredAcl,
} from "../../core/security/acl/binding.ts";
import type { AclRequester } from "../../core/security/acl/decide.ts";
import {
  type Identity,
  identityOf,
  isListed,
  NO_GROUPS,
  principalsOf,
} from "../../core/security/identity.ts";
import { type AccessFacts, AUDIT_MODE } from "../../core/security/ineffective.ts";
import {
  type ClientQuota,
  findQuotas,
  type QuotaFilter,
} from "../../core/security/quota/entity.ts";
import type { ByteRateKey } from "../../core/security/quota/rates.ts";
import { describeUsers, type UserDescription } from "../../core/security/scram-credential.ts";
import { MutationQuota } from "../operations/admin/mutation-quota.ts";
import type { Caller } from "../operations/caller.ts";
import type { PartitionProduce } from "../operations/produce/produce-api.ts";
import type { ClientWriter } from "../operations/produce/writer.ts";
import type { BrokerHealth, ListenerApi } from "./broker-api.ts";
import { declaring, forward } from "./forward.ts";
import { type Audit, NO_AUDIT } from "./guard/audit.ts";
import type { Authorizer } from "./guard/authorizer.ts";
import { type Decision, ruleOf } from "./guard/decisions.ts";
import type { Rights } from "./guard/rights.ts";
import { RULES } from "./guard/rules/all.ts";
import { audited, type Change, type Operations } from "./guard/rules/rule.ts";
import type { QuotaMeter } from "./quota-meter.ts";

/** What a listener holds. Only the broker's health can be read without a caller. */
export interface BrokerAccess {
  /** Cheap enough to call for each request. */
  as(caller: Caller): CallerApi;
  health(): BrokerHealth;
}

/** What a broker with an authorizer or an audit log adds for a caller. */
export interface CallerGuard {
  readonly operations: Operations;
  readonly rights: Rights;
  readonly audit: Audit;
  readonly authorizer: Authorizer | undefined;
  readonly unaudited: () => CallerApi;
}

export interface AclQuestion extends AclRequester {
  readonly operation: AclOperation;
  readonly resourceType: ResourceType;
  readonly resourceName: string;
}

export interface AclExplanation extends Decision {
  /** The deciding rule in words. */
  readonly rule: string;
  /** The groups that the decision counted. */
  readonly groups: readonly string[];
}

export interface CallerDescription extends Identity {
  readonly isSuperUser: boolean;
  /** Whether this broker applies the ACLs of groups to tokens. */
  readonly groupsEnabled: boolean;
  /** The client's IP address, as ACLs see it. */
  readonly host: string;
  /** False without an authorizer, and with `authorizer.mode=audit`. */
  readonly aclsEnforced: boolean;
}

type Args<Name extends keyof Operations> = Parameters<Operations[Name]>;
type Result<Name extends keyof Operations> = ReturnType<Operations[Name]>;

const ACL_CHANGES: ReadonlySet<string> = new Set(["create-acls", "delete-acls"]);

const NO_LOGINS: LoginFacts = { staticUsers: new Set(), takesTokens: false };

function securityDisabled(): OttlaError {
  return new OttlaError("SECURITY_DISABLED", "the broker has no authorizer, so it has no ACLs");
}

/** The brokers with replicas of the topics that a view leaves out. */
const brokersBeyond = derived(
  ["topics"],
  (view, all: MetadataImage["topics"]): ReadonlySet<BrokerId> => {
    const ids = new Set<BrokerId>();
    for (const { id, partitions } of all.values()) {
      if (view.topics.has(id)) continue;
      for (const { replicas } of partitions) for (const each of replicas) ids.add(each);
    }
    return ids;
  },
);

/** The operations that have a method in the class. Every other one goes unchanged to its rule. */
type Own =
  | "image"
  | "topics"
  | "produce"
  | "openFetch"
  | "fetchOnce"
  | "shareFetch"
  | "shareAcknowledge"
  | "controller";

/** The broker's operations for one caller. The parts of `ListenerApi` document them. */
export class CallerApi extends declaring<Omit<Operations, Own>>() implements Operations {
  static {
    const { prototype } = CallerApi;
    const names = Object.keys(RULES) as (keyof Operations)[];
    const others = names.filter((name) => !Object.hasOwn(prototype, name));
    forward(prototype, others, (api) => api.#broker);
  }

  readonly caller: Caller;
  readonly #broker: Operations;
  readonly #unguarded: ListenerApi;
  readonly #guard: CallerGuard | undefined;
  readonly #quotas: QuotaMeter | undefined;
  readonly #logins: LoginFacts;

  constructor(
    broker: ListenerApi,
    caller: Caller,
    guard?: CallerGuard,
    quotas?: QuotaMeter,
    logins = NO_LOGINS,
  ) {
    super();
    this.#broker = guard?.operations ?? broker;
    this.#unguarded = broker;
    this.#guard = guard;
    this.#quotas = quotas;
    this.#logins = logins;
    this.caller = caller;
  }

  get brokerId(): BrokerId {
    return this.#unguarded.brokerId;
  }

  /**
   * Checks a right for a request that a listener answers without an operation, such as from the
   * image. A denial is audited under the name `request`. The cluster needs no `name`.
   */
  refusal(
    request: string,
    operation: AclOperation,
    type: ResourceType,
    name?: string,
  ): ItemError | undefined {
    return this.#guard?.rights.refusal(request, operation, type, name);
  }

  /** Like `refusal`, but throws it. */
  require(request: string, operation: AclOperation, type: ResourceType, name?: string): void {
    this.#guard?.rights.require(request, operation, type, name);
  }

  /** For filtering a list. Nothing is audited. */
  allows(operation: AclOperation, type: ResourceType, name?: string): boolean {
    return this.#guard?.rights.allows(operation, type, name) ?? true;
  }

  /**
   * For a read that a listing can do without. The rights are the same, but a denial is neither
   * logged nor counted, so that `acl suggest` does not propose the right.
   */
  forListing(): Pick<CallerApi, "describeQuorum" | "describeRetentionHolds" | "topics"> {
    return this.#guard?.unaudited() ?? this;
  }

  /** Whether the ACLs grant the right. Unlike `allows`, it can be false in audit mode. */
  holds(operation: AclOperation, type: ResourceType, name?: string): boolean {
    return this.#guard?.rights.holds(operation, type, name) ?? true;
  }

  /** Audits a change that is no operation of the broker, such as one of the schema registry. */
  audited<Result>(description: Change<Result>, change: Promise<Result>): Promise<Result> {
    return audited(
      { audit: this.#guard?.audit ?? NO_AUDIT, caller: this.caller },
      description,
      change,
    );
  }

  whoAmI(): CallerDescription {
    const options = this.#guard?.authorizer?.options;
    return {
      ...identityOf(this.caller),
      isSuperUser: options !== undefined && isListed(this.caller, options.superUsers),
      groupsEnabled: options?.hasGroupsClaim === true,
      host: this.caller.host,
      aclsEnforced: options?.mode === "enforce",
    };
  }

  /** The settings that decide whether a rule has an effect. It checks no right, so the listener must. */
  accessFacts(): AccessFacts {
    const options = this.#guard?.authorizer?.options;
    return {
      ...this.#logins,
      superUsers: options?.superUsers ?? new Set(),
      isAuditMode: options?.mode === "audit",
      groupsEnabled: this.whoAmI().groupsEnabled,
    };
  }

  /** Throws SECURITY_DISABLED if the broker has no authorizer. */
  requireAuthorizer(): void {
    if (this.#guard?.authorizer === undefined) throw securityDisabled();
  }

  /**
   * Decides as `authorizer.mode=enforce` does. The caller's own principal has the caller's groups by
   * default. A question about another principal or group needs Describe on the cluster.
   */
  explainAcl(question: AclQuestion): AclExplanation {
    const { operation, principal, resourceName, resourceType } = question;
    const { caller } = this;
    const { groups = principal === caller.principal ? caller.groups : NO_GROUPS } = question;
    const requester = { ...question, groups };
    const own = new Set(principalsOf(caller));
    if ([...principalsOf(requester)].some((each) => !own.has(each)))
      this.require("ExplainAcl", "describe", "cluster");
    const authorizer = this.#guard?.authorizer;
    if (authorizer?.metadata.isCurrent() === false) {
      throw new OttlaError(
        "BROKER_NOT_AVAILABLE",
        `broker ${this.brokerId} has not loaded the ACLs yet`,
      );
    }
    const decision = authorizer
      ?.decisionsOf(requester)
      .of(operation, resourceType, resourceName) ?? {
      allowed: true,
      reason: "no-authorizer",
    };
    const isOnlyLogged = !decision.allowed && authorizer?.options.mode === "audit";
    const rule = isOnlyLogged ? `${ruleOf(decision)}; ${AUDIT_MODE}` : ruleOf(decision);
    return { ...decision, rule, groups };
  }

  describeAcls(filter: AclFilter): readonly StoredAcl[] {
    this.require("DescribeAcls", "describe", "cluster");
    this.requireAuthorizer();
    return findAcls(this.image().acls, filter);
  }

  describeUsers(): readonly UserDescription[] {
    this.require("DescribeUserScramCredentials", "describe", "cluster");
    return describeUsers(this.image().scramCredentials);
  }

  describeClientQuotas(filter: QuotaFilter): readonly ClientQuota[] {
    this.require("DescribeClientQuotas", "describe-configs", "cluster");
    return findQuotas(this.image().clientQuotas, filter);
  }

  /**
   * Resolves an id for an operation, which then refuses a hidden topic with Kafka's error. The name
   * must not be shown to the caller: use `image` for that.
   */
  topicName(id: TopicId): string | undefined {
    return this.#unguarded.image().topics.get(id)?.name;
  }

  /**
   * The brokers that may hold replicas of topics that the caller may not describe. A caller without
   * Describe on the cluster does not learn whether such topics exist, and gets every broker.
   */
  brokersWithHiddenReplicas(): ReadonlySet<BrokerId> {
    const view = this.#guard?.rights.view();
    if (view === undefined) return new Set();
    if (!this.allows("describe", "cluster")) return new Set(view.brokers.keys());
    return brokersBeyond(view, this.#unguarded.image().topics);
  }

  /**
   * The registered brokers, ordered by id. Without Describe on the cluster, each has only the
   * caller's listener.
   */
  describeBrokers(): readonly BrokerRegistration[] {
    const brokers = partitionHosts(this.image()).toSorted((left, right) => left.id - right.id);
    if (this.allows("describe", "cluster")) return brokers;
    const { listenerName } = this.caller;
    return brokers.map((broker) => ({
      ...broker,
      endpoints: broker.endpoints.filter(({ name }) => name === listenerName),
    }));
  }

  /**
   * The caller's view of the metadata: the topics that it may describe. Listeners cache responses by
   * the identity of this object, so callers with different views get different objects.
   */
  image(): MetadataImage {
    return this.#broker.image();
  }

  topics(names: readonly string[], allowAutoCreate: boolean): Result<"topics"> {
    return this.#broker.topics(names, allowAutoCreate, new MutationQuota(this.caller));
  }

  /**
   * How long the caller must wait to be within its quota. Bytes are counted here, and `openFetch`
   * waits by itself. For other requests the listener applies the wait in its protocol's way.
   * `extraBytes` are counted in addition to the batches.
   */
  throttleMs(key: ByteRateKey, extraBytes = 0): number {
    return this.#quotas?.record(this.caller, key, extraBytes) ?? 0;
  }

  produce(request: PartitionProduce<ClientWriter>): Result<"produce"> {
    this.#quotas?.record(this.caller, "producer_byte_rate", request.batch.length);
    return this.#broker.produce(request);
  }

  /** Any client can claim this, so it grants no right. It keeps ordinary consumers off `__scheduled`. */
  get isMirror(): boolean {
    return this.caller.clientId === MIRROR_CLIENT_ID;
  }

  openFetch(...[sink, memory]: Args<"openFetch">): Result<"openFetch"> {
    const open = (metered: typeof sink): Result<"openFetch"> =>
      this.#broker.openFetch(metered, memory);
    return this.#quotas?.openFetch(this.caller, sink, open) ?? open(sink);
  }

  fetchOnce(...[partitions, options]: Args<"fetchOnce">): Result<"fetchOnce"> {
    const fetch = (limited: typeof options): Result<"fetchOnce"> =>
      this.#broker.fetchOnce(partitions, this.isMirror ? { ...limited, isMirror: true } : limited);
    return this.#quotas?.fetchOnce(this.caller, options, fetch) ?? fetch(options);
  }

  shareFetch(request: Args<"shareFetch">[0]): Result<"shareFetch"> {
    const { principal } = this.caller;
    const fetch = (limited: typeof request): Result<"shareFetch"> =>
      this.#broker.shareFetch({ ...limited, principal });
    return this.#quotas?.shareFetch(this.caller, request, fetch) ?? fetch(request);
  }

  shareAcknowledge(request: Args<"shareAcknowledge">[0]): Result<"shareAcknowledge"> {
    return this.#broker.shareAcknowledge({ ...request, principal: this.caller.principal });
  }

  /** What a topic inherits from this broker. It checks no right, so it must not reach the caller. */
  topicDefaults(): Record<string, string> {
    const [found] = this.#unguarded.describeConfigs([
      { resource: "topic", name: "", overrides: new Map() },
    ]);
    return Object.fromEntries(found?.entries.map(({ key, value }) => [key, value]) ?? []);
  }

  controller<Name extends AdminRequestName>(
    name: Name,
    request: ControllerRequests[Name]["request"],
    timeoutMs: number,
    quota: MutationQuota = new MutationQuota(this.caller),
  ): Promise<ControllerRequests[Name]["reply"]> {
    if (ACL_CHANGES.has(name) && this.#guard?.authorizer === undefined) {
      return Promise.reject(securityDisabled());
    }
    return this.#broker.controller(name, request, timeoutMs, quota);
  }
}
