/** Builds `ottla` command lines that can be pasted into bash or zsh. */

/** An option that is undefined or false is left out, and a list repeats its flag. */
export type Options = Readonly<
  Record<string, string | number | boolean | undefined | readonly string[]>
>;

export function quote(word: string): string {
  // zsh expands a word that starts with "=".
  if (/^[\w@%+:,./-][\w@%+=:,./-]*$/.test(word)) return word;
  if (!/[^\P{Cc}\n]|[\u202a-\u202e\u2066-\u2069]/u.test(word)) {
    return `'${word.replaceAll("'", "'\\''")}'`;
  }
  // A pasted control character would act on the terminal, so it is written as an escape.
  const escaped = word.replace(/[\p{Cc}\u202a-\u202e\u2066-\u2069'\\!]/gu, (character) =>
    [...new TextEncoder().encode(character)]
      .map((byte) => `\\x${byte.toString(16).padStart(2, "0")}`)
      .join(""),
  );
  return `$'${escaped}'`;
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
