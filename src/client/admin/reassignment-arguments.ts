/** Parsers for the arguments of `Admin`'s reassignment methods. Each throws INVALID_ARGUMENT. */
import { REASSIGNMENT_LIMITS } from "../../core/model/reassignment-limits.ts";
import { arrayOf, boolean, integer, object, oneOf, optional, string } from "../shapes.ts";
import { CALL, options } from "./arguments.ts";
import type {
  ExecutablePlan,
  ExecuteReassignmentOptions,
  LeavingMachine,
  NewPartitionReassignment,
  PartitionAssignment,
  PlanOptions,
} from "./reassignment-types.ts";

export const id = integer(0, 0x7fff_ffff);
export const rate = integer(1, Number.MAX_SAFE_INTEGER);
const ids = arrayOf(id);
const PARTITION = { topic: string, partition: id };

export const assignments = arrayOf(object<PartitionAssignment>({ ...PARTITION, replicas: ids }));
export const reassignments = arrayOf(
  object<NewPartitionReassignment>({
    ...PARTITION,
    replicas: (value, field) => (value === null ? null : ids(value, field)),
  }),
);
export const plan = object<ExecutablePlan>({
  kind: oneOf("reassign", "rebalance", "decommission"),
  brokerId: optional(id),
  leaving: optional(object<LeavingMachine>({ machine: string, brokerIds: ids })),
  allowFewerRacks: optional(boolean),
  moves: arrayOf(object<ExecutablePlan["moves"][number]>({ ...PARTITION, from: ids, to: ids })),
  refusals: optional(arrayOf(string)),
});
export const planOptions = options<PlanOptions>("this Admin method", {
  ...CALL,
  allowFewerRacks: optional(boolean),
});
export const executeOptions = options<ExecuteReassignmentOptions>("executeReassignment()", {
  ...CALL,
  throttleBytesPerSecond: optional(rate),
  maxMovesPerBroker: optional(integer(1, REASSIGNMENT_LIMITS.movingCount)),
});
