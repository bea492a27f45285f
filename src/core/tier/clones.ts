/**
 * What a cluster knows about clones of itself. A history that was rolled back writes no more, so a
 * foreign token that appears while the controller runs is a clone's. The cluster's own tokens record that.
 */

/** `present`: the clone's tokens are still in the store. `removed`: an operator has deleted them. */
export type CloneState = "none" | "present" | "removed";

/** A mark replaces the start of a token's random part, so that release 0.4.0 still reads the name. */
const MARKS = { none: "", present: "c10e0001", removed: "c10e0002" } as const;

export function cloneStateOf(tokens: readonly string[]): CloneState {
  const has = (token: string, state: CloneState): boolean => token.includes(`-${MARKS[state]}`);
  const last = tokens.findLast((token) => has(token, "present") || has(token, "removed"));
  if (last === undefined) return "none";
  return has(last, "present") ? "present" : "removed";
}

export function markedToken(token: string, known: CloneState, hasForeignToken: boolean): string {
  const mark = MARKS[known === "present" && !hasForeignToken ? "removed" : known];
  const at = token.indexOf("-") + 1;
  return token.slice(0, at) + mark + token.slice(at + mark.length);
}
