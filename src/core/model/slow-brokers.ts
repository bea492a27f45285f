/**
 * The tuned numbers for slow brokers and disks. docs/slow-brokers.md says what users see, and
 * `npm run bench -- --only slow-broker` measures a change. Each name ends with its unit.
 */
import { assert } from "../base/assert.ts";

export const SLOW = {
  /**
   * A broker or disk is slow only if others are this many times as fast. One storage operation can be
   * several syncs, and a busy disk serves its users unevenly.
   */
  fasterTimes: 4,

  /** Between pings, test writes and reports. They add little load, and a round has enough for an average. */
  tickMs: 500,
  /** A storage operation, a ping or a round trip that takes this long is stuck, and no longer just slow. */
  stuckMs: 2_000,
  /**
   * A fault that has lasted this long is no restart, and writes have timed out over it. A stall or a slow
   * operation is remembered for as long, because a busy machine has quick moments.
   */
  lastingMs: 10_000,

  /** What a broker measures of its own storage. */
  disk: {
    /** For this long, a successful test write proves that the disk works. */
    proofMs: 1_500,
    /** A report that is later than this shows that the process lacks CPU. */
    lateMs: 50,
    /** An operation is many steps, and each waits for the CPU. A report shows only the longest wait. */
    lateTimes: 4,
    /** From this age on, a lack of CPU no longer explains an operation. */
    excusedMs: 30_000,
  },

  /** What a broker measures of its peers. */
  peers: {
    /** In a larger cluster the peers take turns, which bounds the pings and the size of a heartbeat. */
    perTickCount: 4,
    /** How often a broker with a replication backlog times its own pauses, which its peers cannot see. */
    pauseProbeMs: 10,
  },

  /** When a broker is set aside, and taken back. */
  verdicts: {
    /** A broker that has missed this many heartbeats neither reports nor is judged. */
    missedHeartbeatsCount: 4,
    /** Waits are averaged over rounds of this length, so that one slow write decides nothing. */
    roundMs: 5_000,
    /** This many slow rounds out of twice as many set a broker aside. As many good ones bring it back. */
    roundsCount: 4,
    /** Each repeat doubles the good rounds needed, up to this many times, so that leaders move rarely. */
    doublingsCount: 4,
    /** A broker's repeats are forgotten after it has been back for this long. */
    forgetMs: 30 * 60_000,
    /** A broker that does this many times the work of its peers is busy, and not faulty. */
    busyTimes: 1.25,
    /** Below this CPU use, a difference between brokers does not explain a delay. 100 is one core. */
    busyCpuPercent: 20,
    /** An uplink that is full below this rate is faulty, and not busy. It is 1 Mbit/s. */
    busyBytesPerSecond: 125_000,
    /** Between searches for leaderships to move, because each reads all partitions. */
    scanMs: 1_000,
  },
} as const;

/** Whether a broker or disk that takes `latencyMs` is clearly better than one that takes `slowerMs`. */
export function isMuchFaster(latencyMs: number, slowerMs: number): boolean {
  return latencyMs * SLOW.fasterTimes < slowerMs;
}

const { disk, fasterTimes, lastingMs, peers, stuckMs, tickMs, verdicts } = SLOW;

assert(
  tickMs + stuckMs / fasterTimes < stuckMs,
  "a much faster disk must finish its test write before the operation counts as stuck",
);
assert(
  stuckMs < lastingMs && lastingMs < disk.excusedMs,
  "a disk is first stuck, then hung, and only then judged without regard to the CPU",
);
assert(
  tickMs + stuckMs / fasterTimes <= disk.proofMs,
  "a fast disk must renew its proof before that expires",
);
assert(2 * tickMs < stuckMs, "one lost ping must not make a peer unreachable");
assert(peers.pauseProbeMs < tickMs, "each report must have timed the broker's pauses");
assert(
  tickMs < verdicts.roundMs && verdicts.scanMs < verdicts.roundMs,
  "a round must have several reports, and its verdict must take effect within the next",
);
assert(
  lastingMs < verdicts.roundsCount * verdicts.roundMs,
  "a failed link must be named as the cause before its broker counts as slow",
);
assert(
  verdicts.roundsCount * 2 ** verdicts.doublingsCount * verdicts.roundMs < verdicts.forgetMs,
  "repeats must be remembered for longer than the longest wait for a return",
);
