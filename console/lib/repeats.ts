/**
 * A browser repeats a request when its connection breaks, and shows only the last answer. A broker says
 * if it has seen a change before, but cannot know what another one has seen. A result is therefore
 * certain only if the change was new to the broker, and no other has answered this page lately.
 */
import { REPEAT_HEADERS } from "../../src/core/model/repeat-headers.ts";
import { partlyDone, type Result, warn } from "./results.ts";

/** A browser repeats only on a connection that it has used, and closes an idle one after five minutes. */
const LATELY_MS = 6 * 60_000;
const REPEATED =
  "The connection broke, and the browser repeated the request. The first attempt may have made the change, but its answer is lost.";
const MAYBE_REPEATED =
  "Another broker has answered at this address too. If the connection broke, it may have made the change.";

const answeredMs = new Map<string, number>();
let doubt: string | undefined;

export const newChangeHeader = (): Record<string, string> => ({
  [REPEAT_HEADERS.change]: crypto.getRandomValues(new BigUint64Array(2)).join("-"),
});

export function noteAnswer({ headers }: Response, isChange: boolean): void {
  const listener = headers.get(REPEAT_HEADERS.listener);
  if (listener !== null) answeredMs.set(listener, Date.now());
  if (!isChange) return;
  const lately = [...answeredMs.values()].filter((ms) => Date.now() - ms < LATELY_MS);
  if (headers.has(REPEAT_HEADERS.repeat)) doubt = REPEATED;
  else if (lately.length > 1) doubt ??= MAYBE_REPEATED;
}

/** Adds the doubt about the changes since the last call to their result. */
export function withDoubt(result: Result): Result {
  const found = doubt;
  doubt = undefined;
  if (found === undefined) return result;
  if (result.outcome === "done") {
    if (found === REPEATED) warn(found);
    return result;
  }
  if (found === REPEATED) return partlyDone(`${found} The repeat's answer: ${result.message}`);
  return { ...result, message: `${result.message.replace(/\.?$/, ".")} ${found}` };
}
