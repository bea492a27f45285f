/** Reads a token's groups. An incomplete list is refused, because a Deny could name a missing group. */

import { compareText } from "../base/text.ts";
import { GROUPS_CLAIM_KEY } from "../model/principals.ts";
import { NO_GROUPS } from "./identity.ts";
import { SECURITY_LIMITS } from "./limits.ts";

export type GroupsResult = { readonly groups: readonly string[] } | { readonly reason: string };

/** `name` is a claim, or a path such as `realm_access.roles`. It may start with JSONPath's `$.`. */
export function groupsOfClaims(claims: object, name: string | undefined): GroupsResult {
  if (name === undefined) return { groups: NO_GROUPS };
  const path = name.replace(/^\$\./, "");
  const value = valueAt(claims, path);
  const claim = `the token's "${name}" claim`;
  const fewer = "make the provider send only the groups that are assigned to this application";
  // OpenID Connect's distributed claims, and the form that Entra ID uses in its implicit flow.
  const isOmitted =
    valueAt(claims, `_claim_names.${path}`) !== undefined ||
    (path === "groups" && value === undefined && `${valueAt(claims, "hasgroups")}` === "true");
  if (isOmitted) {
    return {
      reason: `the provider left out ${claim}, as Entra ID does above 200 groups (overage); ${fewer}`,
    };
  }
  const names: unknown[] = [value ?? []].flat();
  if (!names.every((each) => typeof each === "string")) {
    return {
      reason: `${claim} is neither a string nor a list of strings; check ${GROUPS_CLAIM_KEY}`,
    };
  }
  const groups = [...new Set(names)].filter((each) => each !== "").sort(compareText);
  const { length } = JSON.stringify(groups);
  const most = SECURITY_LIMITS.groupsCharacters;
  if (length <= most) return { groups };
  return { reason: `${claim} has ${length} characters, and the limit is ${most}; ${fewer}` };
}

/** A key can have dots itself, as a URL does, so longer keys are tried first. */
function valueAt(from: unknown, path: string): unknown {
  if (typeof from !== "object" || from === null) return undefined;
  for (let end = path.length; end > 0; end = path.lastIndexOf(".", end - 1)) {
    const key = path.slice(0, end);
    if (!Object.hasOwn(from, key)) continue;
    const value = (from as Record<string, unknown>)[key];
    const found = end === path.length ? value : valueAt(value, path.slice(end + 1));
    if (found !== undefined) return found;
  }
  return undefined;
}
