/** A group of the SDK's consumers. Every record that they read goes into the ledger. */
import type { SampledGroup } from "../../console/picture/frame.ts";
import { Consumer } from "../../src/client/consumer/consumer.ts";
import { toOttlaError } from "../../src/core/model/errors.ts";
import { TOPIC } from "./brokers.ts";
import type { ClientContext } from "./client-context.ts";

const MEMBERS_MAX = 4;
const SETTINGS = {
  groupId: "billing",
  // The default of 45 s is too long to watch.
  sessionTimeoutMs: 6_000,
} as const;

export class Group {
  readonly #context: ClientContext;
  readonly #members = new Map<string, Consumer>();
  #joinsCount = 0;

  constructor(context: ClientContext) {
    this.#context = context;
  }

  get isFull(): boolean {
    return this.#members.size === MEMBERS_MAX;
  }

  add(): void {
    if (this.isFull) return;
    const { options, timeline } = this.#context;
    const clientId = `consumer-${++this.#joinsCount}`;
    const consumer = new Consumer({ ...options, ...SETTINGS, clientId });
    this.#members.set(clientId, consumer);
    timeline.say("neutral", `${clientId} starts.`);
    consumer.on("rebalance", ({ partitions, type }) => {
      if (type !== "assigned" || partitions.length === 0) return;
      const list = partitions.map(({ partition }) => partition).join(", ");
      timeline.say(
        "info",
        `${clientId} is assigned partition${partitions.length > 1 ? "s" : ""} ${list}.`,
      );
    });
    this.#consume(consumer).catch((error: unknown) => {
      this.#close(clientId, `stops with ${toOttlaError(error).code}`);
    });
  }

  /** Removes the oldest member. */
  remove(): void {
    const [oldest = ""] = this.#members.keys();
    this.#close(oldest, "leaves the group");
  }

  /** The group as its members know it. Asking the coordinator would change the run. */
  sample(): SampledGroup {
    const generations = [...this.#members.values()].map(
      (each) => each.groupMetadata()?.generationId,
    );
    const generationId = generations[0] ?? -1;
    return {
      groupId: SETTINGS.groupId,
      state: generations.every((each) => each === generationId) ? "Stable" : "PreparingRebalance",
      generationId,
      members: [...this.#members].map(([clientId, consumer]) => ({
        clientId,
        partitions: consumer.assignment().map(({ partition }) => partition),
      })),
      // Committed offsets would show a lag for records that the page shows as read.
      offsets: [...this.#members.values()].flatMap((consumer) =>
        consumer.assignment().flatMap((assigned) => {
          const offset = consumer.position(assigned);
          return offset === undefined ? [] : [{ partition: assigned.partition, offset }];
        }),
      ),
    };
  }

  async #consume(consumer: Consumer): Promise<void> {
    await consumer.subscribe({ topics: [TOPIC] });
    for await (const message of consumer) {
      this.#context.ledger.onRead(Number(String(message.value)), message);
    }
  }

  #close(clientId: string, how: string): void {
    const consumer = this.#members.get(clientId);
    if (consumer === undefined) return;
    const { timeline } = this.#context;
    this.#members.delete(clientId);
    timeline.say("warn", `${clientId} ${how}.`);
    consumer.close().catch((error: unknown) => {
      timeline.say("warn", `${clientId} closes with ${toOttlaError(error).code}.`);
    });
  }
}
