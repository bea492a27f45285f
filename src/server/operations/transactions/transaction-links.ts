/** The `transactions` channel. It carries verifications to coordinators, and markers to leaders. */

import { type BrokerId, NONE } from "../../../core/model/ids.ts";
import type {
  MarkerResult,
  Verification,
  VerifyPartition,
  WriteMarker,
} from "../../../core/replica/transaction-messages.ts";
import type { Ports } from "../../../ports/ports.ts";
import type { MarkerTransport } from "../../coordinator/transactions/partition-links.ts";
import { CallChannel, type Peers } from "../../links/call-channel.ts";
import { MessageBatch } from "../../links/message-batch.ts";
import { type LocalAnswers, MESSAGE_ITEMS_COUNT } from "./peer-server.ts";

export interface TransactionLinksOptions extends Peers {
  readonly incarnationId: string;
  readonly local: LocalAnswers;
}

type Question = VerifyPartition | WriteMarker;

export class TransactionLinks implements MarkerTransport {
  readonly #channel: CallChannel<"transactions", Question, Verification | MarkerResult>;
  #streamsCount = 0;

  constructor(ports: Ports, { incarnationId, local, ...peers }: TransactionLinksOptions) {
    this.#channel = new CallChannel(ports, peers, {
      channel: "transactions",
      sender: (send) => {
        const streamNumber = ++this.#streamsCount;
        const outgoing = new MessageBatch<Question & { id: number }>(MESSAGE_ITEMS_COUNT, (all) =>
          send({
            incarnationId,
            streamNumber,
            verifications: all.filter((question) => "add" in question),
            markers: all.filter((question) => "commit" in question),
          }),
        );
        return (id, question) => outgoing.add({ ...question, id });
      },
      receive: ({ markers, verifications }, settle) => {
        for (const { id, error, coordinatorEpoch } of verifications) {
          settle(id, { error, coordinatorEpoch });
        }
        for (const { id, error } of markers) settle(id, { error, coordinatorEpoch: NONE });
      },
      unanswered: (error) => ({ error, coordinatorEpoch: NONE }),
      answerHere: (question) =>
        "add" in question ? local.verifyPartition(question) : local.writeMarker(question),
    });
  }

  verify(coordinator: BrokerId, request: VerifyPartition): Promise<Verification> {
    return this.#channel.call(coordinator, request) as Promise<Verification>;
  }

  writeMarker(leader: BrokerId, marker: WriteMarker): Promise<MarkerResult> {
    return this.#channel.call(leader, marker);
  }

  onMetadata(): void {
    this.#channel.onMetadata();
  }

  close(): void {
    this.#channel.close();
  }
}
