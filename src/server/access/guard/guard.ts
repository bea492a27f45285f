/** Gives each caller the broker's operations behind their rules. */

import type { BrokerConfig } from "../../../core/config/broker-config.ts";
import {
  auditSettingsOf,
  authorizerSettingsOf,
  hasGroupsClaim,
  loginFactsOf,
  type QuotaSettings,
  quotaSettingsOf,
} from "../../../core/config/security/access-config.ts";
import type { LoginFacts } from "../../../core/model/principals.ts";
import type { OwnerAccess } from "../../../core/schedule/owners.ts";
import type { Owner } from "../../../core/schedule/records.ts";
import { NO_GROUPS } from "../../../core/security/identity.ts";
import type { LogFields } from "../../../ports/logger.ts";
import type { Ports } from "../../../ports/ports.ts";
import type { Caller } from "../../operations/caller.ts";
import type { NoteObstacle } from "../../queues/monitor/worker-obstacles.ts";
import type { ListenerApi } from "../broker-api.ts";
import { CallerApi } from "../caller-api.ts";
import { QuotaMeter } from "../quota-meter.ts";
import { type Audit, AuditLog, NO_AUDIT } from "./audit.ts";
import { Authorizer, type AuthorizerOptions } from "./authorizer.ts";
import { Rights } from "./rights.ts";
import { guarded } from "./rules/all.ts";

export interface GuardOptions {
  readonly broker: ListenerApi;
  /** Whether the broker's metadata is newer than its start. */
  readonly isCurrent: () => boolean;
  /** Undefined: every caller may do everything. */
  readonly authorizer: AuthorizerOptions | undefined;
  readonly audits: boolean;
  readonly auditsReads?: boolean | undefined;
  readonly noteObstacle?: NoteObstacle | undefined;
  /** Default: quotas are not enforced. */
  readonly quotas?: QuotaSettings | undefined;
  readonly logins?: LoginFacts | undefined;
  readonly autoCreatesTopics: boolean;
}

export function guardSettingsOf(config: BrokerConfig): Omit<GuardOptions, "broker" | "isCurrent"> {
  const settings = authorizerSettingsOf(config);
  return {
    authorizer: settings && {
      ...settings,
      allowIfNoAcl: settings.allowEveryoneIfNoAclFound,
      hasGroupsClaim: hasGroupsClaim(config),
    },
    audits: auditSettingsOf(config) !== undefined,
    auditsReads: auditSettingsOf(config)?.reads,
    quotas: quotaSettingsOf(config),
    logins: loginFactsOf(config),
    autoCreatesTopics: config.autoCreateTopicsEnable,
  };
}

const COUNTED_TYPES = ["topic", "group", "transactional-id", "subject", "cluster"] as const;

export class Guard {
  readonly audit: Audit;
  /** The rights and quotas of the clients on whose behalf the broker delivers scheduled records. */
  readonly owners: OwnerAccess = {
    mayWrite: (owner, topic, audits) => {
      const rights = new Rights(callerOf(owner), audits ? this.audit : NO_AUDIT, this.#authorizer);
      return rights.refusal("DeliverSchedule", "write", "topic", topic) === undefined;
    },
    charge: ({ clientId, principal }, bytes) => {
      if (clientId === undefined) return 0;
      return this.#quotas?.record({ principal, clientId }, "producer_byte_rate", bytes) ?? 0;
    },
  };
  readonly #options: GuardOptions;
  readonly #authorizer: Authorizer | undefined;
  readonly #log: AuditLog | undefined;
  readonly #quotas: QuotaMeter | undefined;

  constructor(ports: Ports, options: GuardOptions) {
    const { audits, authorizer, broker, isCurrent } = options;
    const { auditLogger = ports.logger, meter, timers } = ports;
    this.#options = options;
    this.#quotas =
      options.quotas &&
      new QuotaMeter(
        ports,
        options.quotas,
        () => broker.image().clientQuotas,
        options.noteObstacle,
      );
    this.#authorizer =
      authorizer && new Authorizer(authorizer, { image: () => broker.image(), isCurrent });
    const write = (line: LogFields): void => auditLogger.info("audit", line);
    this.#log = audits ? new AuditLog(timers, write) : undefined;
    const count = (type: string, outcome: string, by: number): void =>
      meter.count("ottla_authorization_denials_total", { resource_type: type, outcome }, by);
    const usual = authorizer?.mode === "audit" ? "would-deny" : "denied";
    for (const type of COUNTED_TYPES) count(type, usual, 0);
    this.audit = {
      includesReads: options.auditsReads,
      record: (caller, event) => {
        if (event.event === "denial") count(event.resourceType, event.outcome, 1);
        this.#log?.record(caller, event);
      },
    };
  }

  as(caller: Caller, audit = this.audit): CallerApi {
    const { audits, autoCreatesTopics, broker, logins, noteObstacle } = this.#options;
    const authorizer = this.#authorizer;
    if (authorizer === undefined && !audits)
      return new CallerApi(broker, caller, undefined, this.#quotas, logins);
    const rights = new Rights(caller, audit, authorizer);
    const operations = guarded({ broker, caller, rights, audit, autoCreatesTopics, noteObstacle });
    const unaudited = () => this.as(caller, NO_AUDIT);
    const guard = { operations, rights, audit, authorizer, unaudited };
    return new CallerApi(broker, caller, guard, this.#quotas, logins);
  }

  onMetadata(): void {
    this.#authorizer?.onMetadata();
  }

  /** Writes the counts of folded audit lines. */
  close(): void {
    this.#log?.flush();
  }
}

function callerOf({ clientId = "", groups = NO_GROUPS, host, principal }: Owner): Caller {
  return {
    principal,
    groups,
    protocol: "internal",
    listenerName: "",
    clientAddress: host,
    host,
    clientId,
  };
}
