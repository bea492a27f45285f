/** What the requests for ACLs, SCRAM credentials, client quotas and topic limits share with a restore. */
import type { QuotaEntity } from "../security/quota/entity.ts";
import type { ScramCredential, ScramMechanism } from "../security/scram-credential.ts";
import type { ItemError } from "./item-error.ts";

/** Null if the item succeeded. */
export type ItemOutcome = ItemError | null;

/** The reply to a change has one result for each item of its request, in the same order. */
export interface ItemOutcomes {
  readonly errors: readonly ItemOutcome[];
}

export interface ChangeOutcomes extends ItemOutcomes {
  /** The positions of the items that changed nothing. Absent if there are none. */
  readonly unchanged?: readonly number[];
}

export function changeOutcomes(
  errors: readonly ItemOutcome[],
  unchanged: readonly number[],
): ChangeOutcomes {
  return unchanged.length === 0 ? { errors } : { errors, unchanged };
}

/** The changes of one user, which succeed or fail together. */
export interface UserChange {
  readonly name: string;
  /** A null credential deletes the mechanism's, and fails with RESOURCE_NOT_FOUND if there is none. */
  readonly credentials: readonly {
    readonly mechanism: ScramMechanism;
    readonly credential: ScramCredential | null;
  }[];
  /**
   * `create` fails if the user exists, and `alter` if it does not. `delete` removes all of an
   * existing user's credentials. Default: no condition, as in Kafka.
   */
  readonly mode?: "create" | "alter" | "delete" | undefined;
}

export interface QuotaChange {
  readonly entity: QuotaEntity;
  /** A null value removes the quota. */
  readonly operations: readonly { readonly key: string; readonly value: number | null }[];
}
