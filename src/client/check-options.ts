/**
 * Checks the keys of an options object. An unknown key throws if ignoring it would lose data or
 * protection. Any other unknown key causes one process warning.
 */
import { OttlaError } from "../core/model/errors.ts";
import { checkObject } from "./arguments.ts";
import { type ForeignOption, foreignOption, type OptionScope } from "./foreign-options.ts";

/** Every key of `Options`. An object literal of this type fails to compile if the two differ. */
export type KnownKeys<Options> = { readonly [Key in keyof Options]-?: true };

export interface OptionRules<Options> {
  /** Names the call in messages, for example "new Producer()". */
  readonly call: string;
  readonly scope: OptionScope;
  readonly known: KnownKeys<Options>;
}

/** Bounds the memory for warnings, in case an application computes its keys. */
const MAX_WARNINGS = 1_000;
const SHOWN_CHARACTERS = 100;
const warned = new Set<string>();

interface UnknownKey {
  readonly foreign: ForeignOption | undefined;
  readonly field: string;
  readonly refusal: string;
  readonly warning: string;
}

/** Keeps the lookup off the send path of an application that passes an unknown key each time. */
const unknownKeys = new WeakMap<object, Map<string, UnknownKey>>();

/**
 * Throws INVALID_ARGUMENT if `options` is not an object or has an unsafe key. An unknown key whose
 * value is undefined or null counts as absent. Messages omit the value, which may be a secret.
 */
export function checkOptions<Options>(options: unknown, rules: OptionRules<Options>): void {
  checkObject("options", options, `an object for ${rules.call}`);
  const given = options as Readonly<Record<string, unknown>>;
  for (const key of Object.keys(given)) {
    if (Object.hasOwn(rules.known, key)) continue;
    const value = given[key];
    if (value === undefined || value === null) continue;
    const unknown = unknownKey(key, rules);
    if (unknown.foreign?.isUnsafe?.(value, withoutKey(given, key)) === true) {
      throw new OttlaError("INVALID_ARGUMENT", unknown.refusal, { field: unknown.field });
    }
    warnOnce(unknown.warning);
  }
}

/** An option of the constructor that is given to a method must not count as already set. */
function withoutKey(options: object, key: string): Readonly<Record<string, unknown>> {
  const others = Object.assign(Object.create(Object.getPrototypeOf(options)), options);
  delete others[key];
  return others;
}

function unknownKey<Options>(key: string, rules: OptionRules<Options>): UnknownKey {
  const cache = unknownKeys.get(rules) ?? new Map<string, UnknownKey>();
  const cached = cache.get(key);
  if (cached !== undefined) return cached;
  const known = Object.keys(rules.known);
  const foreign = foreignOption(key, rules.scope, known);
  const field = key.slice(0, SHOWN_CHARACTERS);
  const problem = `${field} is not an option of ${rules.call}`;
  const advice = foreign?.advice ?? `its options are ${known.join(", ")}`;
  const refusal = `${problem}; ${advice}`;
  const unknown = { foreign, field, refusal, warning: `${problem} and is ignored; ${advice}` };
  if (cache.size < MAX_WARNINGS) unknownKeys.set(rules, cache.set(key, unknown));
  return unknown;
}

export function warnOnce(message: string): void {
  if (warned.has(message) || warned.size >= MAX_WARNINGS) return;
  warned.add(message);
  process.emitWarning(message, { type: "OttlaWarning", code: "OTTLA_UNKNOWN_OPTION" });
}
