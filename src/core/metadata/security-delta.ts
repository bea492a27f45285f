/** The part of a delta and of a snapshot that holds ACLs, SCRAM credentials, quotas and topic limits. */

import { assert } from "../base/assert.ts";
import { compareText } from "../base/text.ts";
import { TOPIC_LIMIT_RULES, type TopicLimit } from "../model/topic-limits.ts";
import { type AclBinding, aclKey, withOrigin } from "../security/acl/binding.ts";
import { type ClientQuota, type QuotaKey, quotaEntityKey } from "../security/quota/entity.ts";
import { SCRAM_MECHANISMS, type UserCredentials } from "../security/scram-credential.ts";
import { CopyOnWrite } from "./copy-on-write.ts";
import type { MetadataImage } from "./image.ts";
import type {
  ClientQuotaRecord,
  ScramCredentialRecord,
  SecurityRecord,
  TopicLimitRecord,
} from "./records.ts";

type SecurityImage = Pick<
  MetadataImage,
  "acls" | "scramCredentials" | "clientQuotas" | "topicLimits"
>;

export class SecurityDelta {
  readonly #acls: CopyOnWrite<string, AclBinding>;
  readonly #users: CopyOnWrite<string, UserCredentials>;
  readonly #quotas: CopyOnWrite<string, ClientQuota>;
  readonly #limits: CopyOnWrite<string, TopicLimit>;

  constructor(base: SecurityImage) {
    this.#acls = new CopyOnWrite(base.acls);
    this.#users = new CopyOnWrite(base.scramCredentials);
    this.#quotas = new CopyOnWrite(base.clientQuotas);
    this.#limits = new CopyOnWrite(base.topicLimits);
  }

  get current(): SecurityImage {
    return {
      acls: this.#acls.current,
      scramCredentials: this.#users.current,
      clientQuotas: this.#quotas.current,
      topicLimits: this.#limits.current,
    };
  }

  replay(record: SecurityRecord): void {
    if (record.type === "scram-credential") this.#setCredential(record);
    else if (record.type === "client-quota") this.#setQuota(record);
    else if (record.type === "topic-limit") this.#setLimit(record);
    else if (record.type === "acl")
      this.#acls.change().set(aclKey(record), withOrigin(record, record.origin));
    else assert(this.#acls.change().delete(aclKey(record)), `${aclKey(record)} is removed twice`);
  }

  #setCredential({ user, mechanism, credential }: ScramCredentialRecord): void {
    const credentials = new Map(this.#users.current.get(user));
    if (credential === null) credentials.delete(mechanism);
    else credentials.set(mechanism, credential);
    if (credentials.size === 0) this.#users.change().delete(user);
    else this.#users.change().set(user, credentials);
  }

  #setLimit({ type: _type, ...limit }: TopicLimitRecord): void {
    if (TOPIC_LIMIT_RULES.some((rule) => rule in limit))
      this.#limits.change().set(limit.prefix, limit);
    else this.#limits.change().delete(limit.prefix);
  }

  #setQuota({ entity, key, value }: ClientQuotaRecord): void {
    const id = quotaEntityKey(entity);
    const { [key]: _old, ...others } = this.#quotas.current.get(id)?.values ?? {};
    const values = value === null ? others : { ...others, [key]: value };
    if (Object.keys(values).length === 0) this.#quotas.change().delete(id);
    else this.#quotas.change().set(id, { entity, values });
  }
}

/** Equal images give the same records in the same order. */
export function* securityRecords(image: SecurityImage): Generator<SecurityRecord, void, undefined> {
  for (const key of [...image.acls.keys()].sort(compareText)) {
    yield { type: "acl", ...(image.acls.get(key) as AclBinding) };
  }
  for (const user of [...image.scramCredentials.keys()].sort(compareText)) {
    for (const mechanism of SCRAM_MECHANISMS) {
      const credential = image.scramCredentials.get(user)?.get(mechanism);
      if (credential !== undefined) yield { type: "scram-credential", user, mechanism, credential };
    }
  }
  for (const id of [...image.clientQuotas.keys()].sort(compareText)) {
    const { entity, values } = image.clientQuotas.get(id) as ClientQuota;
    for (const key of (Object.keys(values) as QuotaKey[]).sort(compareText)) {
      yield { type: "client-quota", entity, key, value: values[key] as number };
    }
  }
  for (const prefix of [...image.topicLimits.keys()].sort(compareText)) {
    yield { type: "topic-limit", ...(image.topicLimits.get(prefix) as TopicLimit) };
  }
}
