/** One stream of the `transactions` channel, on the side that opened it. It is not used after it ends. */
import { NONE } from "../../../core/model/ids.ts";
import type {
  MarkerResult,
  TransactionAnswers,
  Verification,
  VerifyPartition,
  WriteMarker,
} from "../../../core/replica/transaction-messages.ts";
import type { TransactionsUp } from "../../../core/replica/transaction-stream.ts";
import type { PeerStream } from "../../../ports/peer-network.ts";
import type { Ports } from "../../../ports/ports.ts";
import { type LinkOptions, unreachable } from "../../links/broker-links.ts";
import { UnansweredCalls } from "../../links/unanswered-calls.ts";
import { TurnBatch } from "./turn-batch.ts";

export interface PeerLinkOptions extends LinkOptions {
  readonly incarnationId: string;
  readonly streamNumber: number;
}

type Question = (VerifyPartition | WriteMarker) & { readonly id: number };

export class PeerLink {
  readonly #options: PeerLinkOptions;
  readonly #stream: PeerStream<TransactionsUp, TransactionAnswers>;
  readonly #outgoing = new TurnBatch<Question>((questions) => this.#send(questions));
  readonly #calls: UnansweredCalls<Verification>;

  constructor(ports: Ports, options: PeerLinkOptions) {
    this.#calls = new UnansweredCalls(ports, (reason) => this.end(reason));
    this.#options = options;
    this.#stream = ports.network.open(options.address, "transactions");
    this.#stream.onEnd = (reason) => this.end(reason);
    this.#stream.onMessage = ({ markers, verifications }) => {
      for (const { id, error, coordinatorEpoch } of verifications) {
        this.#calls.settle(id, { error, coordinatorEpoch });
      }
      for (const { id, error } of markers)
        this.#calls.settle(id, { error, coordinatorEpoch: NONE });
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
    this.#options.onEnd();
    const error = unreachable(this.#options.brokerId, reason);
    this.#calls.end({ error, coordinatorEpoch: NONE });
  }

  #ask(question: VerifyPartition | WriteMarker): Promise<Verification> {
    return this.#calls.add((id) => this.#outgoing.add({ ...question, id }));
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
}
