/**
 * The kinds of field in a resource file. Every scalar arrives as the text that was written, so quotes
 * make no difference, and `meta` tells editors the types that YAML would give it.
 */

import { z } from "zod";
import { EXPECTED, type Measure, measureOf, parseQuantity } from "../../core/base/quantities.ts";
import {
  type ConfigDefinition,
  configKeys,
  nearestOf,
  validateConfigValue,
} from "../../core/config/definitions.ts";
import { isLetterKey } from "../../core/config/letter-keys.ts";
import { DORMANT_TIERING } from "../../core/config/values.ts";
import { OttlaError } from "../../core/model/errors.ts";
import { SHOWN_COUNT } from "../core/mistakes.ts";
import type { Scope, Settings } from "../core/model.ts";
import { canonical } from "../core/settings.ts";

type Issue = z.core.$ZodRawIssue;

/** In a message, this stands for the field's name. */
export const FIELD = "{field}";

function expected(what: string, input: unknown): string {
  if (input === undefined) return `${FIELD} is missing; expected ${what}`;
  const kind = Array.isArray(input) ? "a list" : "a map";
  const shown = typeof input === "string" ? JSON.stringify(input.slice(0, 80)) : kind;
  return `${FIELD} is ${input === "" || input === null ? "empty" : shown}; expected ${what}`;
}

export function refuse(message: string, field?: string): never {
  throw new OttlaError("INVALID_ARGUMENT", message, field === undefined ? {} : { field });
}

/** For `transform`. It turns an OttlaError, such as that of a controller's check, into an issue. */
export function checked<In, Out>(
  convert: (input: In) => Out,
): (input: In, context: z.RefinementCtx) => Out {
  return (input, context) => {
    try {
      return convert(input);
    } catch (thrown) {
      if (!(thrown instanceof OttlaError)) throw thrown;
      const path = typeof input === "object" && thrown.field ? [thrown.field] : [];
      context.issues.push({ code: "custom", message: thrown.message, input, path });
      return z.NEVER;
    }
  };
}

export function passing<Value>(
  schema: z.ZodType<Value>,
  check: (value: Value) => void,
): z.ZodType<Value> {
  return schema.transform(
    checked((value) => {
      check(value);
      return value;
    }),
  );
}

function scalar<Value>(
  what: string,
  meta: z.GlobalMeta,
  parse: (text: string) => Value | undefined,
): z.ZodType<Value> {
  return z
    .string({ error: ({ input }) => expected(what, input) })
    .meta(meta)
    .transform(checked((text) => parse(text) ?? refuse(expected(what, text))));
}

const TEXT_OR_NUMBER = { type: ["string", "number"] };

export const anyText: z.ZodType<string> = scalar("text", TEXT_OR_NUMBER, (text) => text);
export const text: z.ZodType<string> = scalar("text", TEXT_OR_NUMBER, (text) => text || undefined);

function truthOf(text: string): boolean | undefined {
  if (/^(?:true|yes|on)$/i.test(text.trim())) return true;
  return /^(?:false|no|off)$/i.test(text.trim()) ? false : undefined;
}

export const flag: z.ZodType<boolean> = scalar(
  "true or false",
  { type: ["boolean", "string"] },
  truthOf,
);

export const rate: z.ZodType<number> = scalar("a number above 0", TEXT_OR_NUMBER, (text) =>
  Number.isFinite(Number(text)) && Number(text) > 0 ? Number(text) : undefined,
);

export function quantity(measure: Measure, least: number, most: number): z.ZodType<number> {
  return scalar(EXPECTED[measure], TEXT_OR_NUMBER, (text) => {
    const value = Number(parseQuantity(text, measure));
    if (value < least || value > most) refuse(expected(`${least} to ${most}`, text));
    return Number.isNaN(value) ? undefined : value;
  });
}

