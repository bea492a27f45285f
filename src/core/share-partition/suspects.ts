/**
 * Finds the record that kills its consumers. A record that was running when its member died is a
 * suspect. Suspects are delivered apart from other records, and their last delivery is made alone.
 */
import { SUSPICION } from "../model/share-state.ts";
import type { Range } from "./ranges.ts";

/** What happened to a record before a delivery. */
export type History = Readonly<Pick<Range, "deliveryCount" | "suspicion">>;

export const UNDELIVERED: History = { deliveryCount: 0, suspicion: SUSPICION.none };

/** Each delivery of a suspect comes with this many times fewer records than the one before. */
const NARROWING = 8;

/**
 * How many such records one fetch may take. 1 isolates the record. A member that is no worker
 * reports no starts, so its death makes hundreds of suspects, which are narrowed down in steps.
 */
export function companyLimit(
  history: History,
  deliveryCountLimit: number,
  isWorker: boolean,
): number {
  const { deliveryCount, suspicion } = history;
  if (suspicion < SUSPICION.ran) return Infinity;
  const laterCount = deliveryCountLimit - 1 - deliveryCount;
  if (laterCount <= 0) return 1;
  if (isWorker) return suspicion === SUSPICION.ranTwice ? 1 : Infinity;
  return deliveryCount >= deliveryCountLimit / 2 ? NARROWING ** laterCount : Infinity;
}

export function isIsolated(locked: Range, deliveryCountLimit: number): boolean {
  const history = { deliveryCount: locked.deliveryCount - 1, suspicion: locked.suspicion };
  return companyLimit(history, deliveryCountLimit, locked.isWorker) === 1;
}

/**
 * The history of a locked range after its member has died. A last delivery that was not isolated is
 * given back, because another record may have been the cause. For Kafka's consumers, a limit of 1
 * still means one delivery.
 */
export function afterDeath(locked: Range, deliveryCountLimit: number): History {
  const { deliveryCount, isStarted, isWorker, suspicion } = locked;
  if (!isStarted) {
    return { deliveryCount: deliveryCount - 1, suspicion: Math.max(suspicion, SUSPICION.held) };
  }
  if (suspicion >= SUSPICION.ran) return { deliveryCount, suspicion: SUSPICION.ranTwice };
  const isSpared = deliveryCount >= deliveryCountLimit && (isWorker || deliveryCountLimit > 1);
  return { deliveryCount: deliveryCount - (isSpared ? 1 : 0), suspicion: SUSPICION.ran };
}
