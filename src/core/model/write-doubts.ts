/** Writes that are valid, but more often a mistake. The console and the command ask before they make one. */
import { OttlaError } from "./errors.ts";

/** A script that computes the present time, or a user who types it, is this late at most. */
const LATE_MS = 60_000;

export function missingTopicDoubt(topic: string): string {
  return `topic ${topic} does not exist, and this write creates it if the brokers auto-create topics`;
}

export function pastTimeDoubt(deliverAt: number | undefined, nowMs: number): string | undefined {
  if (deliverAt === undefined || deliverAt >= nowMs - LATE_MS) return undefined;
  return `the time ${new Date(deliverAt).toISOString()} has passed, so the record is delivered at once`;
}

/** Throws CONFIRMATION_REQUIRED, which names every doubt. */
export function refuseDoubts(doubts: readonly (string | undefined)[]): void {
  const message = doubts.filter((each) => each !== undefined).join("; ");
  if (message !== "") throw new OttlaError("CONFIRMATION_REQUIRED", message);
}
