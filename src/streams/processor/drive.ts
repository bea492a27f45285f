import { isPromiseLike } from "../../client/arguments.ts";
import type { Steps } from "../core/operator.ts";

/** Runs steps to their end. It waits only for promises, so a synchronous codec costs no microtask. */
export async function drive<Result>(steps: Steps<Result>): Promise<Result> {
  let step = steps.next();
  while (!step.done) {
    step = isPromiseLike(step.value)
      ? await step.value.then(
          (value) => steps.next(value),
          (error) => steps.throw(error),
        )
      : steps.next(step.value);
  }
  return step.value;
}
