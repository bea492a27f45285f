/** Writes text so that a shell passes it on unchanged. */

export type Shell = "posix" | "powershell" | "cmd";

/** A pasted control character would act on the terminal, so it is written as an escape. */
const CONTROL = /[^\P{Cc}\n]|[\u202a-\u202e\u2066-\u2069]/u;

export function quoteWord(word: string, shell: Shell): string {
  if (shell === "posix") return posixWord(word);
  // PowerShell splits at a comma, and converts a word such as `1kb` or `10d` to a number.
  if (/^(?:[a-z_./\\][\w+=:./\\-]*|--?[a-z-]*|-?\d[\d.:]*)$/i.test(word)) return word;
  if (isPlainOnWindows(word)) return `"${word}"`;
  return shell === "cmd" ? cmdWord(word) : powerShellString(word);
}

/** Whether double quotes protect the word in both cmd and PowerShell, also through a batch file. */
export function isPlainOnWindows(word: string): boolean {
  return !/["$`%!&|<>^\u201c-\u201e\p{C}]|\\$/u.test(word);
}

/** The start of a pipeline that gives one line to a command. */
export function pipedLine(line: string, shell: Shell): string {
  // cmd would print quotes and a space before the bar. It parses each side of a pipe twice.
  if (shell === "cmd") return `echo ${line.replace(/[&|<>^%]/g, "^^^$&")}|`;
  return `echo ${shell === "posix" ? posixWord(line) : powerShellString(line)} |`;
}

function posixWord(word: string): string {
  // zsh expands a word that starts with "=".
  if (/^[\w@%+:,./-][\w@%+=:,./-]*$/.test(word)) return word;
  if (!CONTROL.test(word)) return `'${word.replaceAll("'", "'\\''")}'`;
  const escaped = word.replace(/[\p{Cc}\u202a-\u202e\u2066-\u2069'\\!]/gu, (character) =>
    [...new TextEncoder().encode(character)]
      .map((byte) => `\\x${byte.toString(16).padStart(2, "0")}`)
      .join(""),
  );
  return `$'${escaped}'`;
}

/** PowerShell also takes typographic quotes for quotes. */
function powerShellString(text: string): string {
  if (!CONTROL.test(text)) return `'${text.replace(/['\u2018-\u201b]/g, "$&$&")}'`;
  const escaped = text
    .replace(/["$`\u201c-\u201e]/g, "`$&")
    .replace(new RegExp(CONTROL, "gu"), (character) => `$([char]${character.charCodeAt(0)})`);
  return `"${escaped}"`;
}

/** cmd expands `%NAME%` even within quotes. A program halves the backslashes before a quote. */
function cmdWord(word: string): string {
  const quoted = (part: string): string =>
    `"${part.replace(/\\+(?="|$)/g, "$&$&").replaceAll('"', '""')}"`;
  return word.split("%").map(quoted).join("^%");
}
