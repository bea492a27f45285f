/** Errors that more than one part of the group coordinator returns. */
import type { GroupError, GroupType } from "./calls.ts";

export function noGroup(
  code: "UNKNOWN_MEMBER_ID" | "ILLEGAL_GENERATION" | "GROUP_ID_NOT_FOUND",
  groupId: string,
): GroupError {
  return { code, message: `there is no group ${groupId}`, field: "group" };
}

/** The id belongs to a group of the type `actual`, and the request is for the type `wanted`. */
export function wrongType(groupId: string, actual: GroupType, wanted: GroupType): GroupError {
  const message = `group ${groupId} is a ${actual} group, not a ${wanted} group`;
  return { code: "GROUP_ID_NOT_FOUND", message, field: "group" };
}

export function deadGroup(groupId: string): GroupError {
  return { code: "COORDINATOR_NOT_AVAILABLE", message: `group ${groupId} is being deleted` };
}
