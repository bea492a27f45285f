import { OttlaError } from "../../core/model/errors.ts";

/** Both also report a version of Node. */
export const OTHER_RUNTIME: string | undefined = ["Bun", "Deno"].find(
  (name) => name.toLowerCase() in process.versions,
);

export const IS_NODE: boolean = OTHER_RUNTIME === undefined;

/** For code that depends on the internals of Node or V8. `what` is the subject of the message. */
export function requireNode(what: string): void {
  if (IS_NODE) return;
  throw new OttlaError("UNSUPPORTED_RUNTIME", `${what} needs Node, but this is ${OTHER_RUNTIME}`);
}
