/**
 * Client connections as the Kafka listener sees them: ordered, bidirectional byte streams that end
 * once. Implemented by TCP and by the simulator's network.
 */
import type { Piece } from "../core/base/file-range.ts";
import type { VerifiedCertificate } from "../core/model/certificate.ts";
import type { PeerAddress } from "./peer-network.ts";

export interface ByteStream {
  /** The client's IP address, never a host name. */
  readonly remoteHost: string;
  readonly remotePort: number;
  /** Set if the client has proved its identity in a TLS handshake. */
  readonly certificate?: VerifiedCertificate | undefined;
  /** Bytes written that the network has not taken yet. */
  readonly queuedBytes: number;
  /** Grows while the network takes a long write, which `queuedBytes` may count whole until its end. */
  readonly sentBytes?: number;
  /** Whether `write` takes file ranges. */
  readonly sendsFiles?: boolean;
  /**
   * Queues chunks, which the caller must not change until `onSent` is called. That may never happen.
   * Writes from one turn of the event loop are sent together. Does nothing after the stream has ended.
   */
  write(chunks: readonly Piece[], onSent?: () => void): void;
  /**
   * Stops `onData` until `resume`, except for data already in flight. Both calls are idempotent.
   */
  pause(): void;
  resume(): void;
  /** Sends what is queued, then ends the stream. Idempotent; `onEnd` is still called. */
  end(): void;
  /** Ends the stream at once, whatever is queued. Idempotent; `onEnd` is still called. */
  destroy(): void;
  /** Must be set in the current turn, or bytes are lost. The receiver may keep the chunk. */
  onData: (chunk: Uint8Array) => void;
  /**
   * Where the receiver wants the next bytes, if it has a place for them. The stream may receive
   * them there and pass a view of that place to `onData`, which saves a copy.
   */
  nextBuffer?: () => Uint8Array | undefined;
  /** Called after `queuedBytes` was large and has fallen to 0. */
  onDrain: () => void;
  /** Called once, whichever side ended the stream. */
  onEnd: (reason: string) => void;
}

export interface ByteListener {
  /** The bound address. If port 0 was requested, this has the assigned port. */
  readonly address: PeerAddress;
  /** Stops accepting connections and leaves open streams alone. Resolves when the port is free. */
  close(): Promise<void>;
}

export interface ByteStreams {
  /**
   * An empty host listens on every interface. Rejects with PORT_IN_USE, or with INVALID_CONFIG if
   * the address does not belong to this machine. The name of the listener selects its TLS settings.
   */
  listen(
    address: PeerAddress & { readonly name?: string },
    onStream: (stream: ByteStream) => void,
  ): Promise<ByteListener>;
}
