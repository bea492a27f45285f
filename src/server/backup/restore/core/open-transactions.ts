/**
 * Ends the transactions whose markers may be lost, in a gap or when the log restarted at its tiered end.
 * Without a marker, the producer's next one would decide them, and could commit aborted records.
 */
import type { LeaderEpoch, ProducerEpoch, ProducerId } from "../../../../core/model/ids.ts";
import {
  type Batch,
  isControl,
  isTransactional,
  lastOffset,
} from "../../../../core/record/batch.ts";
import { type Marker, readMarker } from "../../../../core/record/markers.ts";
import type { Footer } from "../../../../core/tier/log-object.ts";
import type { Chunk, Range } from "./pieces.ts";

interface Open extends Range {
  readonly producerId: ProducerId;
  readonly producerEpoch: ProducerEpoch;
  /** The footer that came with one of its batches. */
  readonly witness: Pick<Chunk, "footer" | "isDecided" | "uploadEpoch">;
  /** Set if no offset was left for its lost marker. Later batches may be another transaction's. */
  readonly unmarked?: "committed" | "unknown" | undefined;
}

/** In the order in which they get a gap's offsets. */
const OUTCOMES = ["aborted", "unknown", "committed"] as const;

export class OpenTransactions {
  /** The part of `hidden` that has its abort marker. */
  readonly aborted: Range[] = [];
  readonly #open = new Map<ProducerId, Open>();

  /** The transactions that end as aborted although they may have committed. */
  get hidden(): Range[] {
    return [...this.aborted, ...[...this.#open.values()].filter(({ unmarked }) => unmarked)];
  }

  /** Returns the marker that must replace the batch, if any. */
  add(batch: Batch, { footer, isDecided = false, uploadEpoch }: Chunk): Marker | undefined {
    const { header } = batch;
    if (!isTransactional(header)) return undefined;
    const { baseOffset, producerEpoch, producerId } = header;
    const old = this.#open.get(producerId);
    const unmarked =
      old && hasCommittedBefore(header.leaderEpoch, old) ? "committed" : old?.unmarked;
    if (!isControl(header)) {
      const witness =
        old?.witness.isDecided && old.witness.footer
          ? old.witness
          : { footer, isDecided, uploadEpoch };
      const range = { from: old?.from ?? baseOffset, to: lastOffset(header) + 1 };
      this.#open.set(producerId, {
        producerId,
        producerEpoch,
        witness,
        unmarked,
        ...range,
      });
      return undefined;
    }
    const marker = readMarker(batch);
    if (marker === undefined) return undefined;
    this.#open.delete(producerId);
    if (old === undefined) return undefined;
    // A log that restarted at its tiered end may lack an abort marker, and this one is a later transaction's.
    const isAborted = marker.committed && abortOf(old, old.witness.footer) !== undefined;
    const isRight = unmarked === undefined || (unmarked === "committed" && marker.committed);
    if (isRight && !isAborted) return undefined;
    this.aborted.push({ from: old.from, to: old.to });
    return { ...marker, committed: false };
  }

  /** The commit markers that the log lacks at its end. `leaderEpoch` is that of the backup's cut. */
  lostCommits(leaderEpoch: LeaderEpoch): Marker[] {
    return [...this.#open.values()]
      .filter((open) => hasCommittedBefore(leaderEpoch, open))
      .map(({ producerId, producerEpoch }) => ({
        producerId,
        producerEpoch,
        committed: true,
        coordinatorEpoch: 0,
      }));
  }

  /** The markers for the gap, at most one per offset. `next` is the footer of the batch after it. */
  markersFor(gap: Range, next: Footer | undefined): Marker[] {
    const ending = [...this.#open.values()]
      .flatMap((open) => {
        const outcome = outcomeIn(gap, open, next);
        return outcome === undefined ? [] : [{ open, outcome }];
      })
      .sort((left, right) => OUTCOMES.indexOf(left.outcome) - OUTCOMES.indexOf(right.outcome));
    for (const { open, outcome } of ending.splice(gap.to - gap.from)) {
      const unmarked = outcome === "committed" ? outcome : "unknown";
      this.#open.set(open.producerId, { ...open, unmarked });
    }
    return ending.map(({ open: { from, producerEpoch, producerId, to }, outcome }) => {
      this.#open.delete(producerId);
      if (outcome === "unknown") this.aborted.push({ from, to });
      return { producerId, producerEpoch, committed: outcome === "committed", coordinatorEpoch: 0 };
    });
  }
}

/** An earlier leader uploaded it as committed, so its marker belongs before all of `leaderEpoch`. */
function hasCommittedBefore(leaderEpoch: LeaderEpoch, open: Open): boolean {
  const { footer, uploadEpoch = leaderEpoch } = open.witness;
  if (footer === undefined || open.unmarked !== undefined) return false;
  return uploadEpoch < leaderEpoch && abortOf(open, footer) === undefined;
}

/** Undefined if the transaction is known to continue after the gap. */
function outcomeIn(
  gap: Range,
  open: Open,
  next: Footer | undefined,
): (typeof OUTCOMES)[number] | undefined {
  const { producerId, unmarked, witness } = open;
  if (unmarked !== undefined) return "unknown";
  const abort = abortOf(open, witness.footer) ?? abortOf(open, next);
  if (abort !== undefined && abort.markerOffset < gap.to) return "aborted";
  const start = next?.producers.find((one) => one.producerId === producerId)?.transactionStart;
  if (start !== undefined && start < gap.from) return undefined;
  if (abort !== undefined) {
    // A new leader may have written the marker again at a lower offset, which only `next` shows.
    const newest = next === undefined ? abort : abortOf(open, next);
    return newest === undefined || newest.markerOffset < gap.to ? "aborted" : undefined;
  }
  return witness.isDecided && witness.footer ? "committed" : "unknown";
}

function abortOf(
  { from, to, producerId }: Open,
  footer: Footer | undefined,
): Footer["aborted"][number] | undefined {
  return footer?.aborted.find(
    (one) => one.producerId === producerId && one.firstOffset < to && one.markerOffset > from,
  );
}
