/**
 * Carries verifications to coordinators and markers to leaders. It keeps one stream to each broker, and
 * calls this broker directly. No call rejects, and none is retried here.
 */

import { type BrokerId, NONE } from "../../../core/model/ids.ts";
import type {
  MarkerResult,
  Verification,
  VerifyPartition,
  WriteMarker,
} from "../../../core/replica/transaction-messages.ts";
import type { Ports } from "../../../ports/ports.ts";
import type { MarkerTransport } from "../../coordinator/transactions/partition-links.ts";
import { BrokerLinks, type BrokerLinksOptions } from "../../links/broker-links.ts";
import { PeerLink } from "./peer-link.ts";
import type { LocalAnswers } from "./peer-server.ts";

export interface TransactionLinksOptions extends BrokerLinksOptions {
  readonly self: BrokerId;
  readonly incarnationId: string;
  readonly local: LocalAnswers;
}

export class TransactionLinks implements MarkerTransport {
  readonly #options: TransactionLinksOptions;
  readonly #links: BrokerLinks<PeerLink>;
  #streamsCount = 0;

  constructor(ports: Ports, options: TransactionLinksOptions) {
    this.#options = options;
    this.#links = new BrokerLinks(options, (link) => {
      const { incarnationId } = options;
      return new PeerLink(ports, { ...link, incarnationId, streamNumber: ++this.#streamsCount });
    });
  }

  verify(coordinator: BrokerId, request: VerifyPartition): Promise<Verification> {
    if (coordinator === this.#options.self) return this.#options.local.verifyPartition(request);
    const link = this.#links.to(coordinator);
    if (link instanceof PeerLink) return link.verify(request);
    return Promise.resolve({ error: link, coordinatorEpoch: NONE });
  }

  writeMarker(leader: BrokerId, marker: WriteMarker): Promise<MarkerResult> {
    if (leader === this.#options.self) return this.#options.local.writeMarker(marker);
    const link = this.#links.to(leader);
    return link instanceof PeerLink ? link.writeMarker(marker) : Promise.resolve({ error: link });
  }

  onMetadata(): void {
    this.#links.onMetadata();
  }

  close(): void {
    this.#links.close();
  }
}
