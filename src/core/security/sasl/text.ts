/** The encodings that SASL messages share. Each decoder returns undefined for malformed input. */

const STRICT_UTF8 = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });
const BASE64 = /^[A-Za-z0-9+/]*={0,2}$/;
const GS2_HEADER = /^[ny],(?:a=([^,]*))?,/;

export function strictText(bytes: Uint8Array): string | undefined {
  try {
    return STRICT_UTF8.decode(bytes);
  } catch {
    return undefined;
  }
}

export function toBase64(bytes: Uint8Array): string {
  let binary = "";
  for (const byte of bytes) binary += String.fromCharCode(byte);
  return btoa(binary);
}

export function fromBase64(text: string): Uint8Array | undefined {
  if (text.length % 4 !== 0 || !BASE64.test(text)) return undefined;
  return Uint8Array.from(atob(text), (character) => character.charCodeAt(0));
}

/** A `saslname` of RFC 5802, in which "=2C" is a comma and "=3D" an equals sign. */
export function fromSaslName(name: string): string | undefined {
  if (/=(?!2C|3D)|\0/.test(name)) return undefined;
  return name.replace(/=2C|=3D/g, (escaped) => (escaped === "=2C" ? "," : "="));
}

export interface Gs2Message {
  readonly header: string;
  /** The identity that the client wants to act as. Empty if it names none. */
  readonly authorizationId: string;
  readonly rest: string;
}

/** Splits off the header of RFC 5801. A client that demands channel binding is refused. */
export function splitGs2(bytes: Uint8Array): Gs2Message | undefined {
  const text = strictText(bytes) ?? "";
  const [header, name = ""] = GS2_HEADER.exec(text) ?? [];
  const authorizationId = fromSaslName(name);
  if (header === undefined || authorizationId === undefined) return undefined;
  return { header, authorizationId, rest: text.slice(header.length) };
}
