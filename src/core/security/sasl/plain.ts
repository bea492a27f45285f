/** The one message of SASL PLAIN (RFC 4616). */
import { strictText } from "./text.ts";

export interface PlainMessage {
  /** Empty if the client names none. */
  readonly authorizationId: string;
  readonly username: string;
  readonly password: string;
}

/** Returns undefined for a malformed message. */
export function parsePlain(bytes: Uint8Array): PlainMessage | undefined {
  const [authorizationId = "", username, password, extra] = strictText(bytes)?.split("\0", 4) ?? [];
  if (!username || !password || extra !== undefined) return undefined;
  return { authorizationId, username, password };
}
