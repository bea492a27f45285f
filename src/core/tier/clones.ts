/**
 * A history that was rolled back writes no more, so a foreign token that appears while the controller
 * runs is a clone's. The controller then marks its own tokens, until the store has no foreign one
 * and every leader has set the clone's objects aside.
 */

/** It replaces the start of a token's random part, so that release 0.4.0 still reads the name. */
const MARK = "-c10e0001";

export function markedToken(token: string): string {
  const at = token.indexOf("-");
  return token.slice(0, at) + MARK + token.slice(at + MARK.length);
}

export function hasClone(tokens: readonly string[]): boolean {
  return tokens.at(-1)?.includes(MARK) === true;
}
