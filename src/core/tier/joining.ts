/** How a replica's local log joins the tiered part of its partition. */

import type { RemoteLog } from "../metadata/remote-logs.ts";
import { NONE, type Offset } from "../model/ids.ts";
import { LIMITS } from "../model/limits.ts";
import type { Marker } from "../record/markers.ts";
import { type EpochStart, LeaderEpochs } from "../replica/leader-epochs.ts";
import type { ProducerState, ProducerStates } from "../replica/producer-states.ts";
import type { Footer } from "./log-object.ts";

type TieredRange = Pick<RemoteLog, "startOffset" | "endOffset" | "lastEpoch">;

export interface LocalRange {
  readonly logStartOffset: Offset;
  readonly logEndOffset: Offset;
  readonly epochs: Pick<LeaderEpochs, "epochAt" | "latest">;
}

/** The log start that clients see. Remote records count only if no gap follows them. */
export function joinedStart(localStart: Offset, remote: TieredRange | undefined): Offset {
  if (remote === undefined || remote.endOffset < localStart) return localStart;
  return Math.min(remote.startOffset, localStart);
}

/** False after an unclean election, if the local log is too short or has another history. */
export function continuesRemote(local: LocalRange, remote: TieredRange): boolean {
  const { logStartOffset, logEndOffset, epochs } = local;
  const { startOffset, endOffset, lastEpoch } = remote;
  if (logEndOffset < Math.max(startOffset, endOffset)) return false;
  if (lastEpoch === NONE) return true;
  if (logStartOffset < endOffset) return epochs.epochAt(endOffset - 1) === lastEpoch;
  const next = logStartOffset < logEndOffset ? epochs.epochAt(logStartOffset) : epochs.latest;
  return next === NONE || next >= lastEpoch;
}

export function joinedEpochs(
  remote: readonly EpochStart[],
  local: readonly EpochStart[],
): LeaderEpochs {
  const last = remote.at(-1) ?? { epoch: NONE, startOffset: NONE };
  const later = local.filter((one) => one.epoch > last.epoch && one.startOffset > last.startOffset);
  return new LeaderEpochs([...remote, ...later]);
}

/**
 * The producers of a footer, for a log that starts at the object's end. Every transaction in an object
 * is decided, and the footer has its outcome. One that stayed open here would block `read_committed`
 * for ever if an unclean election has lost its marker.
 */
export function withoutOpenTransactions(producers: readonly ProducerState[]): ProducerState[] {
  return producers.map(({ transactionStart: _start, ...state }) => state);
}

/** The markers that a log loses if it restarts at the object's end. A restore needs them. */
export function lostMarkers({
  aborted,
  producers,
}: Pick<Footer, "aborted" | "producers">): Marker[] {
  return producers.flatMap(({ producerId, epoch, transactionStart: start, lastMarker }) => {
    if (start === undefined) return [];
    const committed = !aborted.some(
      (one) => one.producerId === producerId && one.markerOffset > start,
    );
    return {
      producerId,
      producerEpoch: epoch,
      committed,
      coordinatorEpoch: lastMarker?.coordinatorEpoch ?? 0,
    };
  });
}

/**
 * Of the markers that belong above the tiered `end`, those that a new leader's log lacks. In doubt a
 * marker is left out, because a second one could decide the producer's next transaction.
 */
export function unwrittenMarkers(
  log: Omit<LocalRange, "epochs"> & { readonly producers: Pick<ProducerStates, "get" | "size"> },
  end: Offset,
  markers: readonly Marker[],
): readonly Marker[] {
  if (log.logEndOffset === end) return markers;
  return markers.filter(({ producerId, producerEpoch }) => {
    const state = log.producers.get(producerId);
    if ((state?.transactionStart ?? end) < end) return true;
    // A log that restarted at an object's end does not know the transaction as open.
    if (state?.epoch !== producerEpoch || log.logStartOffset > end) return false;
    if (state.lastMarker !== undefined) return state.lastMarker.offset < end;
    const hasForgottenNone = log.producers.size < LIMITS.producersKeptCount;
    return hasForgottenNone || state.batches.some(({ baseOffset }) => baseOffset < end);
  });
}

/** Stands in for the open transactions in the lost footer of an object that ends at `end`. */
export function openTransactionsOf(markers: readonly Marker[], end: Offset): ProducerState[] {
  return markers.map(({ producerId, producerEpoch: epoch }) => ({
    producerId,
    epoch,
    batches: [],
    transactionStart: end - 1,
  }));
}

/** The field of a commit that keeps these markers. */
export function markersToCommit(markers: readonly Marker[]): Pick<RemoteLog, "markers"> {
  return markers.length > 0 ? { markers } : {};
}

/** Only the open transactions, without the epochs and sequences that would fence another producer. */
export function withoutHistory(producers: readonly ProducerState[]): ProducerState[] {
  return producers.flatMap(({ producerId, transactionStart }) =>
    transactionStart === undefined ? [] : { producerId, epoch: 0, batches: [], transactionStart },
  );
}
