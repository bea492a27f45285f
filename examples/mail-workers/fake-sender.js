// Stands in for a mail server. One domain refuses each first attempt, and one has no mailboxes.
import { setTimeout as sleep } from "node:timers/promises";

/**
 * @param {{ to: string }} mail
 * @param {{ attempt: number, signal: AbortSignal }} options
 */
export async function sendMail({ to }, { attempt, signal }) {
  await sleep(100, undefined, { signal });
  if (to.endsWith("@down.example.com")) throw new Error("550 no such mailbox");
  if (to.endsWith("@busy.example.com") && attempt === 1) throw new Error("451 try again later");
}
