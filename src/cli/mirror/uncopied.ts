/** How `status`, `verify` and `failover` name what is not being copied. */

import { formatDuration } from "../../core/base/quantities.ts";
import { subjectOf, type Uncopied } from "../../core/model/uncopied.ts";
import { isSelected, type Selection } from "../../mirror/core/options.ts";
import { printable } from "../output.ts";

/** Groups, ACLs and the like concern every selection. */
export function selectedUncopied(all: readonly Uncopied[], selection: Selection): Uncopied[] {
  return all.filter((one) => topicOf(one) === undefined || isSelected(selection, one.name));
}

export function topicOf({ kind, name }: Uncopied): string | undefined {
  return kind === "topic" && name !== "" ? name : undefined;
}

export function formatUncopied(one: Uncopied): string {
  return printable(`${subjectOf(one)}: not copied for ${formatDuration(one.ageMs)}: ${one.reason}`);
}
