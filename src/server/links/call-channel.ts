/**
 * Calls to brokers on one channel. It opens one stream to each other broker on first use, and calls
 * this broker directly. A call to another broker never rejects, and is not retried here.
 */
import type { ItemError } from "../../core/metadata/commands.ts";
import type { MetadataImage } from "../../core/metadata/image.ts";
import { endpointOf } from "../../core/metadata/image.ts";
import type { BrokerId } from "../../core/model/ids.ts";
import type { PeerChannel, PeerChannels } from "../../ports/peer-network.ts";
import type { Ports } from "../../ports/ports.ts";
import { UnansweredCalls } from "./unanswered-calls.ts";

export interface Peers {
  readonly self: BrokerId;
  readonly image: () => MetadataImage;
  readonly interBrokerListenerName: string;
}

/** How calls and their results map to the messages of a channel. */
export interface CallProtocol<Name extends PeerChannel, Call, Result> {
  readonly channel: Name;
  /** Called once for each stream. The returned function may put several calls into one message. */
  sender(send: (message: PeerChannels[Name]["up"]) => void): (id: number, call: Call) => void;
  receive(message: PeerChannels[Name]["down"], settle: (id: number, result: Result) => void): void;
  /** The result of a call that got no answer. The other broker may have executed it. */
  unanswered(error: ItemError): Result;
  answerHere(call: Call): Promise<Result>;
}

interface Link<Call, Result> {
  call(call: Call): Promise<Result>;
  end(reason: string): void;
}

const SHUTTING_DOWN = "this broker is shutting down";

export class CallChannel<Name extends PeerChannel, Call, Result> {
  readonly #ports: Ports;
  readonly #peers: Peers;
  readonly #protocol: CallProtocol<Name, Call, Result>;
  readonly #links = new Map<BrokerId, Link<Call, Result>>();
  #closed = false;

  constructor(ports: Ports, peers: Peers, protocol: CallProtocol<Name, Call, Result>) {
    this.#ports = ports;
    this.#peers = peers;
    this.#protocol = protocol;
  }

  call(brokerId: BrokerId, call: Call): Promise<Result> {
    if (brokerId === this.#peers.self) return this.#protocol.answerHere(call);
    const link = this.#links.get(brokerId) ?? this.#open(brokerId);
    if (typeof link === "string") return Promise.resolve(this.#unreachable(brokerId, link));
    return link.call(call);
  }

  /** A fenced broker may never answer, and its partitions have other leaders by then. */
  onMetadata(): void {
    const { brokers } = this.#peers.image();
    for (const [brokerId, link] of [...this.#links]) {
      if (brokers.get(brokerId)?.fenced !== false) link.end("it is fenced");
    }
  }

  close(): void {
    this.#closed = true;
    for (const link of [...this.#links.values()]) link.end(SHUTTING_DOWN);
  }

  /** Returns the new link, or the reason why there is none. */
  #open(brokerId: BrokerId): Link<Call, Result> | string {
    if (this.#closed) return SHUTTING_DOWN;
    const { image, interBrokerListenerName } = this.#peers;
    const endpoint = endpointOf(image().brokers.get(brokerId), interBrokerListenerName);
    if (endpoint === undefined) return `it has no listener ${interBrokerListenerName}`;
    const { host, port } = endpoint;
    const stream = this.#ports.network.open({ host, port }, this.#protocol.channel);
    const end = (reason: string): void => {
      stream.close();
      this.#links.delete(brokerId);
      calls.end(this.#unreachable(brokerId, reason));
    };
    const calls = new UnansweredCalls<Result>(this.#ports, end);
    const settle = (id: number, result: Result): void => calls.settle(id, result);
    stream.onEnd = end;
    stream.onMessage = (message) => this.#protocol.receive(message, settle);
    const send = this.#protocol.sender((message) => stream.send(message));
    const link: Link<Call, Result> = { end, call: (call) => calls.add((id) => send(id, call)) };
    this.#links.set(brokerId, link);
    return link;
  }

  #unreachable(brokerId: BrokerId, reason: string): Result {
    const message = `broker ${brokerId} is unreachable: ${reason}`;
    return this.#protocol.unanswered({ code: "BROKER_NOT_AVAILABLE", message });
  }
}
