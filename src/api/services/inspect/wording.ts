/** Helpers for sentences that a terminal or a page shows. */

/**
 * Clients choose their own names, so a name must not be able to move the cursor, break a line or
 * reverse the text. The escapes are also valid in JSON strings.
 */
export function printable(text: string): string {
  return text.replace(/[\p{Cc}\u202a-\u202e\u2066-\u2069]/gu, (character) => {
    return `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`;
  });
}
