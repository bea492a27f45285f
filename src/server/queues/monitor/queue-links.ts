/** The `queues` channel: sends each item of a call to its broker, and serves other brokers' calls. */
import { type BrokerId, NONE } from "../../../core/model/ids.ts";
import type { QueueCalls, QueuesDown, QueuesUp } from "../../../core/queue/messages.ts";
import type { PeerStream } from "../../../ports/peer-network.ts";
import type { Ports } from "../../../ports/ports.ts";
import {
  BrokerLinks,
  type BrokerLinksOptions,
  type LinkOptions,
} from "../../links/broker-links.ts";
import { UnansweredCalls } from "../../links/unanswered-calls.ts";
import { inTime } from "./in-time.ts";

type Name = keyof QueueCalls;
type Item<Call extends Name> = QueueCalls[Call]["item"];
type Answer<Call extends Name> = QueueCalls[Call]["answer"] | null;

export interface QueueLinksOptions extends BrokerLinksOptions {
  readonly self: BrokerId;
  readonly serve: { readonly [Call in Name]: (item: Item<Call>) => Promise<Answer<Call>> };
}

interface Link {
  ask(name: Name, items: readonly unknown[]): Promise<readonly unknown[]>;
  end(): void;
}

const ANSWER_MS = 3_000;
const ITEMS_COUNT = 200;

export class QueueLinks {
  readonly #ports: Ports;
  readonly #options: QueueLinksOptions;
  readonly #links: BrokerLinks<Link>;

  constructor(ports: Ports, options: QueueLinksOptions) {
    this.#ports = ports;
    this.#options = options;
    this.#links = new BrokerLinks(options, (link) => openLink(ports, link));
  }

  /** An item's answer is null if its broker gives none in time. */
  async ask<Call extends Name>(
    name: Call,
    items: readonly Item<Call>[],
    brokerOf: (item: Item<Call>) => BrokerId,
  ): Promise<Map<Item<Call>, Answer<Call>>> {
    const answers = new Map<Item<Call>, Answer<Call>>();
    const send = async (brokerId: BrokerId, some: readonly Item<Call>[]): Promise<void> => {
      const given = await inTime(this.#ports.timers, ANSWER_MS, this.#call(brokerId, name, some));
      for (const [at, item] of some.entries()) {
        answers.set(item, (given?.[at] ?? null) as Answer<Call>);
      }
    };
    const calls: Promise<void>[] = [];
    const byBroker = new Map<BrokerId, Item<Call>[]>();
    for (const item of items) {
      const brokerId = brokerOf(item);
      if (byBroker.get(brokerId)?.push(item) === undefined) byBroker.set(brokerId, [item]);
    }
    for (const [brokerId, own] of byBroker) {
      while (own.length > 0) calls.push(send(brokerId, own.splice(0, ITEMS_COUNT)));
    }
    await Promise.all(calls);
    return answers;
  }

  accept(stream: PeerStream<QueuesDown, QueuesUp>): void {
    stream.onMessage = ({ id, items, name }) => {
      this.#serve(name, items).then(
        (answers) => stream.send({ id, answers }),
        (error: unknown) => {
          this.#ports.logger.error("failed to answer a broker's call about queues", { error });
          stream.close();
        },
      );
    };
  }

  onMetadata(): void {
    this.#links.onMetadata();
  }

  close(): void {
    this.#links.close();
  }

  async #call(brokerId: BrokerId, name: Name, items: readonly unknown[]) {
    if (brokerId === NONE) return [];
    if (brokerId === this.#options.self) return await this.#serve(name, items);
    const link = this.#links.to(brokerId);
    return "code" in link ? [] : await link.ask(name, items);
  }

  async #serve(name: Name, items: readonly unknown[]): Promise<readonly unknown[]> {
    return await Promise.all(items.map((item) => this.#options.serve[name](item as never)));
  }
}

function openLink(ports: Ports, { address, onEnd }: LinkOptions): Link {
  const stream = ports.network.open(address, "queues");
  const end = (): void => {
    stream.close();
    onEnd();
    calls.end([]);
  };
  const calls = new UnansweredCalls<readonly unknown[]>(ports, end);
  stream.onEnd = end;
  stream.onMessage = ({ answers, id }) => calls.settle(id, answers);
  return { end, ask: (name, items) => calls.add((id) => stream.send({ id, name, items })) };
}
