/** One link to each other broker on one channel, opened on first use. */
import type { ItemError } from "../../core/metadata/commands.ts";
import type { MetadataImage } from "../../core/metadata/image.ts";
import type { BrokerId } from "../../core/model/ids.ts";
import type { PeerAddress } from "../../ports/peer-network.ts";

export interface BrokerLinksOptions {
  readonly image: () => MetadataImage;
  readonly interBrokerListenerName: string;
}

export interface LinkOptions {
  readonly brokerId: BrokerId;
  readonly address: PeerAddress;
  readonly onEnd: () => void;
}

export class BrokerLinks<Link extends { end(reason: string): void }> {
  readonly #options: BrokerLinksOptions;
  readonly #open: (options: LinkOptions) => Link;
  readonly #links = new Map<BrokerId, Link>();
  #closed = false;

  constructor(options: BrokerLinksOptions, open: (options: LinkOptions) => Link) {
    this.#options = options;
    this.#open = open;
  }

  to(brokerId: BrokerId): Link | ItemError {
    const known = this.#links.get(brokerId);
    if (known !== undefined) return known;
    if (this.#closed) return unreachable(brokerId, "this broker is shutting down");
    const { image, interBrokerListenerName } = this.#options;
    const endpoint = image()
      .brokers.get(brokerId)
      ?.endpoints.find(({ name }) => name === interBrokerListenerName);
    if (endpoint === undefined) {
      return unreachable(brokerId, `it has no listener ${interBrokerListenerName}`);
    }
    const link = this.#open({
      brokerId,
      address: { host: endpoint.host, port: endpoint.port },
      onEnd: () => this.#links.delete(brokerId),
    });
    this.#links.set(brokerId, link);
    return link;
  }

  /** A fenced broker may never answer, and its partitions have other leaders by then. */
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
}

export function unreachable(brokerId: BrokerId, reason: string): ItemError {
  return { code: "BROKER_NOT_AVAILABLE", message: `broker ${brokerId} is unreachable: ${reason}` };
}
