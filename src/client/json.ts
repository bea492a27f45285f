/** The JSON of keys and values, with the SDK's errors. */
import { type Refuse, readJson, refusalText } from "../core/base/exact-json.ts";
import { OttlaError } from "../core/model/errors.ts";

const unreadable: Refuse = (refusal) =>
  new OttlaError("INVALID_RECORD", refusalText("the JSON", refusal));

/** Throws a SyntaxError or INVALID_RECORD. */
export function parseExactly(text: string): unknown {
  return readJson(text, unreadable);
}

/** Makes the INVALID_ARGUMENT error for a value that `field` cannot take. */
export function refuserOf(field: string): Refuse {
  return (refusal) => new OttlaError("INVALID_ARGUMENT", refusalText(field, refusal), { field });
}
