/** Keeps secrets out of error messages and logs. */

const VALUE_CHARACTERS = 200;
const SECRET_WORDS = "password|passphrase|secret|jaas\\.config|keystore\\.key";
/** A trailing backslash or a missing line break makes the next setting part of a value. */
const EMBEDDED_SECRET = new RegExp(`((?:${SECRET_WORDS})[\\w.]{0,40}\\s*[=:]).*`, "is");
const JOINED_SECRET = new RegExp(
  `(?:ssl|sasl|delegation)\\.[\\w.]{0,60}(?:${SECRET_WORDS})(?:\\.key)?\\s*[=:]`,
);
/** Broader than the type `password`: URLs can hold credentials, and plug-ins define their own keys. */
const SENSITIVE_KEY =
  /^(?:ssl|sasl|delegation\.token|listener\.name|config\.providers|rlmm\.config|rsm\.config)\./;

/** Whether free text under this key may hold a secret. */
export function mayHoldSecret(key: string): boolean {
  return SENSITIVE_KEY.test(key);
}

/** Whether the line of a secret setting has become part of the value. JAAS has such options of its own. */
export function hasJoinedSecret(key: string, value: string): boolean {
  return !key.endsWith("jaas.config") && JOINED_SECRET.test(value);
}

export const JOINED_ADVICE = 'give it its own line, with no "\\" at the end of the line before';

export function hideSecret(text: string): string {
  return text.replace(EMBEDDED_SECRET, "$1[hidden]");
}

/** Quotes and shortens a value for a message, removing any secret embedded in it. */
export function quoteValue(value: string, characters: number = VALUE_CHARACTERS): string {
  const short = value.length > characters ? `${value.slice(0, characters)}...` : value;
  return JSON.stringify(hideSecret(short));
}
