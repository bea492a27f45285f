/** ListGroups: the groups that this broker coordinates. */

import type { GroupType } from "../../../../core/group/calls.ts";
import { GROUP_STATES } from "../../../../core/group/calls.ts";
import type { Requests, ResponseInputs } from "../../../../core/kafka-wire/messages.ts";
import type { RequestContext } from "../../handler.ts";
import { errorNumber } from "../../wire-errors.ts";

const TYPES: readonly GroupType[] = ["classic", "consumer", "share"];

export function listGroups(
  { statesFilter, typesFilter }: Requests["ListGroups"],
  { broker }: RequestContext,
): ResponseInputs["ListGroups"] {
  const states = named(GROUP_STATES, statesFilter);
  const types = named(TYPES, typesFilter);
  const { error, groups } = broker.listGroups({ states });
  // A filter that names only what streams groups have matches nothing.
  const matches = statesFilter.length === 0 || states.length > 0;
  return {
    errorCode: errorNumber(error),
    groups: (matches ? groups : [])
      .filter(({ type }) => typesFilter.length === 0 || types.includes(type))
      .map(({ groupId, protocolType, state, type }) => ({
        groupId,
        protocolType,
        groupState: state,
        groupType: type,
      })),
  };
}

function named<Name extends string>(known: readonly Name[], filter: readonly string[]): Name[] {
  const wanted = new Set(filter.map((name) => name.trim().toLowerCase()));
  return known.filter((name) => wanted.has(name.toLowerCase()));
}
