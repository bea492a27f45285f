/** `ssl.principal.mapping.rules`: turns the subject of a certificate into a user name. */
import { refuse } from "../refuse.ts";

export type PrincipalRule =
  | "DEFAULT"
  | {
      readonly pattern: RegExp;
      /** The same pattern, for a match of the whole subject. */
      readonly whole: RegExp;
      readonly replacement: string;
      readonly letters: "L" | "U" | undefined;
    };

const RULE = /\s*(?:DEFAULT|RULE:((?:\\.|[^\\/])*)\/((?:\\.|[^\\/])*)\/([LU])?)\s*(?:,|$)/y;

/** Throws INVALID_CONFIG. */
export function parsePrincipalRules(key: string, value: string): readonly PrincipalRule[] {
  const rules: PrincipalRule[] = [];
  const next = new RegExp(RULE);
  while (next.lastIndex < value.length) {
    const match = next.exec(value);
    if (match === null) {
      refuse(key, value, "DEFAULT or RULE:pattern/replacement/[LU], separated by commas");
    }
    const [, pattern, replacement = "", letters] = match;
    if (pattern === undefined) rules.push("DEFAULT");
    else rules.push({ ...compile(key, pattern), replacement, letters: letters as "L" | "U" });
  }
  return rules.length === 0 ? ["DEFAULT"] : rules;
}

function compile(key: string, pattern: string): { pattern: RegExp; whole: RegExp } {
  const source = pattern.replace(/^\(\?i\)/, "");
  const flags = source === pattern ? "" : "i";
  const allowed = "a regular expression in the syntax that Java and JavaScript share";
  // JavaScript would read these escapes of Java as plain letters.
  if (/\\[AEGHPQRVXZhpz]/.test(source.replaceAll("\\\\", ""))) refuse(key, pattern, allowed);
  try {
    return {
      pattern: new RegExp(source, `g${flags}`),
      whole: new RegExp(`^(?:${source})$`, flags),
    };
  } catch {
    return refuse(key, pattern, allowed);
  }
}

/** The user name by the first rule that matches the whole subject; undefined if none does. */
export function userOfSubject(
  rules: readonly PrincipalRule[],
  subject: string,
): string | undefined {
  for (const rule of rules) {
    if (rule === "DEFAULT") return subject;
    if (!rule.whole.test(subject)) continue;
    let name = "";
    let end = 0;
    for (const match of subject.matchAll(rule.pattern)) {
      name += subject.slice(end, match.index) + expand(rule.replacement, match);
      end = match.index + match[0].length;
    }
    name += subject.slice(end);
    if (rule.letters === undefined) return name;
    return rule.letters === "L" ? name.toLowerCase() : name.toUpperCase();
  }
  return undefined;
}

/** Java's replacement syntax. As in Kafka, a reference to a missing group stays as it is. */
function expand(replacement: string, match: RegExpMatchArray): string {
  const reference = /\\(.)|\$(\d+)|\$\{(\w+)\}/g;
  return replacement.replace(
    reference,
    (text, escaped?: string, digits?: string, name?: string) => {
      if (escaped !== undefined) return escaped;
      if (name !== undefined) return match.groups?.[name] ?? "";
      let group = digits ?? "";
      while (group.length > 1 && Number(group) >= match.length) group = group.slice(0, -1);
      if (Number(group) >= match.length) return text;
      return (match[Number(group)] ?? "") + text.slice(1 + group.length);
    },
  );
}
