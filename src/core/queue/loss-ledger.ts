/**
 * Counts the unfinished jobs that one share partition loses from its log. Not every missing offset was
 * a job, so the ledger surveys the backlog for markers, aborted records and older compaction holes.
 */
import type { Offset } from "../model/ids.ts";
import type { JobLosses } from "../model/share-state.ts";
import type { Span } from "../share-partition/window.ts";

export interface SurveyedBatch extends Span {
  readonly records: readonly Span[];
  /** A marker, or an aborted batch that the group skips. */
  readonly isSkipped: boolean;
}

export interface LedgerContext {
  readonly wallMs: () => number;
  readonly hasTransactions: () => boolean;
}

/** The survey pauses at this many spans, and continues when the group has passed some. */
const SPANS_COUNT = 20_000;

export function noLosses(compactedBelow: Offset): JobLosses {
  const last = { lastAtMs: 0, wasCompacted: false };
  return { count: 0, aheadCount: 0, isUpperBound: false, compactedBelow, ...last };
}

export class LossLedger {
  losses: JobLosses;
  readonly #context: LedgerContext;
  /** Below this offset, every unfinished offset outside `#neverJobs` is or was a job. */
  #surveyedEnd: Offset = 0;
  #neverJobs: Span[] = [];
  /** The offsets that compaction has emptied, as far as the current survey has come. */
  #holes: Span[] = [];

  constructor(losses: JobLosses, context: LedgerContext) {
    this.losses = losses;
    this.#context = context;
  }

  get hasRoom(): boolean {
    return this.#neverJobs.length < SPANS_COUNT && this.#holes.length < SPANS_COUNT;
  }

  /** The window has given up offsets that are below the log start, or that `batch` does not hold. */
  skipped(span: Span, batch: SurveyedBatch | undefined, wasDelivered: boolean): void {
    if (batch?.isSkipped) return;
    const isHole = batch !== undefined;
    if (!wasDelivered) this.#firstLook(span, isHole);
    const count = this.#jobsIn(span);
    const knownCount = Math.min(count, this.losses.aheadCount);
    this.#add(count - knownCount, this.losses.aheadCount - knownCount, isHole);
  }

  /** Begins the search for holes anew, after a cleaning. */
  restartSurvey(): void {
    this.#holes = [];
  }

  /** Takes the batches in order. The window has delivered every unfinished offset below `windowEnd`. */
  survey(batch: SurveyedBatch, windowEnd: Offset): void {
    this.#surveyedEnd = Math.max(this.#surveyedEnd, windowEnd);
    const { last } = batch;
    if (batch.isSkipped) append(this.#neverJobs, Math.max(batch.first, this.#surveyedEnd), last);
    else {
      let { first } = batch;
      for (const records of [...batch.records, { first: last + 1, last }]) {
        if (first < records.first) {
          this.#firstLook({ first, last: records.first - 1 }, true);
          append(this.#holes, first, records.first - 1);
        }
        first = records.last + 1;
      }
    }
    this.#surveyedEnd = Math.max(this.#surveyedEnd, last + 1);
  }

  /** Counts the holes among the offsets that wait, which a group without workers would never reach. */
  countHoles(waiting: readonly Span[]): void {
    let count = 0;
    for (const span of waiting) {
      for (const hole of within(this.#holes, span)) count += this.#jobsIn(hole);
    }
    if (count > this.losses.aheadCount) this.#add(count - this.losses.aheadCount, count, true);
  }

  /** How many of these offsets may still hold a job. */
  remainingIn(span: Span): number {
    let count = this.#jobsIn(span);
    for (const hole of within(this.#holes, span)) count -= this.#jobsIn(hole);
    return count;
  }

  forget(startOffset: Offset, windowEnd: Offset): void {
    this.#neverJobs = this.#neverJobs.filter(({ last }) => last >= windowEnd);
    this.#holes = this.#holes.filter(({ last }) => last >= startOffset);
  }

  /** Judges offsets that were gone before the survey reached them. */
  #firstLook(span: Span, isHole: boolean): void {
    const { last } = span;
    const first = Math.max(span.first, this.#surveyedEnd);
    if (first > last) return;
    const { compactedBelow } = this.losses;
    if (isHole) append(this.#neverJobs, first, Math.min(last, compactedBelow - 1));
    const hasMarkers = this.#context.hasTransactions();
    const isUnsure = isHole
      ? hasMarkers && last >= compactedBelow
      : hasMarkers || first < compactedBelow;
    if (isUnsure) this.losses = { ...this.losses, isUpperBound: true };
  }

  #jobsIn(span: Span): number {
    let count = span.last - span.first + 1;
    for (const { first, last } of within(this.#neverJobs, span)) count -= last - first + 1;
    return count;
  }

  #add(count: number, aheadCount: number, wasCompacted: boolean): void {
    const last = count > 0 && { lastAtMs: Math.floor(this.#context.wallMs()), wasCompacted };
    this.losses = { ...this.losses, count: this.losses.count + count, aheadCount, ...last };
  }
}

/** Keeps the spans sorted and disjoint. */
function append(spans: Span[], from: Offset, last: Offset): void {
  const previous = spans.at(-1);
  const first = Math.max(from, (previous?.last ?? -1) + 1);
  if (first > last) return;
  if (previous?.last === first - 1) spans[spans.length - 1] = { first: previous.first, last };
  else spans.push({ first, last });
}

function* within(spans: readonly Span[], { first, last }: Span): Iterable<Span> {
  let at = 0;
  for (let end = spans.length; at < end;) {
    const middle = (at + end) >>> 1;
    if ((spans[middle] as Span).last < first) at = middle + 1;
    else end = middle;
  }
  for (let span = spans[at]; span !== undefined && span.first <= last; span = spans[++at]) {
    yield { first: Math.max(first, span.first), last: Math.min(last, span.last) };
  }
}
