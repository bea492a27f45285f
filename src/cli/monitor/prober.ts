/** Writes probes, reads them back and keeps the probe topic in shape, until it is closed. */
import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { Admin, type ClientOptions, Consumer, Producer } from "../../client/index.ts";
import { type Finding, Ledger } from "./core/ledger.ts";
import { type Layout, maintain, readLayout } from "./probe-topic.ts";

export interface ProberOptions {
  readonly client: ClientOptions & { readonly requestTimeoutMs: number };
  readonly topic: string;
  readonly intervalMs: number;
  readonly probeTimeoutMs: number;
  readonly refreshMs: number;
  onFinding(finding: Finding): void;
  onChange(description: string): void;
  /** The prober continues after every error. */
  onError(error: unknown): void;
}

const RETRY_MS = 500;
/** Reading starts this long before the first probe, in case the clock is set back. */
const CLOCK_MARGIN_MS = 10_000;

export class Prober {
  /** The latest layout that could be read. Probes continue with it while the cluster is down. */
  layout: Layout | undefined;
  isTopicReady = false;
  readonly #options: ProberOptions;
  /** The key of this monitor's records, which tells them from those of other monitors. */
  readonly #id = randomUUID();
  readonly #startTimestamp = Date.now() - CLOCK_MARGIN_MS;
  readonly #ledger: Ledger;
  readonly #admin: Admin;
  readonly #producer: Producer;
  readonly #stop = new AbortController();
  /** The next offset to read, by partition. */
  readonly #positions = new Map<number, number>();
  readonly #timer: NodeJS.Timeout;
  readonly #loops: Promise<unknown>;
  /** The topic that is probed. It is kept if the topic disappears, so that probes fail. */
  #topic: Layout["topic"];
  #consumer: Consumer | undefined;

  constructor(options: ProberOptions) {
    this.#options = options;
    const { client } = options;
    this.#ledger = new Ledger(options.probeTimeoutMs);
    this.#admin = new Admin(client);
    this.#producer = new Producer({
      ...client,
      allowAutoTopicCreation: false,
      maxBlockMs: client.requestTimeoutMs,
      deliveryTimeoutMs: 2 * client.requestTimeoutMs,
    });
    this.#timer = setInterval(() => this.#probe(), options.intervalMs);
    this.#loops = Promise.all([
      this.#repeat(() => this.#refresh(), options.refreshMs),
      this.#repeat(() => this.#read(), 0),
    ]);
  }

  async close(): Promise<void> {
    this.#stop.abort();
    clearInterval(this.#timer);
    const clients = [this.#admin, this.#producer, this.#consumer];
    await Promise.allSettled(clients.map((client) => client?.close({ timeoutMs: 0 })));
    await this.#loops;
  }

  async #repeat(step: () => Promise<void>, pauseMs: number): Promise<void> {
    const { signal } = this.#stop;
    while (!signal.aborted) {
      const waitMs = await step().then(
        () => Math.max(pauseMs, 20),
        (error: unknown) => {
          this.#fail(error);
          return Math.max(pauseMs, RETRY_MS);
        },
      );
      await sleep(waitMs, undefined, { signal }).catch(() => undefined);
    }
  }

  async #refresh(): Promise<void> {
    const { onChange, topic } = this.#options;
    try {
      const changes = await maintain(this.#admin, topic, await this.#readLayout());
      for (const change of changes) onChange(change);
      if (changes.length > 0) await this.#readLayout();
      this.isTopicReady = this.layout?.topic !== undefined;
    } catch (error) {
      this.isTopicReady = false;
      throw error;
    }
  }

  async #readLayout(): Promise<Layout> {
    const layout = await readLayout(this.#admin, this.#options.topic);
    this.layout = layout;
    const [before, topic] = [this.#topic, layout.topic];
    if (topic === undefined) return layout;
    this.#topic = topic;
    if (topic.id !== before?.id) {
      this.#ledger.clear();
      this.#positions.clear();
    } else if (topic.partitions.length === before.partitions.length) return layout;
    // The read loop then starts a consumer for the new set of partitions.
    const consumer = this.#consumer;
    this.#consumer = undefined;
    await consumer?.close({ timeoutMs: 0 });
    return layout;
  }

  #probe(): void {
    const ledger = this.#ledger;
    const { topic } = this.#options;
    this.#report(ledger.expire(performance.now()));
    for (const { leader, partition, replicas } of this.#topic?.partitions ?? []) {
      const broker = leader >= 0 ? leader : (replicas[0] as number);
      const sequence = ledger.sent(partition, broker, performance.now());
      this.#producer.send({ topic, partition, key: this.#id, value: String(sequence) }).then(
        ({ offset }) => {
          // A broker that recognizes a retry may no longer know its offset.
          if (offset < 0) this.#report(ledger.failed(sequence));
          else this.#report(ledger.acknowledged(sequence, offset, performance.now()));
        },
        (error: unknown) => {
          this.#report(ledger.failed(sequence));
          this.#fail(error);
        },
      );
    }
  }

  async #read(): Promise<void> {
    if (this.#topic === undefined) return;
    const { client, topic } = this.#options;
    const consumer = new Consumer(client);
    this.#consumer = consumer;
    try {
      // Not awaited, because a partition without a leader must not delay the others.
      void consumer.assign(
        this.#topic.partitions.map(({ partition }) => {
          const offset = this.#positions.get(partition) ?? { timestampMs: this.#startTimestamp };
          return { topic, partition, offset };
        }),
      );
      for await (const { key, offset, partition, value } of consumer) {
        if (this.#consumer !== consumer) break;
        const sequence = String(key) === this.#id ? Number(String(value)) : undefined;
        this.#positions.set(partition, offset + 1);
        this.#report(this.#ledger.read(partition, offset, sequence, performance.now()));
      }
    } catch (error) {
      if (this.#consumer === consumer) throw error;
    } finally {
      await consumer.close({ timeoutMs: 0 });
    }
  }

  #report(findings: readonly Finding[]): void {
    if (!this.#stop.signal.aborted) for (const each of findings) this.#options.onFinding(each);
  }

  #fail(error: unknown): void {
    if (!this.#stop.signal.aborted) this.#options.onError(error);
  }
}
