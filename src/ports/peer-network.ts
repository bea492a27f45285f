/**
 * Streams between brokers: bidirectional, ordered within a stream, with whole messages. A stream
 * ends once, and both sides are notified if the network allows it. Neither side may change a
 * message after sending or receiving it.
 */

import type { ControllerChannel } from "../core/metadata/session-messages.ts";
import type { QueuesDown, QueuesUp } from "../core/queue/messages.ts";
import type { RaftStreamMessage } from "../core/raft/messages.ts";
import type { ReplicationDown, ReplicationUp } from "../core/replica/messages.ts";
import type { OffsetsAnswer, OffsetsQuestion } from "../core/replica/offsets-messages.ts";
import type { SharesDown, SharesUp } from "../core/replica/share-messages.ts";
import type { TransactionAnswers } from "../core/replica/transaction-messages.ts";
import type { TransactionsUp } from "../core/replica/transaction-stream.ts";
import type { BackupDown, BackupUp } from "../core/tier/backup-messages.ts";
import type { GatewayDown, GatewayUp } from "./gateway-messages.ts";

/** The message types of each channel. `up` is sent by the side that opened the stream. */
export interface PeerChannels {
  /** Raft messages, one way each: every pair of voters has two streams. */
  readonly raft: { readonly up: RaftStreamMessage; readonly down: RaftStreamMessage };
  /** Opened by the follower; carries all partitions that it fetches from this leader. */
  readonly replication: { readonly up: ReplicationUp; readonly down: ReplicationDown };
  /** Opened by every broker to every voter: registration, heartbeats, controller requests. */
  readonly controller: ControllerChannel;
  /** Opened by a group coordinator to a leader, to query the offsets of its logs. */
  readonly offsets: { readonly up: OffsetsQuestion; readonly down: OffsetsAnswer };
  /** Opened by a leader to verify a transaction's first write, or by a coordinator to send markers. */
  readonly transactions: { readonly up: TransactionsUp; readonly down: TransactionAnswers };
  /** Opened by a leader, to store a share partition's state, or to produce dead letters or scheduled records. */
  readonly shares: { readonly up: SharesUp; readonly down: SharesDown };
  /** Opened by the active controller for one backup, to make the cut and have it uploaded. */
  readonly backup: { readonly up: BackupUp; readonly down: BackupDown };
  /** Opened by a coordinator to inspect share partitions, or to a coordinator for their start offsets. */
  readonly queues: { readonly up: QueuesUp; readonly down: QueuesDown };
  /** One call on behalf of a client. It has its own connections, so that it cannot delay Raft. */
  readonly gateway: { readonly up: GatewayUp; readonly down: GatewayDown };
}
export type PeerChannel = keyof PeerChannels;

export interface PeerAddress {
  readonly host: string;
  readonly port: number;
}

export interface PeerStream<Out, In> {
  /**
   * Queues a message. Returns false if the send window is full: the caller must then wait for
   * `onDrain` before sending bulk data, but may still send control messages. After the stream has
   * ended, it does nothing and returns false.
   */
  send(message: Out): boolean;
  /** Ends the stream. Idempotent; `onEnd` of this side is then not called. */
  close(): void;
  /** Must be set in the current turn, or messages are lost. */
  onMessage: (message: In) => void;
  onDrain: () => void;
  /** Called when a part of a replication message arrives. On a slow link, the whole takes long. */
  onProgress?: () => void;
  /** Called once, when the peer closes the stream or the connection breaks or cannot be made. */
  onEnd: (reason: string) => void;
}

export interface PeerNetwork {
  /** Opens a stream; a failure to connect comes as `onEnd`. Messages may be sent at once. */
  open<Channel extends PeerChannel>(
    to: PeerAddress,
    channel: Channel,
  ): PeerStream<PeerChannels[Channel]["up"], PeerChannels[Channel]["down"]>;

  /** Starts to serve; the handlers get every incoming stream. Rejects with PORT_IN_USE. */
  listen(address: PeerAddress, handlers: PeerHandlers): Promise<PeerListener>;

  /** From now on, a stream ends at the first message of a peer whose certificate has one of these ids. */
  refuse?(brokerIds: ReadonlySet<number>): void;
}

type PeerHandler<Channel extends PeerChannel> = (
  stream: PeerStream<PeerChannels[Channel]["down"], PeerChannels[Channel]["up"]>,
) => void;

export type PeerHandlers = {
  readonly [Channel in Exclude<PeerChannel, "gateway">]: PeerHandler<Channel>;
} & {
  /** Added by the process, because the client API that it serves lies above the broker. */
  readonly gateway?: PeerHandler<"gateway">;
};

export interface PeerListener {
  /** The bound address. If port 0 was requested, this has the assigned port. */
  readonly address: PeerAddress;
  close(): Promise<void>;
}
