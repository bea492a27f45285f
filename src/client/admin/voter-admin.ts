/** The types and arguments of `Admin`'s methods for the voters, and for stopping nodes safely. */
import type { BrokerId } from "../../core/model/ids.ts";
import { invalidArgument } from "../arguments.ts";
import { arrayOf, boolean, object, optional, string } from "../shapes.ts";
import { CALL, options } from "./arguments.ts";
import { id } from "./reassignment-arguments.ts";
import type { CallOptions } from "./types.ts";

export interface ChangeVotersOptions extends CallOptions {
  /** Check the change and make none. Default false. */
  readonly validateOnly?: boolean | undefined;
  /** Reject unless these are the current voters, such as the `from` of an earlier check. */
  readonly expectedIds?: readonly BrokerId[] | undefined;
  /** Accepts the risk that a CONFIRMATION_REQUIRED error names. Default false. */
  readonly confirm?: boolean | undefined;
}

export interface VotersChange {
  readonly from: readonly BrokerId[];
  readonly to: readonly BrokerId[];
  /** What else the operator must know or do, in sentences. */
  readonly warnings: readonly string[];
}

/** The nodes of one machine, and those with the given ids. At least one node must be named. */
export interface NodeChoice {
  readonly machine?: string | undefined;
  readonly brokerIds?: readonly BrokerId[] | undefined;
}

export interface StopCheck {
  readonly canStop: boolean;
  readonly brokerIds: readonly BrokerId[];
  /** Why the nodes must not stop now, in sentences. */
  readonly reasons: readonly string[];
  /** The topics that would lose a writable partition, as far as the caller may describe them. */
  readonly topics: readonly string[];
}

export function voterIds(value: unknown, field: string): readonly BrokerId[] {
  const ids = arrayOf(id)(value, field);
  if (ids.length === 0) throw invalidArgument(field, value, "one or more node ids");
  return ids;
}

export function machine(value: unknown, field: string): string {
  const name = string(value, field);
  if (name === "") throw invalidArgument(field, value, "the name of a machine");
  return name;
}

export const nodeChoice = object<NodeChoice>({
  machine: optional(machine),
  brokerIds: optional(arrayOf(id)),
});

export const changeOptions = options<ChangeVotersOptions>("changeVoters()", {
  ...CALL,
  validateOnly: optional(boolean),
  expectedIds: optional(voterIds),
  confirm: optional(boolean),
});
