/** The difference between two sets of values, and its wording. */

import { withUnit } from "../../core/base/quantities.ts";
import type { Changes } from "./model.ts";

type Scalar = string | number | boolean;
export type Values<Value = Scalar> = Readonly<Record<string, Value | undefined>>;

/** Undefined if they are equal. */
export function changesOf<Value>(
  before: Values<Value>,
  after: Values<Value>,
): Changes<Value> | undefined {
  const keys = Object.keys({ ...after, ...before }).filter((key) => before[key] !== after[key]);
  return keys.length === 0
    ? undefined
    : Object.fromEntries(keys.map((key) => [key, after[key] ?? null]));
}

export function formatChanges(
  changes: Changes<Scalar>,
  before: Values,
  defaults: Values = {},
): string {
  const shown = (key: string, value: Scalar | null | undefined): string => {
    if (value !== undefined && value !== null) return withUnit(key, value) || '""';
    return defaults[key] ? `default (${withUnit(key, defaults[key])})` : "unset";
  };
  return Object.entries(changes)
    .map(([key, value]) => `${key} ${shown(key, before[key])} -> ${shown(key, value)}`)
    .join(", ");
}
