/** What the simulated network reports to its observers. */
import type { PeerChannel } from "../../../ports/peer-network.ts";
import type { Incarnation } from "../sim-node.ts";

export interface SentMessage {
  readonly from: Incarnation;
  /** Undefined while the connection is being made. */
  readonly to: string;
  readonly channel: PeerChannel;
  readonly message: unknown;
  /** Stands for the stream: the same object for all its messages, in both directions. */
  readonly stream: object;
}

export interface DeliveredMessage {
  readonly to: Incarnation;
  readonly from: string;
  readonly channel: PeerChannel;
  readonly message: unknown;
  /** As in `SentMessage`. */
  readonly stream: object;
}

/** One end of a stream; the other may still believe in it. */
export interface StreamOfProcess {
  readonly incarnation: Incarnation;
  readonly peer: string;
  readonly channel: PeerChannel;
  readonly stream: object;
}
