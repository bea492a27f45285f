/** Sends the confirmation of something that was shown, and returns the broker's answer. */
import { RequestError, send } from "../../lib/api.ts";
import { type Result, refused } from "../../lib/results.ts";

export const asSentence = (message: string): string =>
  `${message.charAt(0).toUpperCase()}${message.slice(1)}${message.endsWith(".") ? "" : "."}`;

export async function confirmPreview<Answer extends Result>(
  target: string,
  body?: unknown,
): Promise<Result> {
  try {
    const { message, outcome } = await send<Answer>("POST", target, body);
    return { outcome, message };
  } catch (thrown) {
    if (!(thrown instanceof RequestError) || thrown.code !== "PREVIEW_OUTDATED") throw thrown;
    return refused(asSentence(thrown.message));
  }
}
