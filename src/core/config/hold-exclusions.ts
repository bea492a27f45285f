/** The topic setting with which an owner ends the retention holds of queues. */
import { OttlaError } from "../model/errors.ts";
import { splitList } from "./split-list.ts";

export const EXCLUDED_GROUPS = "share.retention.hold.excluded.groups";

/** `list` is the setting's value. An entry that ends in `*` is a prefix. */
export function isExcluded(list: string | undefined, groupId: string): boolean {
  return splitList(list ?? "").some((entry) =>
    entry.endsWith("*") ? groupId.startsWith(entry.slice(0, -1)) : entry === groupId,
  );
}

/** Another team chooses the id, so it must not be able to end further holds through it. */
export function checkExcludable(groupId: string): void {
  if (splitList(groupId)[0] === groupId && !groupId.endsWith("*")) return;
  const message = `groupId is ${JSON.stringify(groupId)}, which ${EXCLUDED_GROUPS} cannot list; add the start of the id to that setting, followed by *`;
  throw new OttlaError("INVALID_ARGUMENT", message, { field: "groupId" });
}
