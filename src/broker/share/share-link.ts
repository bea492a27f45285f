/** One stream of the `shares` channel, on the side that opened it. It is not used after it ends. */
import { refusedState } from "../../group/share/states.ts";
import type { BrokerId } from "../../model/ids.ts";
import type { ShareStateReadResult } from "../../model/share-state.ts";
import type { Timer } from "../../ports/clock.ts";
import type { PeerAddress, PeerStream } from "../../ports/peer-network.ts";
import type { Ports } from "../../ports/ports.ts";
import type { ShareCall, SharesDown, SharesUp } from "../../replica/share-messages.ts";
import { unreachable } from "../transactions/peer-link.ts";
import { ShareMessageBatch } from "./share-message-batch.ts";

export interface ShareLinkOptions {
  readonly brokerId: BrokerId;
  readonly address: PeerAddress;
  readonly onEnd: () => void;
}

interface Waiting {
  readonly sentMs: number;
  readonly resolve: (result: ShareStateReadResult) => void;
}

/** Longer than a healthy broker takes to answer or refuse any call. */
const SILENCE_MS = 15_000;

export class ShareLink {
  readonly #ports: Ports;
  readonly #options: ShareLinkOptions;
  readonly #stream: PeerStream<SharesUp, SharesDown>;
  readonly #outgoing = new ShareMessageBatch<SharesUp["calls"][number]>((calls) =>
    this.#stream.send({ calls }),
  );
  /** By id, oldest first. */
  readonly #waiting = new Map<number, Waiting>();
  #nextId = 0;
  #timer: Timer | undefined;

  constructor(ports: Ports, options: ShareLinkOptions) {
    this.#ports = ports;
    this.#options = options;
    this.#stream = ports.network.open(options.address, "shares");
    this.#stream.onEnd = (reason) => this.end(reason);
    this.#stream.onMessage = ({ answers }) => {
      for (const { id, result } of answers) {
        this.#waiting.get(id)?.resolve(result);
        this.#waiting.delete(id);
      }
    };
  }

  call(call: ShareCall): Promise<ShareStateReadResult> {
    return new Promise((resolve) => {
      const id = this.#nextId++;
      this.#waiting.set(id, { sentMs: this.#ports.clock.monotonicMs(), resolve });
      if (this.#timer === undefined) this.#watchSilence();
      this.#outgoing.add({ id, call }, call);
    });
  }

  /** Calls without an answer get BROKER_NOT_AVAILABLE. */
  end(reason: string): void {
    this.#stream.close();
    this.#timer?.cancel();
    this.#options.onEnd();
    const result = refusedState(unreachable(this.#options.brokerId, reason));
    for (const { resolve } of this.#waiting.values()) resolve(result);
    this.#waiting.clear();
  }

  /** All calls share one timer, which follows the oldest. */
  #watchSilence(): void {
    this.#timer = undefined;
    const [oldest] = this.#waiting.values();
    if (oldest === undefined) return;
    const { clock, timers } = this.#ports;
    const leftMs = oldest.sentMs + SILENCE_MS - clock.monotonicMs();
    if (leftMs <= 0) this.end(`it did not answer within ${SILENCE_MS} ms`);
    else this.#timer = timers.after(leftMs, () => this.#watchSilence());
  }
}
