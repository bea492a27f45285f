import { isPromiseLike } from "../../client/arguments.ts";
import type { Steps } from "../core/operator.ts";

/** Reading the clock at every step would slow down cheap operators. */
const STEPS_PER_CHECK = 8;

/**
 * Runs steps to their end. It waits only for promises, so a synchronous codec costs no microtask.
 * `check` is called now and then. It can pause the steps with a promise, or end them with an error.
 */
export async function drive<Result>(
  steps: Steps<Result>,
  check?: () => Promise<void> | undefined,
): Promise<Result> {
  let step = steps.next();
  for (let count = 1; !step.done; count++) {
    let { value } = step;
    let hasFailed = false;
    try {
      if (isPromiseLike(value)) value = await value;
    } catch (error) {
      value = error;
      hasFailed = true;
    }
    const pause = count % STEPS_PER_CHECK === 0 ? check?.() : undefined;
    if (pause !== undefined) await pause;
    step = hasFailed ? steps.throw(value) : steps.next(value);
  }
  return step.value;
}
