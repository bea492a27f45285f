/** The `queues` channel: sends each item of a call to its broker, and serves other brokers' calls. */
import type { BrokerId } from "../../../core/model/ids.ts";
import { QUEUE_LISTS_METADATA_VERSION } from "../../../core/model/metadata-version.ts";
import type { QueueCalls, QueuesDown, QueuesUp } from "../../../core/queue/messages.ts";
import type { PeerStream } from "../../../ports/peer-network.ts";
import type { Ports } from "../../../ports/ports.ts";
import { CallChannel, type Peers } from "../../links/call-channel.ts";
import { inTime } from "./in-time.ts";

type Name = keyof QueueCalls;
type Item<Call extends Name> = QueueCalls[Call]["item"];
type Answer<Call extends Name> = QueueCalls[Call]["answer"] | null;

export interface QueueLinksOptions extends Peers {
  readonly serve: { readonly [Call in Name]: (item: Item<Call>) => Promise<Answer<Call>> };
}

const ANSWER_MS = 3_000;
const ITEMS_COUNT = 200;
const SINCE: Partial<Record<Name, number>> = {
  marks: QUEUE_LISTS_METADATA_VERSION,
  queues: QUEUE_LISTS_METADATA_VERSION,
  unread: QUEUE_LISTS_METADATA_VERSION,
  nearlyFull: QUEUE_LISTS_METADATA_VERSION,
  stored: QUEUE_LISTS_METADATA_VERSION,
};

export class QueueLinks {
  readonly #ports: Ports;
  readonly #options: QueueLinksOptions;
  readonly #channel: CallChannel<"queues", Omit<QueuesUp, "id">, readonly unknown[]>;

  constructor(ports: Ports, options: QueueLinksOptions) {
    this.#ports = ports;
    this.#options = options;
    this.#channel = new CallChannel(ports, options, {
      channel: "queues",
      sender: (send) => (id, call) => send({ id, ...call }),
      receive: ({ answers, id }, settle) => settle(id, answers),
      unanswered: (): readonly unknown[] => [],
      answerHere: ({ items, name }) => this.#serve(name, items),
    });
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

  isTooOld(brokerId: BrokerId, name: Name): boolean {
    const [, level = Infinity] = this.#options.image().brokers.get(brokerId)?.features ?? [];
    return level < (SINCE[name] ?? 0);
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
    this.#channel.onMetadata();
  }

  close(): void {
    this.#channel.close();
  }

  async #call(brokerId: BrokerId, name: Name, items: readonly unknown[]) {
    // A broker closes the stream at a call that it does not know.
    if (this.isTooOld(brokerId, name) || !this.#options.image().brokers.has(brokerId)) return [];
    return await this.#channel.call(brokerId, { name, items });
  }

  async #serve(name: Name, items: readonly unknown[]): Promise<readonly unknown[]> {
    return await Promise.all(items.map((item) => this.#options.serve[name](item as never)));
  }
}
