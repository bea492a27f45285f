/** A mirror's mark as operators see it. The SDK, the HTTP API and the metrics share this view. */

/** Many report intervals, so that a copier's restart or a leader change does not count. */
export const STALE_MS = 60_000;

export interface MirrorStatus {
  /** Only a promoted topic takes writes. */
  readonly state: "mirroring" | "stopped" | "promoted" | "demoted";
  /** Mirroring, but one of the two ages exceeds a minute, or the first copy is failing. */
  readonly stale: boolean;
  /** Null for a demoted topic. */
  readonly sourceClusterId: string | null;
  /** Offsets that the source has and the mirror lacks, at the copier's last report. */
  readonly lag: number;
  /** Time since the mirror last had all of the source's records. Null during the first copy. */
  readonly caughtUpAgeMs: number | null;
  /** The age of the cut from which a failover would continue. Absent without one. */
  readonly cutAgeMs?: number;
  /** Time since a copier's last report, or since the mirror was created. */
  readonly reportAgeMs: number;
  /** Why copying is failing. */
  readonly problem: string | null;
  /** Why the mirror stopped. It stays after a failover. */
  readonly stopReason: string | null;
}

/** A part of the metadata's `MirrorMark`, which the SDK may not import. */
export interface Mark extends Pick<MirrorStatus, "state" | "lag" | "problem"> {
  readonly source: { readonly clusterId: string } | null;
  readonly sinceMs: number;
  readonly caughtUpMs: number | null;
  readonly reportedMs: number | null;
  /** A stored mark has the first, and a described one the second. */
  readonly cut?: { readonly atMs: number | null };
  readonly cutMs?: number | null;
  readonly stop: { readonly reason: string } | null;
}

export function mirrorStatus(mark: Mark, nowMs: number): MirrorStatus {
  const { caughtUpMs, lag, problem, reportedMs, state, stop } = mark;
  const ageOf = (timeMs: number): number => Math.max(0, Math.round(nowMs - timeMs));
  const caughtUpAgeMs = caughtUpMs === null ? null : ageOf(caughtUpMs);
  const reportAgeMs = ageOf(reportedMs ?? mark.sinceMs);
  // A first copy may take days, so only an error counts against it.
  const isBehind = caughtUpAgeMs === null ? problem !== null : caughtUpAgeMs > STALE_MS;
  const isMirroring = state === "mirroring";
  const isSilent = reportAgeMs > STALE_MS;
  // The last error of a copier that has since died would point at the wrong cause.
  const current = isSilent ? "no copier has reported for over a minute" : problem;
  const cutMs = state === "promoted" ? null : (mark.cut?.atMs ?? mark.cutMs);
  return {
    state,
    stale: isMirroring && (isSilent || isBehind),
    sourceClusterId: mark.source?.clusterId ?? null,
    lag,
    caughtUpAgeMs,
    ...(cutMs && { cutAgeMs: ageOf(cutMs) }),
    reportAgeMs,
    problem: isMirroring ? current : null,
    stopReason: stop?.reason ?? null,
  };
}
