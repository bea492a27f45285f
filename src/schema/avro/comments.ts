/** Replaces the comments that Java's parser allows by spaces, so that errors keep their positions. */
export function withoutComments(text: string): string {
  if (!/\/[/*]/.test(text)) return text;
  // An unterminated string or comment runs to the end, so no part of the text is scanned twice.
  return text.replace(/"(?:[^"\\]|\\.)*"?|\/\/[^\r\n]*|\/\*.*?(?:(\*\/)|$)/gs, (token, end) =>
    token.startsWith("//") || end !== undefined ? token.replace(/[^\r\n]/g, " ") : token,
  );
}
