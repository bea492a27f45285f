/** The reason in the dead letter of a job that has used its attempts. */
const EXHAUSTED = "delivery count limit reached: ";

export function exhaustedReason(cause: string): string {
  return EXHAUSTED + cause;
}

/** Why the last attempt failed. */
export function causeIn(reason: string): string {
  return reason.startsWith(EXHAUSTED) ? reason.slice(EXHAUSTED.length) : reason;
}
