/** The filters of a request that lists transactions. */
import { type ListedTransaction, type ListTransactions, TRANSACTION_STATES } from "./calls.ts";

export function unknownStates({ states = [] }: ListTransactions): string[] {
  const known: readonly string[] = TRANSACTION_STATES;
  return [...new Set(states)].filter((state) => !known.includes(state));
}

export function listFilter(
  request: ListTransactions,
  wallMs: number,
): (transaction: ListedTransaction) => boolean {
  const { minDurationMs = -1 } = request;
  const states = new Set(request.states);
  const producerIds = new Set(request.producerIds);
  return ({ producerId, startTimeMs, state }) =>
    (states.size === 0 || states.has(state)) &&
    (producerIds.size === 0 || producerIds.has(producerId)) &&
    (minDurationMs < 0 || (startTimeMs >= 0 && wallMs - startTimeMs > minDurationMs));
}
