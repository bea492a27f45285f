/** Parsers for the arguments that name a group's settings. Each throws INVALID_ARGUMENT. */
import { invalidArgument } from "../arguments.ts";
import { recordOf, setting } from "../shapes.ts";

export function parseGroupId(value: unknown): string {
  if (typeof value === "string" && value !== "") return value;
  throw invalidArgument("groupId", value, "a string that is not empty");
}

/** Null restores a key's default. */
export const parseGroupConfigs = recordOf((value, field) =>
  value === null ? null : setting(value, field),
);
