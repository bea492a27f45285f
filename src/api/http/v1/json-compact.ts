/** Removes the white space of JSON text without parsing it. */

const [SPACE, QUOTE, BACKSLASH] = [0x20, 0x22, 0x5c];
const STEP_BYTES = 256 * 1024;

/** Removes the white space outside strings. Yields after each part of the text. */
export function* compact(json: Buffer): Generator<undefined, Buffer> {
  const kept = Buffer.allocUnsafe(json.length);
  const state = { length: 0, isQuoted: false, isEscaped: false };
  for (let at = 0; at < json.length; at += STEP_BYTES) {
    if (at > 0) yield;
    copyTokens(json.subarray(at, at + STEP_BYTES), kept, state);
  }
  return kept.subarray(0, state.length);
}

function copyTokens(
  json: Buffer,
  kept: Buffer,
  state: { length: number; isQuoted: boolean; isEscaped: boolean },
): void {
  for (let at = 0; at < json.length; at++) {
    const code = json[at] as number;
    if (state.isQuoted || code > SPACE) kept[state.length++] = code;
    if (code === QUOTE && !state.isEscaped) state.isQuoted = !state.isQuoted;
    state.isEscaped = code === BACKSLASH && !state.isEscaped;
  }
}
