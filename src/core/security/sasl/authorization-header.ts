/** The `authorization` header of HTTP and gRPC: Basic (RFC 7617) or Bearer (RFC 6750). */
import { fromBase64, strictText } from "./text.ts";

const HEADER = /^(basic|bearer) +([\w.~+/-]+=*)$/i;

export type Authorization =
  | { readonly scheme: "Basic"; readonly username: string; readonly password: string }
  | { readonly scheme: "Bearer"; readonly token: string };

/** Returns undefined for a malformed header or another scheme. */
export function parseAuthorization(header: string): Authorization | undefined {
  const [, scheme, value] = HEADER.exec(header) ?? [];
  if (scheme === undefined || value === undefined) return undefined;
  if (scheme.toLowerCase() === "bearer") return { scheme: "Bearer", token: value };
  const bytes = fromBase64(value);
  const text = (bytes && strictText(bytes)) ?? "";
  const colon = text.indexOf(":");
  const password = text.slice(colon + 1);
  // HMAC pads its key with zeros, so a password with trailing NULs would match the one without.
  if (colon < 1 || password === "" || text.includes("\0")) return undefined;
  return { scheme: "Basic", username: text.slice(0, colon), password };
}
