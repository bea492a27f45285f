/**
 * JSON Schema specifies JavaScript's regular expressions, but Confluent's registry and serializers use
 * Java's. A pattern is read as Java's if it uses syntax that only Java has.
 */

import { errorAt } from "../../core/model/schema-types.ts";
import { shown } from "../json-text.ts";
import { regExpOf } from "./java-classes.ts";
import { translateJavaPattern } from "./java-pattern.ts";

/** Valid in both dialects, but written only by those who mean Java's. */
const MEANT_FOR_JAVA = /\[[^[\]]*&&|\]&&\[|\\[pP]\{(Alpha|Lower|Upper)\}/;
/** Outside the Unicode mode, JavaScript would silently read these as plain letters. */
const JAVA_ESCAPE = /\\([AGNPQRVXZaehHpz]|x\{|0[0-7]{3})/;
/** A class within a class, or one that starts with `]`. */
const JAVA_CLASS = /\[[^[\]]*\[|\[\^?\]/;

/** Throws if neither dialect can run the pattern. */
export function patternOf(source: string, path = ""): RegExp {
  const syntax = source.replace(/\\[^a-z\d]/gi, "_");
  const unicode = regExpOf(source, "u");
  if (unicode !== undefined && !MEANT_FOR_JAVA.test(syntax)) return unicode;
  // The Unicode mode refuses harmless escapes, such as `\-`.
  const javaScript = unicode ?? (JAVA_ESCAPE.test(syntax) ? undefined : regExpOf(source, ""));
  if (javaScript !== undefined && !MEANT_FOR_JAVA.test(syntax) && !JAVA_CLASS.test(syntax))
    return javaScript;
  try {
    return new RegExp(translateJavaPattern(source), "u");
  } catch (thrown) {
    if (javaScript !== undefined) return javaScript;
    // JavaScript's own message quotes the translation.
    const reason = (thrown as Error).message.replace(/^Invalid regular expression: .*: /s, "");
    throw errorAt("INVALID_SCHEMA", path, `Invalid regular expression ${shown(source)}: ${reason}`);
  }
}

/** An imported schema may have a pattern that cannot be run. It matches nothing. */
export function matches(source: string, text: string): boolean {
  try {
    return patternOf(source).test(text);
  } catch {
    return false;
  }
}
