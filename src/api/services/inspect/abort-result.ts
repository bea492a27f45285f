/** Words the coordinator's answer to an operator's abort. */
import { done, nothingToDo, type Result } from "../../../core/model/outcome.ts";

/** A named transaction that has committed is an error, so it does not get here. */
export function abortResult(transactionalId: string, aborted: boolean, isNamed: boolean): Result {
  if (aborted) return done(`Aborted the transaction of ${transactionalId}.`);
  return nothingToDo(
    isNamed
      ? `The transaction of ${transactionalId} was already aborted.`
      : `${transactionalId} has no transaction that can be aborted.`,
  );
}
