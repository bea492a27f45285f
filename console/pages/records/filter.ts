/** What the user types into the filter field, as the CEL expression that the broker evaluates. */

/** An operator, a call, an index, a string, or a field that may itself be true or false. */
const CEL_SIGNS = /[=<>([{"]|&&|\|\||(^|\s)['!]|(^|\s)(value|headers)\.\w/;

/** Plain text, or one quoted phrase, is searched for in keys and values, in any case. */
export function filterExpression(typed: string): string {
  const phrase = /^"(.+)"$/.exec(typed)?.[1];
  const isPhrase = phrase !== undefined && !phrase.includes('"');
  if (!isPhrase && CEL_SIGNS.test(typed)) return typed;
  const test = `mentions(${JSON.stringify(isPhrase ? phrase : typed)})`;
  return `text.${test} || (key != null && key.${test})`;
}