/** Kafka's tools write `describe-configs` as `DescribeConfigs` or `DESCRIBE_CONFIGS`. */
export function choice<Word extends string>(words: readonly Word[]): z.ZodType<Word> {
  const plain = (word: string): string => word.toLowerCase().replace(/[\s_-]/g, "");
  return scalar(`one of ${words.join(", ")}`, { enum: words }, (text) =>
    words.find((word) => plain(word) === plain(text)),
  );
}

/** A key whose items are all commented out has an empty value. */
function orEmpty<Value>(empty: unknown, type: string, schema: z.ZodType<Value>): z.ZodType<Value> {
  return z.preprocess(
    (input) => (input === null ? empty : input),
    schema.meta({ type: [type, "null"] }),
  );
}

export function list<Item>(item: z.ZodType<Item>): z.ZodType<Item[]> {
  const all = z.array(item, { error: ({ input }) => expected("a list", input) });
  return z.preprocess((input) => upToMistakes(item, input), orEmpty([], "array", all));
}

/** Cuts a list after more wrong items than a message shows, because each issue costs memory. */
function upToMistakes(item: z.ZodType, input: unknown): unknown {
  if (!Array.isArray(input) || input.length <= SHOWN_COUNT) return input;
  let wrongCount = 0;
  const last = input.findIndex((one) => !item.safeParse(one).success && ++wrongCount > SHOWN_COUNT);
  return last < 0 ? input : input.slice(0, last + 1);
}

export function choices<Word extends string>(words: readonly Word[]): z.ZodType<Word[]> {
  const meta = { type: ["string", "array"], anyOf: [{ enum: words }, { type: "array" }] };
  const word = choice(words);
  const several = z.array(word).min(1, expected(`some of ${words.join(", ")}`, ""));
  return z.preprocess(
    (input) =>
      upToMistakes(word, [
        ...new Set(typeof input === "string" ? input.split(",") : [input].flat()),
      ]),
    several.meta(meta),
  );
}

/** Its message about unknown keys has one line for each of them. */
export function fields<Shape extends z.ZodRawShape>(
  shape: Shape,
  what = `the fields ${Object.keys(shape).join(", ")}`,
): z.ZodObject<Shape, z.core.$strict> {
  const unknown = (key: string): string => {
    const nearest = nearestOf(key, Object.keys(shape));
    return `${JSON.stringify(key)} is not known; ${nearest ? `did you mean ${nearest}?` : `expected ${what}`}`;
  };
  const error = (issue: Issue): string =>
    issue.code === "unrecognized_keys"
      ? issue.keys.map(unknown).join("\n")
      : expected(what, issue.input);
  return z.strictObject(shape, { error });
}

export function settings(scope: Scope): z.ZodType<Settings> {
  const known = [...configKeys(scope).values()].filter(
    ({ name }) => name !== DORMANT_TIERING && !isLetterKey(name),
  );
  const shape = Object.fromEntries(known.map((one) => [one.name, setting(scope, one).optional()]));
  return orEmpty(
    {},
    "object",
    fields(shape, `the settings of a ${scope}, by their full names`),
  ) as z.ZodType<Settings>;
}

function setting(scope: Scope, { documentation, name, type }: ConfigDefinition): z.ZodType<string> {
  const isInteger = type === "short" || type === "int" || type === "long";
  const other = type === "list" ? "array" : type === "boolean" ? type : "number";
  const meta = { type: ["string", other], description: documentation };
  const one = scalar(isInteger ? EXPECTED[measureOf(name)] : "a value", meta, (text) => {
    const value = isInteger
      ? parseQuantity(text, measureOf(name))
      : type === "boolean"
        ? (truthOf(text) ?? text)
        : text;
    if (value === undefined) return undefined;
    validateConfigValue(scope, name, String(value));
    return canonical(scope, name, String(value));
  });
  if (type !== "list") return one;
  return z.preprocess((input) => (Array.isArray(input) ? input.join(",") : input), one);
}
