import { nextTask } from "./platform.ts";

/** Settles when no microtask waits any more. */
export function microtasks(): Promise<void> {
  return new Promise((resolve) => nextTask(resolve));
}
