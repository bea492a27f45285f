/** KIP-430: the operations that the caller may perform on a resource, as a bit set. */
import type { CallerApi } from "../../../../server/access/caller-api.ts";

/** The numbers of AclOperation.java. */
const BITS = {
  read: 3,
  write: 4,
  create: 5,
  delete: 6,
  alter: 7,
  describe: 8,
  "cluster-action": 9,
  "describe-configs": 10,
  "alter-configs": 11,
  "idempotent-write": 12,
} as const;

const CONFIGS = ["describe-configs", "alter-configs"] as const;
const OPERATIONS = {
  group: ["read", "delete", "describe", ...CONFIGS],
  topic: ["read", "write", "create", "delete", "alter", "describe", ...CONFIGS],
  cluster: ["create", "alter", "describe", "cluster-action", "idempotent-write", ...CONFIGS],
} as const;

/** The client did not ask. */
export const NOT_ASKED = -0x8000_0000;

/** As in Kafka, a caller that may not describe the cluster learns none of its rights on it. */
export function authorizedOperations(
  broker: CallerApi,
  type: keyof typeof OPERATIONS,
  name?: string,
): number {
  if (type === "cluster" && !broker.allows("describe", type)) return 0;
  let set = 0;
  for (const operation of OPERATIONS[type]) {
    if (broker.allows(operation, type, name)) set |= 1 << BITS[operation];
  }
  return set;
}
