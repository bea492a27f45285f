/**
 * The messages of a broker's session with one voter. A broker has a session with every voter. Only
 * the active controller acts on heartbeats, but each voter then knows which brokers are alive when
 * it becomes active.
 */

import type { NodeProfile } from "../config/node-profile.ts";
import type { BrokerEpoch, BrokerId, IncarnationId, LogIndex, Term } from "../model/ids.ts";
import type { PeerReport, SetAsideBroker } from "../model/set-aside.ts";
import type { BrokerLabels } from "./broker-labels.ts";
import type { ControllerRequestName, ItemError } from "./commands.ts";
import type { LogEnd } from "./log-ends.ts";

/**
 * Sent every `broker.heartbeat.interval.ms` (250 ms), and at once when something changed. It has only
 * the labels that the metadata lacks.
 */
export interface Heartbeat extends ClockStamp, BrokerLabels {
  readonly type: "heartbeat";
  readonly brokerId: BrokerId;
  readonly incarnationId: IncarnationId;
  /** -1 before the registration is known to have been committed. */
  readonly brokerEpoch: BrokerEpoch;
  /**
   * The last metadata index that the broker applied. Unfencing waits until it covers the
   * registration.
   */
  readonly appliedIndex: LogIndex;
  /**
   * True while the broker is starting or its storage is stuck. The controller follows the request
   * for stuck storage only if that helps.
   */
  readonly wantFence: boolean;
  /** True after SIGTERM. The controller moves the leaderships away and then sets `mayShutDown`. */
  readonly wantShutdown: boolean;
  readonly disk?: DiskReport | undefined;
  /**
   * For the partitions in which this broker may be elected although it is not in the ISR. A fenced
   * broker sends them only after an unclean start, and then waits for the reports of others.
   */
  readonly logEnds?: readonly LogEnd[] | undefined;
  readonly peers?: PeerReport | undefined;
  /** Sent while the metadata lacks it. */
  readonly profile?: NodeProfile | undefined;
  /** The shortest recent round trip to this voter. */
  readonly roundTripMs?: number | undefined;
  /** The broker's own `broker.heartbeat.interval.ms`. */
  readonly intervalMs?: number | undefined;
  /** The last list that an active controller sent, for its successor. */
  readonly setAside?: readonly SetAsideBroker[] | undefined;
}

/** A reading of the sender's clocks. */
export interface ClockStamp {
  /** The wall clock of the sender's machine. */
  readonly wallMs?: number | undefined;
  /** The sender's monotonic clock. */
  readonly sentMs?: number | undefined;
  /** The last `sentMs` that the sender has received on this stream, or 0. */
  readonly echoMs?: number | undefined;
}

export interface DiskReport {
  /** The age of the oldest storage operation in progress. */
  readonly pendingMs: number;
  /** Names the stuck storage if that is the only reason for `wantFence`. Otherwise empty. */
  readonly stuck: string;
  /** The slowest recent operation. Absent unless a test write has just succeeded. */
  readonly slowestMs?: number | undefined;
}

export type ControllerUp =
  | Heartbeat
  | {
      readonly type: "request";
      /** Correlates the reply; counts up per stream. */
      readonly id: number;
      readonly name: ControllerRequestName;
      readonly body: unknown;
      readonly timeoutMs: number;
    };

export type ControllerDown =
  | (ClockStamp & {
      /** Answers each heartbeat; also sent at once when this voter becomes or ceases to be active. */
      readonly type: "status";
      /** Whether this voter is the active controller and has caught up with its term. */
      readonly active: boolean;
      /** The Raft leader that this voter knows, or -1 if unknown. */
      readonly leaderId: BrokerId;
      readonly term: Term;
      /** The broker's state as the active controller sees it. Meaningless from any other voter. */
      readonly fenced: boolean;
      readonly registered: boolean;
      readonly mayShutDown: boolean;
      /** Some broker's disk is slow, so each broker should time a test write for comparison. */
      readonly probeDisk?: boolean;
      /** The controller plans or runs a repair, and needs a `report-storage` request. */
      readonly reportStorage?: boolean;
      /** All brokers that are set aside. Only the active controller sends it. */
      readonly setAside?: readonly SetAsideBroker[];
    })
  | {
      readonly type: "reply";
      readonly id: number;
      readonly body: unknown;
      readonly error: ItemError | null;
    };

export interface ControllerChannel {
  readonly up: ControllerUp;
  readonly down: ControllerDown;
}
