/** Words the results of operations on a queue, for the command and the console alike. */
import { count } from "../../../core/base/text.ts";
import { done, nothingToDo, type Outcome, type Result } from "../../../core/model/outcome.ts";

interface Change {
  readonly outcome: Outcome;
  readonly problems: readonly string[];
}

/**
 * `noun` names what was sent back or discarded, such as "dead letter". The problems of a success are warnings,
 * which the caller shows apart from it.
 */
export function changeResult(
  action: "redrive" | "discard",
  noun: string,
  amount: number,
  { outcome, problems }: Change,
): Result & { readonly warnings: readonly string[] } {
  const verb = action === "redrive" ? "sent back" : "discarded";
  const what = count(amount, noun);
  const some = action === "redrive" ? `Sent ${what} back.` : `Discarded ${what}.`;
  const none =
    outcome === "nothing" ? `No ${noun} is left to be ${verb}.` : `No ${noun} was ${verb}.`;
  if (outcome === "done") return { outcome, message: some, warnings: problems };
  return { outcome, message: [amount > 0 ? some : none, ...problems].join(" "), warnings: [] };
}

export function pauseResult(action: "pause" | "resume", name: string, outcome: Outcome): Result {
  if (outcome === "done") return done(`${action === "pause" ? "Paused" : "Resumed"} ${name}.`);
  return nothingToDo(`Queue ${name} was ${action === "pause" ? "already" : "not"} paused.`);
}
