/** Lets a deletion apply to exactly the state of a subject that a user has seen. */
import { RegistryError } from "./errors.ts";
import type { RegistryState } from "./state.ts";
import type { Deletion } from "./types.ts";

/** Changes with everything that a deletion can remove: the subject's versions, config and mode. */
export function revisionOf(state: RegistryState, subject: string): string {
  const versions = state.versionsOf(subject).map((each) => [each.version, each.id, each.deleted]);
  // A broker that has read a compacted log may have the fields in another order.
  const config = Object.entries(state.configs.get(subject) ?? {}).sort();
  const text = JSON.stringify([versions, config, state.modes.get(subject)]);
  return state.hash("sha256", [text]);
}

export function checkRevision(state: RegistryState, { revision, subject }: Deletion): void {
  if (revision === undefined || revision === revisionOf(state, subject)) return;
  const message = `subject '${subject}' has changed since it was shown, so nothing was deleted`;
  throw new RegistryError("outdated", message);
}
