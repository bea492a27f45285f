/** How an action ended. The SDK, the HTTP API, the command and the console use the same four words. */
export const OUTCOMES = ["done", "nothing", "partly", "refused"] as const;

/** "nothing" means that there was nothing to do. "partly" and "refused" leave some or all of it undone. */
export type Outcome = (typeof OUTCOMES)[number];

/** An outcome, with the sentence that tells a person what the broker answered. */
export interface Result {
  readonly outcome: Outcome;
  readonly message: string;
}

export const done = (message: string): Result => ({ outcome: "done", message });

export const nothingToDo = (message: string): Result => ({ outcome: "nothing", message });

export const partlyDone = (message: string): Result => ({ outcome: "partly", message });

export const refused = (message: string): Result => ({ outcome: "refused", message });

/** Whether something that was asked for is still to be done. */
export const isUnfinished = (outcome: Outcome): boolean =>
  outcome === "partly" || outcome === "refused";
