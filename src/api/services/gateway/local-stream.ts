/** A peer stream within one process, for calls that the gateway's own broker answers. */
import type { PeerStream } from "../../../ports/peer-network.ts";

/** Returns the two ends. As on a network, nothing is delivered in the turn in which it was sent. */
export function localStream<Up, Down>(): readonly [PeerStream<Up, Down>, PeerStream<Down, Up>] {
  const opener = new LocalEnd<Up, Down>();
  const acceptor = new LocalEnd<Down, Up>();
  opener.peer = acceptor;
  acceptor.peer = opener;
  return [opener, acceptor];
}

/** Has no send window, because the protocols on it limit what is in flight. */
class LocalEnd<Out, In> implements PeerStream<Out, In> {
  onMessage: (message: In) => void = () => {};
  onDrain: () => void = () => {};
  onEnd: (reason: string) => void = () => {};
  peer: LocalEnd<In, Out> | undefined;
  #open = true;

  send(message: Out): boolean {
    if (this.#open) this.#deliver((peer) => peer.onMessage(message));
    return this.#open;
  }

  close(): void {
    if (!this.#open) return;
    this.#open = false;
    this.#deliver((peer) => {
      peer.#open = false;
      peer.onEnd("the peer ended the stream");
    });
  }

  #deliver(event: (peer: LocalEnd<In, Out>) => void): void {
    const { peer } = this;
    setImmediate(() => {
      if (peer === undefined) return;
      if (peer.#open) event(peer);
    });
  }
}
