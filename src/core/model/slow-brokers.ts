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

  /** What a broker measures of its own storage, and when the controller acts on it. */
  disk: {
    /** From this age of an operation on, brokers make test writes, to have a result when it is stuck. */
    probeFromMs: 500,
    /** An operation that takes this long is stuck, and brokers with faster disks take over. */
    stuckMs: 2_000,
    /**
     * Until then the broker stays in an ISR that would be too small without it, because slow writes are
     * better than failed ones. After it, writes time out anyway.
     */
    hungMs: 10_000,
    /** Between test writes, so that they add little load. */
    probePauseMs: 500,
    /** For this long, a successful test write proves that the disk works. */
    proofMs: 1_500,
    /** A slow operation is remembered for one to two windows, because a busy disk has quick moments. */
    windowMs: 10_000,
    /** A report that is later than this shows that the process lacks CPU. */
    lateMs: 50,
    /** An operation is many steps, and each waits for the CPU. A report shows only the longest wait. */
    lateTimes: 4,
    /** From this age on, a lack of CPU no longer explains an operation. */
    excusedMs: 30_000,
  },

  /** What a broker measures of its peers. */
  peers: {
    /** Between pings and reports, so that a round has enough samples for an average. */
    tickMs: 500,
    /** In a larger cluster the peers take turns, which bounds the pings and the size of a heartbeat. */
    perTickCount: 4,
    /** A peer that is silent for this long is reported as unreachable, instead of as slow. */
    unreachableMs: 2_000,
    /** How often a broker with a replication backlog times its own pauses, which its peers cannot see. */
    pauseProbeMs: 10,
  },

  /** When the active controller sets a broker aside, and takes it back. */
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
    /** A link must be reported for this long while both ends send heartbeats, to rule out a restart. */
    failedLinkMs: 8_000,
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

const { disk, fasterTimes, peers, verdicts } = SLOW;

assert(
  disk.probeFromMs + disk.stuckMs / fasterTimes < disk.stuckMs,
  "a much faster disk must finish its test write before the operation counts as stuck",
);
assert(
  disk.stuckMs < disk.hungMs && disk.hungMs < disk.excusedMs,
  "a disk is first stuck, then hung, and only then judged without regard to the CPU",
);
assert(
  disk.probePauseMs + disk.stuckMs / fasterTimes <= disk.proofMs,
  "a fast disk must renew its proof before that expires",
);
assert(disk.stuckMs < disk.windowMs, "a disk that was just stuck must not count as fast");
assert(2 * peers.tickMs < peers.unreachableMs, "one lost ping must not make a peer unreachable");
assert(peers.pauseProbeMs < peers.tickMs, "each report must have timed the broker's pauses");
assert(
  peers.tickMs < verdicts.roundMs && verdicts.scanMs < verdicts.roundMs,
  "a round must have several reports, and its verdict must take effect within the next",
);
assert(
  peers.unreachableMs + verdicts.failedLinkMs < verdicts.roundsCount * verdicts.roundMs,
  "a failed link must be named as the cause before its broker counts as slow",
);
assert(
  verdicts.roundsCount * 2 ** verdicts.doublingsCount * verdicts.roundMs < verdicts.forgetMs,
  "repeats must be remembered for longer than the longest wait for a return",
);
