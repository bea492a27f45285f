/**
 * Carries verifications to coordinators and markers to leaders. It keeps one stream to each broker, and
 * calls this broker directly. No call rejects, and none is retried here.
 */
import type { MarkerTransport } from "../../coordinator/transactions/partition-links.ts";
import type { ItemError } from "../../metadata/commands.ts";
import type { MetadataImage } from "../../metadata/image.ts";
import { type BrokerId, NONE } from "../../model/ids.ts";
import type { Ports } from "../../ports/ports.ts";
import type {
  MarkerResult,
  Verification,
  VerifyPartition,
  WriteMarker,
} from "../../replica/transaction-messages.ts";
import { PeerLink, unreachable } from "./peer-link.ts";
import type { LocalAnswers } from "./peer-server.ts";

export interface TransactionLinksOptions {
  readonly self: BrokerId;
  readonly incarnationId: string;
  readonly image: () => MetadataImage;
  readonly interBrokerListenerName: string;
  readonly local: LocalAnswers;
}

export class TransactionLinks implements MarkerTransport {
  readonly #ports: Ports;
  readonly #options: TransactionLinksOptions;
  readonly #links = new Map<BrokerId, PeerLink>();
  #streamsCount = 0;
  #closed = false;

  constructor(ports: Ports, options: TransactionLinksOptions) {
    this.#ports = ports;
    this.#options = options;
  }

  verify(coordinator: BrokerId, request: VerifyPartition): Promise<Verification> {
    if (coordinator === this.#options.self) return this.#options.local.verifyPartition(request);
    const link = this.#linkTo(coordinator);
    if (link instanceof PeerLink) return link.verify(request);
    return Promise.resolve({ error: link, coordinatorEpoch: NONE });
  }

  writeMarker(leader: BrokerId, marker: WriteMarker): Promise<MarkerResult> {
    if (leader === this.#options.self) return this.#options.local.writeMarker(marker);
    const link = this.#linkTo(leader);
    return link instanceof PeerLink ? link.writeMarker(marker) : Promise.resolve({ error: link });
  }

  /** A fenced broker may never answer, and its partitions have other leaders by now. */
  onMetadata(): void {
    const { brokers } = this.#options.image();
    for (const [brokerId, link] of [...this.#links]) {
      if (brokers.get(brokerId)?.fenced !== false) link.end("it is fenced");
    }
  }

  close(): void {
    this.#closed = true;
    for (const link of [...this.#links.values()]) link.end("this broker is shutting down");
  }

  #linkTo(brokerId: BrokerId): PeerLink | ItemError {
    const known = this.#links.get(brokerId);
    if (known !== undefined) return known;
    if (this.#closed) return unreachable(brokerId, "this broker is shutting down");
    const { image, incarnationId, interBrokerListenerName } = this.#options;
    const endpoint = image()
      .brokers.get(brokerId)
      ?.endpoints.find(({ name }) => name === interBrokerListenerName);
    if (endpoint === undefined) {
      return unreachable(brokerId, `it has no listener ${interBrokerListenerName}`);
    }
    const link = new PeerLink(this.#ports, {
      brokerId,
      address: { host: endpoint.host, port: endpoint.port },
      incarnationId,
      streamNumber: ++this.#streamsCount,
      onEnd: () => this.#links.delete(brokerId),
    });
    this.#links.set(brokerId, link);
    return link;
  }
}
