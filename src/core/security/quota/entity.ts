/** Client quotas and the entities that they are set on, as in Kafka (KIP-546). */
import { compareText } from "../../base/text.ts";

/** An absent field is not part of the entity. Null is the default entity of that type. */
export interface QuotaEntity {
  readonly user?: string | null | undefined;
  readonly clientId?: string | null | undefined;
  /** Never combined with the other two. */
  readonly ip?: string | null | undefined;
}

export const QUOTA_ENTITY_FIELDS = ["user", "clientId", "ip"] as const;
export type QuotaEntityField = (typeof QUOTA_ENTITY_FIELDS)[number];

export const CLIENT_QUOTA_KEYS = [
  "producer_byte_rate",
  "consumer_byte_rate",
  "request_percentage",
  "controller_mutation_rate",
] as const;
export const IP_QUOTA_KEYS = ["connection_creation_rate"] as const;
export type QuotaKey = (typeof CLIENT_QUOTA_KEYS)[number] | (typeof IP_QUOTA_KEYS)[number];

/** The quotas that are only stored, so that Kafka's tools keep working, and what to use instead. */
const UNENFORCED: Readonly<Partial<Record<QuotaKey, string>>> = {
  request_percentage: "producer_byte_rate and consumer_byte_rate",
  connection_creation_rate: "the broker setting max.connections.per.ip",
};

export function isEnforced(key: string): boolean {
  return !Object.hasOwn(UNENFORCED, key);
}

/** One sentence for each of the keys that is not enforced. */
export function unenforcedWarnings(keys: readonly string[]): string[] {
  return Object.entries(UNENFORCED)
    .filter(([key]) => keys.includes(key))
    .map(([key, other]) => `${key} is stored but not enforced; use ${other} instead`);
}

export interface ClientQuota {
  readonly entity: QuotaEntity;
  readonly values: Readonly<Partial<Record<QuotaKey, number>>>;
}

/** By `quotaEntityKey`. Immutable: every change makes a new map. */
export type ClientQuotas = ReadonlyMap<string, ClientQuota>;

export function quotaEntityKey({ user, clientId, ip }: QuotaEntity): string {
  return JSON.stringify({ user, clientId, ip });
}

/** For each field: a name, null for the default entity, or `{ any: true }` for either. */
export type QuotaFilter = {
  readonly [Field in QuotaEntityField]?: string | null | { readonly any: true } | undefined;
} & {
  /** Leaves out entities that have a field which the filter does not name. */
  readonly strict?: boolean | undefined;
};

/** The matching quotas, in an order that is the same on every broker. */
export function findQuotas(quotas: ClientQuotas, filter: QuotaFilter): ClientQuota[] {
  const matches = ({ entity }: ClientQuota): boolean =>
    QUOTA_ENTITY_FIELDS.every((field) => {
      const [wanted, name] = [filter[field], entity[field]];
      if (wanted === undefined) return filter.strict !== true || name === undefined;
      return wanted !== null && typeof wanted === "object" ? name !== undefined : name === wanted;
    });
  return [...quotas.keys()]
    .sort(compareText)
    .map((key) => quotas.get(key) as ClientQuota)
    .filter(matches);
}
