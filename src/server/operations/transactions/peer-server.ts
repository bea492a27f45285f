/** Serves the streams of the `transactions` channel that other brokers open. */

import type {
  MarkerResult,
  TransactionAnswers,
  Verification,
  VerifyPartition,
  WriteMarker,
} from "../../../core/replica/transaction-messages.ts";
import type { TransactionsUp } from "../../../core/replica/transaction-stream.ts";
import type { PeerStream } from "../../../ports/peer-network.ts";
import { MessageBatch } from "../../links/message-batch.ts";

/** What this broker answers, as a coordinator and as a leader. Neither call rejects. */
export interface LocalAnswers {
  verifyPartition(request: VerifyPartition): Promise<Verification>;
  writeMarker(marker: WriteMarker): Promise<MarkerResult>;
}

type Answer = (Verification | MarkerResult) & { readonly id: number };

/** Keeps a message far below the size limit: a transactional id has at most 32 KiB. */
export const MESSAGE_ITEMS_COUNT = 256;
/** Each restart of a peer adds a sender, and the oldest are forgotten. */
const SENDERS_COUNT = 1_024;

export class PeerServer {
  readonly #local: LocalAnswers;
  /** The highest stream number of each sender, by its incarnation. */
  readonly #newestStreams = new Map<string, number>();

  constructor(local: LocalAnswers) {
    this.#local = local;
  }

  accept(stream: PeerStream<TransactionAnswers, TransactionsUp>): void {
    const answers = new MessageBatch<Answer>(MESSAGE_ITEMS_COUNT, (all) =>
      stream.send({
        verifications: all.filter(isVerification),
        markers: all.filter((answer) => !isVerification(answer)),
      }),
    );
    stream.onMessage = (message) => {
      if (!this.#isNewest(message)) {
        stream.close();
        return;
      }
      for (const { id, ...marker } of message.markers) {
        void this.#local.writeMarker(marker).then(({ error }) => answers.add({ id, error }));
      }
      for (const { id, ...request } of message.verifications) {
        void this.#local.verifyPartition(request).then((answer) => answers.add({ ...answer, id }));
      }
    };
  }

  #isNewest({ incarnationId, streamNumber }: TransactionsUp): boolean {
    const newest = this.#newestStreams;
    if (streamNumber < (newest.get(incarnationId) ?? 0)) return false;
    newest.set(incarnationId, streamNumber);
    if (newest.size > SENDERS_COUNT) newest.delete(newest.keys().next().value as string);
    return true;
  }
}

function isVerification(answer: Answer): answer is Verification & Answer {
  return "coordinatorEpoch" in answer;
}
