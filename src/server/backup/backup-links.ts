/** The streams of the `backup` channel, on the controller that opens them for one backup. */
import type { ItemError } from "../../core/metadata/commands.ts";
import type { BrokerId } from "../../core/model/ids.ts";
import type { BackupCall, BackupDown, BackupUp } from "../../core/tier/backup-messages.ts";
import type { PeerStream } from "../../ports/peer-network.ts";
import type { Ports } from "../../ports/ports.ts";
import {
  BrokerLinks,
  type BrokerLinksOptions,
  type LinkOptions,
  unreachable,
} from "../links/broker-links.ts";
import { UnansweredCalls } from "../links/unanswered-calls.ts";
import type { AskBroker } from "./backup-cluster.ts";

type Answer = BackupDown["reply"];

export interface BackupLinksOptions extends BrokerLinksOptions {
  readonly self: BrokerId;
  readonly answerHere: (call: BackupCall) => Promise<Answer>;
}

export class BackupLinks {
  readonly #options: BackupLinksOptions;
  readonly #links: BrokerLinks<BackupLink>;

  constructor(ports: Ports, options: BackupLinksOptions) {
    this.#options = options;
    this.#links = new BrokerLinks(options, (link) => new BackupLink(ports, link));
  }

  readonly ask = ((brokerId, name, request) =>
    this.#ask(brokerId, { name, request } as BackupCall)) as AskBroker;

  onMetadata(): void {
    this.#links.onMetadata();
  }

  close(): void {
    this.#links.close();
  }

  #ask(brokerId: BrokerId, call: BackupCall): Promise<Answer> {
    if (brokerId === this.#options.self) return this.#options.answerHere(call);
    const link: BackupLink | ItemError = this.#links.to(brokerId);
    return link instanceof BackupLink ? link.ask(call) : Promise.resolve(link);
  }
}

class BackupLink {
  readonly #options: LinkOptions;
  readonly #stream: PeerStream<BackupUp, BackupDown>;
  readonly #calls: UnansweredCalls<Answer>;

  constructor(ports: Ports, options: LinkOptions) {
    this.#options = options;
    this.#calls = new UnansweredCalls(ports, (reason) => this.end(reason));
    this.#stream = ports.network.open(options.address, "backup");
    this.#stream.onEnd = (reason) => this.end(reason);
    this.#stream.onMessage = ({ id, reply }) => this.#calls.settle(id, reply);
  }

  ask(call: BackupCall): Promise<Answer> {
    return this.#calls.add((id) => this.#stream.send({ id, call }));
  }

  end(reason: string): void {
    this.#stream.close();
    this.#options.onEnd();
    this.#calls.end(unreachable(this.#options.brokerId, reason));
  }
}
