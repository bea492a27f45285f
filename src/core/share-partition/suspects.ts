/**
 * Finds the record that kills its consumers. A record that was running when its member died is a
 * suspect. After four deaths in a row it runs alone. A death gives up only a record that ran alone.
 */
import { SUSPICION } from "../model/share-state.ts";
import { type Range, sizeOf } from "./ranges.ts";

/** What happened to a record before a delivery. */
export type History = Readonly<Pick<Range, "deliveryCount" | "suspicion">>;

export const UNDELIVERED: History = { deliveryCount: 0, suspicion: SUSPICION.none };

/** For a member that is no worker, the delivery before the isolated one has at most this many records. */
const NARROWED_COUNT = 8;
/** The deaths of a record up to its first one in isolation. */
const PROVING_DEATHS = SUSPICION.isolated - SUSPICION.ran + 2;
const PROBATION_SLACK_MS = 1_000;
const LONGEST_PROBATION_MS = 0x7fff_ffff;

/**
 * How many such records one fetch may take. 1 isolates the record. A member that is no worker
 * reports no starts, so its death makes hundreds of suspects, which are narrowed down in steps.
 */
export function fetchLimit(
  history: History,
  deliveryCountLimit: number,
  isWorker: boolean,
): number {
  const { deliveryCount, suspicion } = history;
  if (suspicion < SUSPICION.ran) return Infinity;
  if (isWorker) return suspicion >= SUSPICION.isolated ? 1 : Infinity;
  const laterCount = Math.min(
    deliveryCountLimit - 1 - deliveryCount,
    SUSPICION.isolated - suspicion,
  );
  if (laterCount <= 0) return 1;
  return laterCount === 1 ? NARROWED_COUNT : Infinity;
}

export function fetchLimitOf(locked: Range, deliveryCountLimit: number): number {
  const history = { deliveryCount: locked.deliveryCount - 1, suspicion: locked.suspicion };
  return fetchLimit(history, deliveryCountLimit, locked.isWorker);
}

/** The available records that a worker would get alone. */
export function isolatedCount(all: readonly Range[], deliveryCountLimit: number): number {
  return all
    .filter((one) => one.state === "available" && fetchLimit(one, deliveryCountLimit, true) === 1)
    .reduce((sum, one) => sum + sizeOf(one), 0);
}

/**
 * The history of a locked range after its member has died. A last delivery that was not isolated is
 * given back, because another record may have been the cause. For Kafka's consumers, a limit of 1
 * still means one delivery. On a worker, only the first death in a row counts, until one in isolation
 * shows that the record has caused them all.
 */
export function afterDeath(locked: Range, deliveryCountLimit: number): History {
  const { deliveryCount, isStarted, isWorker, suspicion } = locked;
  if (!isStarted) {
    return { deliveryCount: deliveryCount - 1, suspicion: Math.max(suspicion, SUSPICION.held) };
  }
  if (isWorker && suspicion >= SUSPICION.isolated) {
    const provenCount = Math.min(PROVING_DEATHS, deliveryCountLimit);
    return { deliveryCount: Math.max(deliveryCount, provenCount), suspicion };
  }
  const isLast = deliveryCount >= deliveryCountLimit;
  const isSpared = isWorker
    ? isLast || suspicion >= SUSPICION.ran
    : isLast && deliveryCountLimit > 1 && fetchLimitOf(locked, deliveryCountLimit) > 1;
  const isNextLast = deliveryCount + 1 >= deliveryCountLimit;
  const raised = Math.min(Math.max(suspicion + 1, SUSPICION.ran), SUSPICION.isolated);
  return {
    deliveryCount: deliveryCount - (isSpared ? 1 : 0),
    suspicion: isNextLast && !isWorker ? SUSPICION.isolated : raised,
  };
}

/**
 * A record that is given up explains the deaths of the others, so they return to one death. A delayed
 * record has crashed a worker while it ran alone, and stays isolated.
 */
export function lowerSuspicions(all: readonly Range[]): void {
  for (const range of all) {
    if (range.state === "available") range.suspicion = Math.min(range.suspicion, SUSPICION.ran);
  }
}

/**
 * A record that runs twice as long as it did before its worker's death was hardly the cause. A
 * poisonous record could stay clear only by doubling its time again and again.
 */
export function probationAfter({ startedMs }: Range, diedMs: number): number {
  if (startedMs === undefined) return Infinity;
  const lengthMs = Math.ceil(2 * Math.max(0, diedMs - startedMs)) + PROBATION_SLACK_MS;
  return lengthMs > LONGEST_PROBATION_MS ? Infinity : lengthMs;
}

/** When a locked range stops being a suspect, or Infinity. */
export function clearedAtMs({ probationMs, startedMs = Infinity, suspicion }: Range): number {
  return suspicion < SUSPICION.ran ? Infinity : startedMs + probationMs;
}

/** What a member holds, in rising order of the records that it excludes. */
export const HOLDING = { ordinary: 0, suspect: 1, isolated: 2 } as const;

export function holdingOf(locked: Range, deliveryCountLimit: number): number {
  if (locked.suspicion < SUSPICION.ran) return HOLDING.ordinary;
  return fetchLimitOf(locked, deliveryCountLimit) === 1 ? HOLDING.isolated : HOLDING.suspect;
}
