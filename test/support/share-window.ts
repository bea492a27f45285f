/** A share window over a log in an array, driven as its host drives it. */
import type { SharePartitionState } from "../../src/core/model/share-state.ts";
import { Claim, type ClaimOptions } from "../../src/core/share-partition/claim.ts";
import {
  type Acquisition,
  type LogBatch,
  ShareWindow,
  type WindowSettings,
} from "../../src/core/share-partition/window.ts";

export const WINDOW_SETTINGS: WindowSettings = {
  lockDurationMs: 1_000,
  isRenewalEnabled: true,
  deliveryCountLimit: 5,
  maxRecordLocks: 100,
  retryBackoffMs: 0,
  maxRetryBackoffMs: 60_000,
};

export function denseLog(batchesCount: number, size: number): LogBatch[] {
  return Array.from({ length: batchesCount }, (_, index) => {
    const span = { first: index * size, last: (index + 1) * size - 1 };
    return { ...span, sizeBytes: 100, records: [span] };
  });
}

export function windowOver(
  log: readonly LogBatch[],
  settings: Partial<WindowSettings> = {},
  stored: SharePartitionState = { startOffset: 0, ranges: [] },
  now = { monotonicMs: 0, wallMs: 0 },
): ShareWindow {
  const endOffset = (log.at(-1)?.last ?? -1) + 1;
  return new ShareWindow(
    stored,
    endOffset,
    { ...WINDOW_SETTINGS, ...settings },
    () => undefined,
    now,
  );
}

export function acquireFrom(
  window: ShareWindow,
  log: readonly LogBatch[],
  owner: string,
  options: Partial<ClaimOptions> = {},
  nowMs = 0,
): Acquisition<LogBatch> {
  const claim = new Claim({
    owner,
    maxRecords: 1_000,
    maxBytes: Infinity,
    isRecordLimitStrict: true,
    deliveryCountLimit: window.settings.deliveryCountLimit,
    isWorker: false,
    holding: () => window.holding(owner),
    ...options,
  });
  const taken: Acquisition<LogBatch> = { batches: [], acquired: [] };
  const offset = window.nextOffset(claim, 0);
  if (offset === undefined) return taken;
  window.acquire(
    log.filter(({ last }) => last >= offset),
    claim,
    nowMs,
    taken,
  );
  return taken;
}

export function offsetsOf(first: number, last: number): number[] {
  return Array.from({ length: last - first + 1 }, (_, index) => first + index);
}
