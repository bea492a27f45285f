/** Checks of arguments that JavaScript callers can get wrong. Each throws INVALID_ARGUMENT. */
import { OttlaError } from "../core/model/errors.ts";

const SHOWN_CHARACTERS = 100;

/** Describes any value for an error message. It never throws, and shows no object's contents. */
export function describeValue(value: unknown): string {
  if (typeof value === "string") return JSON.stringify(value.slice(0, SHOWN_CHARACTERS));
  if (typeof value === "bigint") return `${value}n`;
  if (typeof value === "function") return "a function";
  if (typeof value !== "object" || value === null) return String(value);
  if (Array.isArray(value)) return "an array";
  const tag = Object.prototype.toString.call(value).slice("[object ".length, -1);
  return tag === "Object" ? "an object" : `an instance of ${tag}`;
}

export function invalidArgument(field: string, value: unknown, allowed: string): OttlaError {
  const message = `${field} is ${describeValue(value)}; expected ${allowed}`;
  return new OttlaError("INVALID_ARGUMENT", message, { field });
}

/** Whether the value holds named properties. Arrays, maps, promises and bytes do not. */
export function isObject(value: unknown): value is object {
  if (typeof value !== "object" || value === null) return false;
  return !(Symbol.iterator in value) && !isPromiseLike(value);
}

export function isPromiseLike(value: unknown): value is PromiseLike<unknown> {
  if (typeof value !== "object" && typeof value !== "function") return false;
  return typeof (value as { readonly then?: unknown } | null)?.then === "function";
}

export function checkObject(field: string, value: unknown, allowed = "an object"): void {
  if (!isObject(value)) throw invalidArgument(field, value, allowed);
}

export function checkArray(field: string, value: unknown, allowed = "an array"): void {
  if (!Array.isArray(value)) throw invalidArgument(field, value, allowed);
}

export function checkString(field: string, value: unknown): void {
  if (typeof value !== "string") throw invalidArgument(field, value, "a string");
}

/** Accepts undefined and null, which both mean that the option is not set. */
export function checkOptional(field: string, value: unknown, type: "boolean" | "function"): void {
  if (value === undefined || value === null || typeof value === type) return;
  throw invalidArgument(field, value, type === "boolean" ? "true or false" : "a function");
}

/** Accepts undefined. Checks the shape, because a test runner may have its own AbortSignal class. */
export function checkSignal(signal: unknown): void {
  if (signal === undefined) return;
  const { aborted, addEventListener } = (signal ?? {}) as Partial<AbortSignal>;
  if (typeof aborted === "boolean" && typeof addEventListener === "function") return;
  throw invalidArgument("signal", signal, "an AbortSignal");
}
