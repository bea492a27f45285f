/**
 * Finds the record that kills its consumers. A record that was running when its member died is a
 * suspect. Each death puts it among fewer other suspects, and only one that ran alone is given up.
 */
import { SUSPICION } from "../model/share-state.ts";
import { isFinished, type Range, sizeOf } from "./ranges.ts";

/** What happened to a record before a delivery. */
export type History = Readonly<Pick<Range, "deliveryCount" | "suspicion">>;

export const UNDELIVERED: History = { deliveryCount: 0, suspicion: SUSPICION.none };

/** Each delivery of a suspect comes with this many times fewer records than the one before. */
const NARROWING = 8;
/** The same for a worker, by the number of deaths. */
const WORKER_COMPANY = [Infinity, 16, 4];
/** Isolating suspects one after another costs less than further deaths if each is cleared this soon. */
const SHORT_PROBATION_MS = 3_000;
/** The probation of a record whose worker died within 100 ms of its start. */
const INSTANT_PROBATION_MS = 1_200;
const PROBATION_SLACK_MS = 1_000;
const LONGEST_PROBATION_MS = 0x7fff_ffff;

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
  if (isWorker) return WORKER_COMPANY[suspicion - SUSPICION.ran] ?? 1;
  const laterCount = deliveryCountLimit - 1 - deliveryCount;
  if (laterCount <= 0) return 1;
  return deliveryCount >= deliveryCountLimit / 2 ? NARROWING ** laterCount : Infinity;
}

export function companyOf(locked: Range, deliveryCountLimit: number): number {
  const history = { deliveryCount: locked.deliveryCount - 1, suspicion: locked.suspicion };
  return companyLimit(history, deliveryCountLimit, locked.isWorker);
}

/** The available records that a worker would get alone. */
export function isolatedCount(all: readonly Range[], deliveryCountLimit: number): number {
  return all
    .filter((one) => one.state === "available" && companyLimit(one, deliveryCountLimit, true) === 1)
    .reduce((sum, one) => sum + sizeOf(one), 0);
}

/** The unfinished records that a worker's loops keep apart. */
export function separatedCount(all: readonly Range[]): number {
  return all
    .filter((one) => !isFinished(one) && one.unsettledCount > 1)
    .reduce((sum, one) => sum + sizeOf(one), 0);
}

/**
 * The history of a locked range after its member has died. A last delivery that was not isolated is
 * given back, because another record may have been the cause. For Kafka's consumers, a limit of 1
 * still means one delivery. `hadCompany`: the member was running other records of the partition.
 */
export function afterDeath(
  locked: Range,
  deliveryCountLimit: number,
  hadCompany: boolean,
): History {
  const { deliveryCount, isStarted, isWorker, suspicion } = locked;
  if (!isStarted) {
    return { deliveryCount: deliveryCount - 1, suspicion: Math.max(suspicion, SUSPICION.held) };
  }
  const isSpared =
    deliveryCount >= deliveryCountLimit &&
    companyOf(locked, deliveryCountLimit) > 1 &&
    (isWorker || deliveryCountLimit > 1);
  const isNextLast = deliveryCount + 1 >= deliveryCountLimit;
  // One kill of a busy worker must not isolate all of its short jobs.
  const shortMs =
    hadCompany && suspicion < SUSPICION.ran ? INSTANT_PROBATION_MS : SHORT_PROBATION_MS;
  const skipsSteps = isNextLast && (!isWorker || locked.probationMs <= shortMs);
  const raised = Math.min(Math.max(suspicion + 1, SUSPICION.ran), SUSPICION.isolated);
  return {
    deliveryCount: deliveryCount - (isSpared ? 1 : 0),
    suspicion: skipsSteps ? SUSPICION.isolated : raised,
  };
}

/**
 * The death of an isolated record explains the earlier ones, so the suspects that would take long to
 * clear may run together again. If one of them is poisonous too, it is narrowed down anew.
 */
export function excuseSuspects(all: readonly Range[]): void {
  for (const range of all) {
    if (range.state !== "available" || range.probationMs <= SHORT_PROBATION_MS) continue;
    range.suspicion = Math.min(range.suspicion, SUSPICION.ran);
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

/** What a member holds, in rising order of the company that it excludes. */
export const HOLDING = { ordinary: 0, suspect: 1, isolated: 2 } as const;

export function holdingOf(locked: Range, deliveryCountLimit: number): number {
  if (locked.suspicion < SUSPICION.ran) return HOLDING.ordinary;
  return companyOf(locked, deliveryCountLimit) === 1 ? HOLDING.isolated : HOLDING.suspect;
}
