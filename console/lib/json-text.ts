/** Formats JSON as text. It never converts a value, so every digit and escape stays as written. */

export interface Token {
  readonly kind: "name" | "string" | "number" | "word" | "comment" | "plain";
  readonly text: string;
}

const INDENT = "  ";
/** Deeper levels are not indented further, which keeps the output linear in the input's size. */
const MAX_INDENT = 24;

export function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

/** Splits JSON, or the start of it, into tokens without whitespace. */
export function jsonTokens(text: string): Token[] {
  const tokens: Token[] = [];
  const pattern = /\s*(?:(")|([-\d][\d.eE+-]*)|([a-z]+)|(\S))/y;
  for (let match = pattern.exec(text); match !== null; match = pattern.exec(text)) {
    const [, quote, digits, word, other = ""] = match;
    if (quote !== undefined) {
      const start = pattern.lastIndex - 1;
      let end = start + 1;
      while (end < text.length && text[end] !== '"') end += text[end] === "\\" ? 2 : 1;
      pattern.lastIndex = end + 1;
      tokens.push({ kind: "string", text: text.slice(start, end + 1) });
    } else if (digits !== undefined) tokens.push({ kind: "number", text: digits });
    else if (word !== undefined) tokens.push({ kind: "word", text: word });
    else {
      const last = tokens.at(-1);
      if (other === ":" && last !== undefined)
        tokens[tokens.length - 1] = { ...last, kind: "name" };
      tokens.push({ kind: "plain", text: other });
    }
  }
  return tokens;
}

/** The tokens of valid JSON, with one member or element per line. */
export function indentedJson(text: string): Token[] {
  const tokens = jsonTokens(text);
  const opens = (token?: Token): boolean => token?.text === "{" || token?.text === "[";
  const closes = (token?: Token): boolean => token?.text === "}" || token?.text === "]";
  let depth = 0;
  const newline = (): string => `\n${INDENT.repeat(Math.min(depth, MAX_INDENT))}`;
  return tokens.map((token, index) => {
    if (token.kind !== "plain") return token;
    let spaced = token.text;
    if (opens(token) && !closes(tokens[index + 1])) {
      depth++;
      spaced += newline();
    } else if (closes(token) && !opens(tokens[index - 1])) {
      depth--;
      spaced = newline() + spaced;
    } else if (spaced === ",") spaced += newline();
    else if (spaced === ":") spaced += " ";
    return { kind: "plain", text: spaced };
  });
}
