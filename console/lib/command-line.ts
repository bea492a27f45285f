/** Builds `ottla` command lines that can be pasted into bash or zsh, or on Windows into PowerShell. */
import { pipedLine, quoteWord, type Shell } from "../../src/core/base/shell-words.ts";

/** An option that is undefined or false is left out, and a list repeats its flag. */
export type Options = Readonly<
  Record<string, string | number | boolean | undefined | readonly string[]>
>;

export const SHELL: Shell = /Windows/.test(globalThis.navigator?.userAgent)
  ? "powershell"
  : "posix";

export function quote(word: string): string {
  return quoteWord(word, SHELL);
}

/** The start of a pipeline that gives one line to a command. The `echo` of zsh reads escapes. */
export function piped(line: string): string {
  return SHELL === "posix" ? `printf '%s\\n' ${quote(line)} |` : pipedLine(line, SHELL);
}

/** `command` is the subcommand, such as "topic create", and `names` are its arguments. */
export function commandLine(
  command: string,
  names: readonly string[] = [],
  options: Options = {},
): string {
  const flags = Object.entries(options).flatMap(([name, value]) => {
    const flag = name.length === 1 ? `-${name}` : `--${name}`;
    if (typeof value === "boolean" || value === undefined) return value ? [flag] : [];
    return [value].flat().flatMap((each) => [flag, String(each)]);
  });
  // A name that starts with a dash would be read as an option.
  const dashed = names.some((name) => name.startsWith("-"));
  const words = dashed ? [...flags, "--", ...names] : [...names, ...flags];
  return ["ottla", command, ...words.map(quote)].join(" ");
}

/** Adds `--confirm` after the last option, which may be before the names. */
export function confirmed(line: string): string {
  const command = line.replace(/'[^']*'/g, (word) => "_".repeat(word.length));
  const names = command.lastIndexOf(" -- ");
  const at = names < 0 ? line.length : names;
  return `${line.slice(0, at)} --confirm${line.slice(at)}`;
}
