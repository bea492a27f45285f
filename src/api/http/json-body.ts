/** Reads and validates JSON requests. */
import { isUtf8 } from "node:buffer";
import type { z } from "zod";
import { OttlaError } from "../../model/errors.ts";
import { HttpError, invalid, shown } from "./errors.ts";
import type { Exchange } from "./exchange.ts";

export const JSON_TYPE = "application/json";
const UTF16_MARKS: Readonly<Record<string, string>> = { fffe: "utf-16le", feff: "utf-16be" };

/** Returns the body without a byte order mark. A form in a browser cannot send a JSON media type. */
export async function bodyText(exchange: Exchange, mediaTypes: readonly string[]): Promise<string> {
  const { "content-encoding": encoding = "identity", "content-type": type } =
    exchange.request.headers;
  if (!mediaTypes.includes(exchange.mediaType)) {
    const message = `Content-Type is ${shown(type)}; expected ${mediaTypes.join(" or ")}. With curl, add -H 'Content-Type: ${mediaTypes[0]}'`;
    throw new HttpError(415, "INVALID_REQUEST", message, "Content-Type");
  }
  if (encoding !== "identity") {
    const message = `Content-Encoding is ${shown(encoding)}; send the body uncompressed`;
    throw new HttpError(415, "INVALID_REQUEST", message, "Content-Encoding");
  }
  return textOf(await exchange.body());
}

/** Reads UTF-8, or UTF-16 with a byte order mark, which is what Windows PowerShell saves. */
export function textOf(bytes: Buffer): string {
  const encoding = UTF16_MARKS[bytes.toString("hex", 0, 2)];
  try {
    if (encoding !== undefined) return new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch {
    throw new OttlaError("INVALID_REQUEST", "the body is not valid UTF-16", { field: "body" });
  }
  if (!isUtf8(bytes)) {
    const message =
      "the body is not valid UTF-8; save it as UTF-8, or send binary values as base64";
    throw new OttlaError("INVALID_REQUEST", message, { field: "body" });
  }
  const text = bytes.toString();
  return text.startsWith("\ufeff") ? text.slice(1) : text;
}

/** `place` names the text in the error. */
export function parseJson(text: string, place = "body"): unknown {
  try {
    return JSON.parse(text);
  } catch (thrown) {
    const message = `${place} is not valid JSON: ${(thrown as Error).message}`;
    throw new OttlaError("INVALID_REQUEST", message, { field: place });
  }
}

/** Throws INVALID_REQUEST with the first field at fault, its value and what is allowed. */
export function validated<Schema extends z.ZodType>(
  schema: Schema,
  input: unknown,
  place = "",
): z.output<Schema> {
  const { data, error } = schema.safeParse(input);
  const [issue] = error?.issues ?? [];
  if (issue === undefined) return data as z.output<Schema>;
  const unknown = issue.code === "unrecognized_keys" ? issue.keys.slice(0, 1) : [];
  let field = place;
  let value = input;
  for (const key of [...issue.path, ...unknown]) {
    const name = String(key).slice(0, 100);
    field += typeof key === "number" ? `[${key}]` : field === "" ? name : `.${name}`;
    value = (value as Record<PropertyKey, unknown> | null | undefined)?.[key];
  }
  if (unknown.length === 0) {
    throw invalid(field || "body", value, issue.message.replace(/^[A-Z][\w ]+: /, ""));
  }
  const known =
    issue.path.length === 0 && "shape" in schema ? Object.keys(schema.shape as object) : undefined;
  const hint = known === undefined ? "" : `; expected ${known.join(", ") || "none"}`;
  throw new OttlaError("INVALID_REQUEST", `${field} is not known${hint}`, { field });
}
