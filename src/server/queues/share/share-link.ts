/** One stream of the `shares` channel, on the side that opened it. It is not used after it ends. */
import { refusedState } from "../../../core/group/share/states.ts";
import type { ShareStateReadResult } from "../../../core/model/share-state.ts";
import type { ShareCall, SharesDown, SharesUp } from "../../../core/replica/share-messages.ts";
import type { PeerStream } from "../../../ports/peer-network.ts";
import type { Ports } from "../../../ports/ports.ts";
import { type LinkOptions, unreachable } from "../../links/broker-links.ts";
import { UnansweredCalls } from "../../links/unanswered-calls.ts";
import { ShareMessageBatch } from "./share-message-batch.ts";

export class ShareLink {
  readonly #options: LinkOptions;
  readonly #stream: PeerStream<SharesUp, SharesDown>;
  readonly #outgoing = new ShareMessageBatch<SharesUp["calls"][number]>((calls) =>
    this.#stream.send({ calls }),
  );
  readonly #calls: UnansweredCalls<ShareStateReadResult>;

  constructor(ports: Ports, options: LinkOptions) {
    this.#calls = new UnansweredCalls(ports, (reason) => this.end(reason));
    this.#options = options;
    this.#stream = ports.network.open(options.address, "shares");
    this.#stream.onEnd = (reason) => this.end(reason);
    this.#stream.onMessage = ({ answers }) => {
      for (const { id, result } of answers) this.#calls.settle(id, result);
    };
  }

  call(call: ShareCall): Promise<ShareStateReadResult> {
    return this.#calls.add((id) => this.#outgoing.add({ id, call }, call));
  }

  /** Calls without an answer get BROKER_NOT_AVAILABLE. */
  end(reason: string): void {
    this.#stream.close();
    this.#options.onEnd();
    this.#calls.end(refusedState(unreachable(this.#options.brokerId, reason)));
  }
}
