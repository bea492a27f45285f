/** One stream of the `transactions` channel, on the side that opened it. It is not used after it ends. */
import type { ItemError } from "../../metadata/commands.ts";
import { type BrokerId, NONE } from "../../model/ids.ts";
import type { Timer } from "../../ports/clock.ts";
import type { PeerAddress, PeerStream } from "../../ports/peer-network.ts";
import type { Ports } from "../../ports/ports.ts";
import type {
  MarkerResult,
  TransactionAnswers,
  Verification,
  VerifyPartition,
  WriteMarker,
} from "../../replica/transaction-messages.ts";
import type { TransactionsUp } from "../../replica/transaction-stream.ts";
import { TurnBatch } from "./turn-batch.ts";

export interface PeerLinkOptions {
  readonly brokerId: BrokerId;
  readonly address: PeerAddress;
  readonly incarnationId: string;
  readonly streamNumber: number;
  readonly onEnd: () => void;
}

interface Waiting {
  readonly sentMs: number;
  readonly resolve: (answer: Verification) => void;
}

type Question = (VerifyPartition | WriteMarker) & { readonly id: number };

/** Longer than a healthy broker takes to answer or refuse any question. */
const SILENCE_MS = 15_000;

export class PeerLink {
  readonly #ports: Ports;
  readonly #options: PeerLinkOptions;
  readonly #stream: PeerStream<TransactionsUp, TransactionAnswers>;
  readonly #outgoing = new TurnBatch<Question>((questions) => this.#send(questions));
  /** By id, oldest first. */
  readonly #waiting = new Map<number, Waiting>();
  #nextId = 0;
  #timer: Timer | undefined;

  constructor(ports: Ports, options: PeerLinkOptions) {
    this.#ports = ports;
    this.#options = options;
    this.#stream = ports.network.open(options.address, "transactions");
    this.#stream.onEnd = (reason) => this.end(reason);
    this.#stream.onMessage = ({ markers, verifications }) => {
      for (const { id, error, coordinatorEpoch } of verifications) {
        this.#settle(id, { error, coordinatorEpoch });
      }
      for (const { id, error } of markers) this.#settle(id, { error, coordinatorEpoch: NONE });
    };
  }

  verify(request: VerifyPartition): Promise<Verification> {
    return this.#ask(request);
  }

  writeMarker(marker: WriteMarker): Promise<MarkerResult> {
    return this.#ask(marker);
  }

  /** Questions without an answer get BROKER_NOT_AVAILABLE. */
  end(reason: string): void {
    this.#stream.close();
    this.#timer?.cancel();
    this.#options.onEnd();
    const error = unreachable(this.#options.brokerId, reason);
    for (const id of [...this.#waiting.keys()]) this.#settle(id, { error, coordinatorEpoch: NONE });
  }

  #ask(question: VerifyPartition | WriteMarker): Promise<Verification> {
    return new Promise((resolve) => {
      const id = this.#nextId++;
      this.#waiting.set(id, { sentMs: this.#ports.clock.monotonicMs(), resolve });
      if (this.#timer === undefined) this.#watchSilence();
      this.#outgoing.add({ ...question, id });
    });
  }

  #send(questions: readonly Question[]): void {
    const { incarnationId, streamNumber } = this.#options;
    this.#stream.send({
      incarnationId,
      streamNumber,
      verifications: questions.filter((question) => "add" in question),
      markers: questions.filter((question) => "commit" in question),
    });
  }

  #settle(id: number, answer: Verification): void {
    this.#waiting.get(id)?.resolve(answer);
    this.#waiting.delete(id);
  }

  /** All questions share one timer, which follows the oldest. */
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

export function unreachable(brokerId: BrokerId, reason: string): ItemError {
  return { code: "BROKER_NOT_AVAILABLE", message: `broker ${brokerId} is unreachable: ${reason}` };
}
