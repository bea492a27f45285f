/**
 * The tuned numbers of overload control. docs/internals/kafka-listener.md explains the mechanisms, and
 * `npm run bench -- --only overload overload-mixed` measures a change. Each name ends with its unit.
 */
import { assert } from "../base/assert.ts";
import { LIMITS } from "./limits.ts";

const KIB = 1024;
const MIB = 1024 * KIB;

export const OVERLOAD = {
  /** Clients' work in one turn of the event loop. Each step of replication and Raft takes a turn. */
  turn: {
    /** The time for new requests, and again for each size of waiting work. */
    workMs: 4,
    /** After this even urgent requests wait, so that a turn does not grow with the number of clients. */
    urgentMs: 30,
    /** Urgent requests that one client may start in a spent turn: as many as a producer has in flight. */
    urgentCount: 5,
    /** Waiters of each size that one turn may start. Each start needs a callback scheduled in advance. */
    startsCount: 256,
  },

  /**
   * A light producer has little in flight. Its commits take several turns, so bulk appends and reads take
   * small steps while one is active. Otherwise they run in bursts, which are more efficient.
   */
  light: {
    /** A sender with at most this in flight is light: it has a few small records. */
    inFlightBytes: 4 * KIB,
    /** It counts as active for this long, so that the steps stay small between its batches. */
    activeMs: 2_000,
    /** This many light batches earn the bulk work one more step, because they take at least as long. */
    perStepCount: 16,
    /** They earn at most this many steps in a turn, so that the next turn stays short. */
    mostStepsCount: 16,
  },

  /**
   * Consumers' disk reads, and bulk appends beside a light producer, run in steps. Each turn earns one
   * step of each, or one for each `usualTurnMs` that it took, so that other work cannot starve them.
   */
  steps: {
    /** A burst of more would delay the light producer's commit. */
    appendBytes: 64 * KIB,
    /** Reads that start together end together, and checking and sending more would delay replication. */
    readBytes: 2 * MIB,
    /** While a light producer is active. Larger reads would take half of the bulk appends' rate. */
    shortReadBytes: 512 * KIB,
    /** More than a step takes on a slow machine, or each long turn would cause a longer one. */
    usualTurnMs: 10,
    /** A longer turn earns no more, so that a pause is not followed by a burst. */
    longestTurnMs: 200,
  },

  /** The uncommitted bytes of partitions with the same ISR: the commit rate times a target time. */
  window: {
    /** Senders within an equal share of this never wait. Less in flight does not count as a queue. */
    leastBytes: 512 * KIB,
    /** Before the first measurement. It fits the followers' credit, so it causes no queue there. */
    firstBytes: LIMITS.replicationWindowBytes / 2,
    /** More than two credit windows would only wait for the followers' credit. */
    mostBytes: 2 * LIMITS.replicationWindowBytes,
    /**
     * The target, in commits without a queue. A small write takes one fsync. A large one takes two, after
     * the two of the write before it.
     */
    targetCommitsCount: 4,
    /** On fast hardware, a shorter target would leave the followers without work. */
    leastTargetMs: 50,
    /**
     * Well below the default of `replica.lag.time.max.ms`, so that a queue shrinks no ISR. Replicas that
     * commit nothing for this long have stopped.
     */
    mostTargetMs: 3_000,
    /** Batches share writes and messages, so a smaller window costs more CPU per byte. */
    efficientBytes: 2 * MIB,
    /** A window up to that size is worth this wait, even if the target is shorter. */
    efficientMs: 300,
    /** A full window drains after this many target times, to measure a commit without a queue again. */
    measureAfterCount: 16,
  },

  /** The batches that wait for their append. */
  waiting: {
    /** How often they are checked for a timeout, a stall or a change of the ISR, which cause no event. */
    reviewMs: 100,
    /** A sender with more than an equal share of this is not read, so its backlog stays in the client. */
    sharedBytes: LIMITS.produceInFlightBytes / 8,
    /** Batches with acks=0 have this beyond the in-flight limit, because no client retries them. */
    acksZeroBytes: LIMITS.produceInFlightBytes / 4,
  },

  /** The listeners' memory pools. A level is the part of a pool's own limit that is in use. */
  pools: {
    /** The levels may add up to this. A full pool costs about 300 MB. */
    totalLevel: 1.5,
    /** A pool keeps this however full the others are, so that its listener goes on serving. */
    leastLevel: 1 / 8,
  },

  /** When a broker reports that it is saturated. These numbers slow no client down. */
  saturation: {
    /** The samples cover ten seconds, so that a burst is not reported. */
    sampleMs: 1_000,
    samplesCount: 10,
    /** Saturation begins when clients wait in more than this share of the samples. */
    beginsShare: 1 / 2,
    /** It ends at a lower share, so that a load near the limit does not fill the log. */
    endsShare: 1 / 4,
  },
} as const;

const { light, pools, saturation, steps, turn, waiting, window } = OVERLOAD;

assert(turn.workMs < turn.urgentMs, "urgent requests must be able to start in a spent turn");
assert(
  turn.urgentCount >= LIMITS.producerBatchesCount,
  "a producer's in-flight requests must be able to start in one turn",
);
assert(turn.workMs < steps.usualTurnMs, "a turn that keeps to its time must earn no extra step");
assert(
  steps.usualTurnMs < steps.longestTurnMs,
  "a long turn must earn more steps than a usual one",
);
assert(
  light.inFlightBytes < steps.appendBytes && steps.appendBytes < window.leastBytes,
  "a step must be more than a light producer sends, and less than any window admits",
);
assert(steps.shortReadBytes < steps.readBytes, "a light producer must shorten the steps of reads");
assert(
  window.leastBytes < window.efficientBytes &&
    window.efficientBytes <= window.firstBytes &&
    window.firstBytes <= window.mostBytes,
  "a window must start at an efficient size, and be able to shrink and to grow",
);
assert(
  window.leastTargetMs < window.efficientMs && window.efficientMs < window.mostTargetMs,
  "an efficient window must be allowed more than the shortest target, and not look like a stall",
);
assert(waiting.reviewMs < window.mostTargetMs, "a stall must be noticed soon after it begins");
assert(
  window.mostBytes <= waiting.sharedBytes,
  "the waiting batches must be able to fill the largest window",
);
assert(
  window.mostBytes + waiting.sharedBytes < LIMITS.produceInFlightBytes,
  "producers must be slowed down before their batches are refused",
);
assert(
  pools.leastLevel > 0 && pools.totalLevel >= 1 + pools.leastLevel,
  "one pool must be able to fill up while another keeps its least part",
);
assert(saturation.endsShare < saturation.beginsShare, "a steady load must not end a saturation");
