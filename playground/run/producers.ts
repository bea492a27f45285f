/** The SDK's producers. Every record that they send goes into the ledger. */
import { printable } from "../../console/lib/format.ts";
import type { Trace } from "../../console/picture/frame.ts";
import { Producer } from "../../src/client/producer/producer.ts";
import { toOttlaError } from "../../src/core/model/errors.ts";
import type { Timer } from "../../src/ports/clock.ts";
import { TOPIC } from "./brokers.ts";
import type { ClientContext } from "./client-context.ts";
import type { Entry } from "./ledger.ts";

export type Acks = Trace["acks"];

const ACKS = { 0: 0, 1: 1, all: "all" } as const;
/** Each hashes to another of three partitions. */
const KEYS = ["alice", "dara", "bruno"];
const TRAFFIC_EVERY_MS = 300;

export class Producers {
  acks: Acks = "all";
  /** Applies to the producers that have not sent yet. */
  deliveryTimeoutMs = 30_000;
  readonly #context: ClientContext;
  readonly #producers = new Map<Acks, Producer>();
  /** For each open transaction, the function that commits it. */
  readonly #commits = new Map<string, () => Promise<string>>();
  #traffic: Timer | undefined;

  constructor(context: ClientContext) {
    this.#context = context;
  }

  get hasTraffic(): boolean {
    return this.#traffic !== undefined;
  }

  /** Steady traffic stays out of the timeline, which it would fill. */
  setTraffic(isOn: boolean): void {
    const { timers } = this.#context.options.environment;
    const send = (): void => void this.#track(this.#producer(), this.#nextKey());
    this.#traffic?.cancel();
    this.#traffic = isOn ? timers.every(TRAFFIC_EVERY_MS, send) : undefined;
  }

  /** Resolves when the producer knows the outcome, even if that is a failure. */
  async send(
    key = this.#nextKey(),
    via: Pick<Producer, "send"> = this.#producer(),
  ): Promise<Entry> {
    const entry = await this.#track(via, key);
    const { id, error, place } = entry;
    let result = error ? `fails with ${error}` : "is sent without an acknowledgement";
    if (place) result = `is acknowledged: partition ${place.partition}, offset ${place.offset}`;
    this.#context.timeline.say(
      error ? "bad" : "neutral",
      `Record #${id} (${printable(key)}) ${result}.`,
    );
    return entry;
  }

  sendMany(count: number, via?: Pick<Producer, "send">): Promise<Entry[]> {
    return Promise.all(Array.from({ length: count }, () => this.send(undefined, via)));
  }

  /** Starts a producer, which writes records in a transaction and leaves it open. */
  begin(name: string, transactionalId: string, count: number): Promise<void> {
    const { options, timeline } = this.#context;
    timeline.say("info", `Producer ${name} starts with the transactional id ${transactionalId}.`);
    const producer = new Producer({ ...options, transactionalId });
    return new Promise((onOpen, onFailure) => {
      let entries: Entry[] = [];
      const transaction = producer.transaction(async (open) => {
        entries = await this.sendMany(count, open);
        onOpen();
        await new Promise<void>((end) => {
          this.#commits.set(name, () => {
            end();
            return outcome;
          });
        });
      });
      const outcome: Promise<string> = transaction.then(
        () => "succeeds",
        (error: unknown) => {
          onFailure(error);
          for (const entry of entries) entry.outcome = "aborted";
          return `fails with ${toOttlaError(error).code}`;
        },
      );
    });
  }

  /** Returns the outcome as a sentence. */
  async commit(name: string): Promise<string> {
    const text = `The commit of producer ${name} ${await this.#commits.get(name)?.()}.`;
    this.#context.timeline.say("info", text);
    return text;
  }

  async #track(via: Pick<Producer, "send">, key: string): Promise<Entry> {
    const { ledger, timeline } = this.#context;
    const entry = ledger.add(key);
    const startMs = timeline.nowMs;
    try {
      const { offset, partition } = await via.send({ topic: TOPIC, key, value: String(entry.id) });
      if (offset >= 0) entry.place = { offset, partition };
      entry.outcome = entry.place ? "acknowledged" : "sent";
    } catch (thrown) {
      const { cause, code } = toOttlaError(thrown);
      entry.outcome = "failed";
      entry.error = cause === undefined ? code : `${code}, after ${toOttlaError(cause).code}`;
    }
    entry.waitedMs = timeline.nowMs - startMs;
    return entry;
  }

  #nextKey(): string {
    return KEYS[this.#context.ledger.entries.length % KEYS.length] as string;
  }

  #producer(): Producer {
    const { acks, deliveryTimeoutMs } = this;
    const producer =
      this.#producers.get(acks) ??
      new Producer({ ...this.#context.options, acks: ACKS[acks], deliveryTimeoutMs });
    this.#producers.set(acks, producer);
    return producer;
  }
}
