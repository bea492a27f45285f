/**
 * Generates the functions that take an object apart and put one together. V8 is fast only where one
 * place in the code always meets the same property, so each type of object needs code of its own.
 * That code is made of positions alone. Names reach it as data, and never become code.
 */
import { below } from "./format.ts";
import { type JsonObject, propertyOf, setProperty } from "./json-text.ts";

const HELPERS = { below, propertyOf, setProperty };
let functionsCount = 0;

/** The result calls each part in order, and makes a plain object of all but the undefined values. */
export function objectBuilder<Source, Context = void>(
  names: readonly string[],
  parts: readonly ((source: Source, context: Context) => unknown)[],
): (source: Source, context: Context) => JsonObject {
  const steps = names.map((name, at) => {
    const store = name === "__proto__" ? `setProperty(this, k${at}, part)` : `this[k${at}] = part`;
    return `if ((part = p${at}(source, context)) !== undefined) ${store};`;
  });
  // Unlike `{}`, a constructor's object has room for all its properties from the start.
  const body = `function Plain(source, context) { ${inOrder(steps)} }
    Plain.prototype = Object.prototype;
    return (source, context) => new Plain(source, context);`;
  return generate(names, parts, body);
}

/** The result gives each property to its part in order, or its position to `onMissing`. */
export function objectVisitor<Target>(
  names: readonly string[],
  parts: readonly ((target: Target, value: unknown) => void)[],
  onMissing: (target: Target, at: number) => void,
): (target: Target, object: JsonObject) => void {
  const steps = names.map((name, at) => {
    const load = name in Object.prototype ? `propertyOf(object, k${at})` : `object[k${at}]`;
    return `if ((part = ${load}) === undefined) onMissing(target, ${at}); else p${at}(target, part);`;
  });
  return generate(names, parts, `return (target, object) => { ${inOrder(steps)} };`, { onMissing });
}

/** V8 compares a property's key by identity only with a string that has itself been a key. */
export function internalized(name: string): string {
  return Object.keys({ [name]: true })[0]!;
}

/** A `Mismatch` in a step gets that step's name into its path. */
function inOrder(steps: readonly string[]): string {
  return `let at = 0, part;
    try { ${steps.map((step, at) => `at = ${at}; ${step}`).join("\n")} }
    catch (thrown) { throw below(keys[at], thrown); }`;
}

function generate<Result>(
  names: readonly string[],
  parts: readonly unknown[],
  body: string,
  more: object = {},
): Result {
  const scope = { ...HELPERS, ...more, keys: names.map(internalized), parts };
  const constants = names.map((_, at) => `const k${at} = keys[${at}], p${at} = parts[${at}];`);
  // Functions with the same text would share what V8 learns about their properties.
  const text = `"use strict"; /* ${functionsCount++} */ ${constants.join("\n")} ${body}`;
  return new Function(...Object.keys(scope), text)(...Object.values(scope));
}
