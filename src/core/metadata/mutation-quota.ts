/** The fields that `controller_mutation_rate` (KIP-599) adds to controller requests and their replies. */
import type { QuotaClient } from "../security/quota/usage.ts";
import type { ControllerRequestName, ItemError } from "./commands.ts";

export function isMutation(name: ControllerRequestName): boolean {
  return name === "create-topics" || name === "create-partitions" || name === "delete-topics";
}

/** The request's field `client`. */
export interface MutationClient extends QuotaClient {
  /** Above its quota, a strict client is refused. Any other client is served, and then has to wait. */
  readonly isStrict: boolean;
}

export interface MutationReply {
  readonly throttleMs?: number;
  /** Refuses the whole request. An error reply could not carry `throttleMs`. */
  readonly refusal?: ItemError;
}
