/**
 * A follower's calls to its leaders. A call runs on the event loop, where small messages arrive
 * soonest, and on a thread while it carries bulk data. A socket cannot change threads, so the call
 * ends with STREAM_MOVED and the follower opens the next one.
 */

import { STREAM_MOVED } from "../../core/replica/messages.ts";
import type { Clock } from "../../ports/clock.ts";
import type { Logger } from "../../ports/logger.ts";
import type { PeerAddress } from "../../ports/peer-network.ts";
import { type Call, connectCall } from "../grpc/direct-call.ts";
import type { PeerTls } from "../tls/peer-tls.ts";
import { BulkDetector } from "./bulk-detector.ts";
import type { CallSettings, ThreadedCall } from "./call-thread.ts";
import { type CallEvents, ThreadedCalls } from "./threaded-calls.ts";

export class ReplicationCalls {
  readonly #settings: CallSettings;
  readonly #logger: Logger;
  readonly #clock: Clock;
  readonly #thread: ThreadedCalls;
  readonly #calls = new Set<Call>();
  /** Set only during `onEnd` of a call that moves to the thread. Any failure leads back to the loop. */
  #moving: ThreadedCall | undefined;

  constructor(settings: CallSettings, logger: Logger, clock: Clock) {
    this.#settings = settings;
    this.#logger = logger;
    this.#clock = clock;
    this.#thread = new ThreadedCalls(logger);
  }

  connect<In>(to: PeerAddress, tls: PeerTls | undefined, events: CallEvents<In>): Call {
    const settings = this.#settings;
    const threaded = this.#moving?.to === to ? this.#moving : undefined;
    const socket = threaded ? undefined : tls?.connect(to);
    const detector = new BulkDetector(threaded !== undefined, this.#clock.monotonicMs());
    let hasMoved = false;
    const move = (next: ThreadedCall | undefined): void => {
      hasMoved = true;
      this.#logger.debug("a replication stream changes threads", { ...to, bulk: !threaded });
      this.#moving = next;
      events.onEnd(STREAM_MOVED);
      this.#moving = undefined;
    };
    const watched: CallEvents<In> = {
      onEnd: events.onEnd,
      decode: (bytes) => {
        detector.onMessage(bytes.length, this.#clock.monotonicMs());
        return events.decode(bytes);
      },
      onMessage: (message) => {
        if (hasMoved) return;
        if (threaded?.peer && !tls?.isCurrent(threaded.peer)) return move(undefined);
        events.onMessage(message);
        if (threaded && !detector.isBulk) move(undefined);
        if (!threaded && detector.isBulk && this.#thread.prepare()) {
          move({ to, settings, peer: socket && tls?.pin(socket) });
        }
      },
    };
    const call = threaded
      ? this.#thread.connect(threaded, watched)
      : connectCall(to, { socket, ...settings, ...watched });
    this.#calls.add(call);
    void call.closed.then(() => this.#calls.delete(call));
    return call;
  }

  close(): void {
    for (const call of this.#calls) call.cancel();
    this.#thread.stop();
  }
}
