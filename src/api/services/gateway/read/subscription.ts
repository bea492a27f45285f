/**
 * A group member that runs in the broker for a remote client. It commits only what precedes the
 * first unacknowledged record of each partition.
 */
import { ChangeSignal } from "../../../../client/change-signal.ts";
import type { Consumer, GapEvent, RawRecord, TopicPartition } from "../../../../client/index.ts";
import { OttlaError } from "../../../../core/model/errors.ts";
import type { ClientSpeed } from "../client-speed.ts";
import type { Gateway } from "../gateway.ts";
import { totalBytesOf } from "../record-bytes.ts";
import { BATCH_LIMITS } from "./batch-source.ts";
import { keyOf, Outbox } from "./outbox.ts";
import { FETCH_SIZES, type SourceOptions } from "./source-options.ts";

export interface SubscriptionOptions extends SourceOptions {
  readonly client: ClientSpeed;
  readonly groupId: string;
  readonly topics: readonly string[];
  readonly autoOffsetReset: "earliest" | "latest";
  readonly sessionTimeoutMs: number;
  /** Whether a record counts as acknowledged once `send` has resolved. */
  readonly autoAcknowledge: boolean;
  /** How many records may be sent before `addCredit` is called. It may be infinite. */
  readonly credit: number;
  readonly maxUnacknowledged: number;
  /** Resolves when the client can take more. */
  readonly send: (records: readonly RawRecord[]) => Promise<void>;
  readonly onAssigned: (partitions: readonly TopicPartition[]) => void;
  readonly onRevoked: (partitions: readonly TopicPartition[]) => void;
  readonly onGap: (gap: GapEvent) => void;
}

const COMMIT_INTERVAL_MS = 1_000;
/** How long a rebalance waits for the acknowledgements of revoked partitions. */
const REVOKE_MS = 5_000;
/** Like Kafka's `max.poll.interval.ms`, it frees the partitions of a client that hangs. */
const ACKNOWLEDGE_MS = 300_000;
const PAUSE_AFTER_MS = 500;
const CLOSE_MS = 2_000;
const METADATA_MAX_AGE_MS = 10_000;

export class Subscription {
  readonly #gateway: Gateway;
  readonly #options: SubscriptionOptions;
  readonly #consumer: Consumer;
  readonly #outbox = new Outbox();
  readonly #committed = new Map<string, number>();
  readonly #change = new ChangeSignal();
  readonly #stopped = new AbortController();
  #credit: number;
  #inputEnded = false;
  #paused = false;
  #committing = false;
  /** When the client last acknowledged a record, or last had none to acknowledge. */
  #progressMs = 0;
  #failure: { readonly error: unknown } | undefined;

  /** Throws for an invalid group id or session timeout. Otherwise `run` must be called. */
  constructor(gateway: Gateway, options: SubscriptionOptions) {
    const { autoOffsetReset, groupId, isolation, sessionTimeoutMs } = options;
    this.#gateway = gateway;
    this.#options = options;
    this.#credit = options.credit;
    this.#consumer = gateway.newConsumer(options, {
      ...FETCH_SIZES,
      groupId,
      autoOffsetReset,
      sessionTimeoutMs,
      isolationLevel: isolation,
      enableAutoCommit: false,
      metadataMaxAgeMs: METADATA_MAX_AGE_MS,
    });
    this.#consumer.on("gap", options.onGap);
  }

  /** Settles when the member has left the group. After `endInput` it rejects if the last commit fails. */
  async run(): Promise<void> {
    const { caller, share, signal, topics } = this.#options;
    const stop = (): void => this.#stop();
    signal.addEventListener("abort", stop);
    share.signal.addEventListener("abort", () =>
      this.#stop(signal.aborted ? undefined : { error: share.signal.reason }),
    );
    const ticks = this.#gateway.ports.timers.every(COMMIT_INTERVAL_MS, () => this.#tick());
    try {
      for (const topic of topics) await this.#gateway.topic(caller, topic);
      const loops = [this.#fetch(), this.#send()];
      await Promise.all(loops.map((loop) => loop.catch((error) => this.#stop({ error }))));
      if (this.#failure !== undefined) throw this.#failure.error;
      if (!signal.aborted) await this.#commit();
    } finally {
      signal.removeEventListener("abort", stop);
      ticks.cancel();
      // Closing revokes the partitions, which commits them.
      await this.#consumer.close({ timeoutMs: CLOSE_MS });
    }
  }

  addCredit(count: number): void {
    this.#credit += count;
    this.#change.notify();
  }

  acknowledge(partition: TopicPartition, offset: number): void {
    if (!this.#outbox.acknowledge(partition, offset)) return;
    this.#progressMs = this.#gateway.ports.clock.monotonicMs();
    this.#change.notify();
  }

  /** No more credit or acknowledgements will come. The subscription ends as soon as it needs either. */
  endInput(): void {
    this.#inputEnded = true;
    this.#change.notify();
  }

  get #isStopped(): boolean {
    return this.#stopped.signal.aborted;
  }

  #stop(failure?: { readonly error: unknown }): void {
    if (this.#isStopped) return;
    this.#failure = failure;
    this.#stopped.abort();
    this.#change.notify();
  }

  /**
   * A rebalance waits until the next batch is requested, so for a slow client the partitions are
   * paused instead. That drops what was prefetched, so it is not done at once.
   */
  async #fetch(): Promise<void> {
    if (this.#isStopped) return;
    const consumer = this.#consumer;
    // The iteration reports the errors of the subscription.
    void consumer.subscribe({
      topics: this.#options.topics,
      onAssigned: (partitions) => {
        if (partitions.length > 0) this.#options.onAssigned(partitions);
      },
      onRevoked: (partitions) => this.#revoke(partitions),
      onLost: (partitions) => this.#forget(partitions),
    });
    for await (const batch of consumer.batches({ ...BATCH_LIMITS, signal: this.#stopped.signal })) {
      this.#outbox.add(batch, batch.messages);
      this.#change.notify();
      await this.#waitWhile(() => this.#outbox.hasUnsent, PAUSE_AFTER_MS);
      this.#paused ||= this.#outbox.hasUnsent;
      if (!this.#outbox.hasUnsent) continue;
      consumer.pause(consumer.assignment());
      this.#options.share.dropBuffers();
    }
  }

  async #send(): Promise<void> {
    const { autoAcknowledge, client, maxUnacknowledged, send, share } = this.#options;
    const outbox = this.#outbox;
    while (!this.#isStopped) {
      if (this.#inputEnded && (!autoAcknowledge || this.#credit === 0)) return this.#stop();
      if (this.#paused && !outbox.hasUnsent) {
        this.#consumer.resume(this.#consumer.paused());
        this.#paused = false;
      }
      if (outbox.sentCount === 0) this.#progressMs = this.#gateway.ports.clock.monotonicMs();
      const records = outbox.take(Math.min(this.#credit, maxUnacknowledged - outbox.sentCount));
      if (records.length === 0) {
        await (outbox.hasUnsent ? client.waitFor(this.#change.next) : this.#change.next);
        continue;
      }
      this.#credit -= records.length;
      this.#change.notify();
      await client.waitFor(send(records));
      client.advance(totalBytesOf(records));
      share.delivered(outbox.unsentBytes);
      if (autoAcknowledge) for (const record of records) this.acknowledge(record, record.offset);
    }
  }

  #tick(): void {
    const waitedMs = this.#gateway.ports.clock.monotonicMs() - this.#progressMs;
    if (this.#outbox.sentCount > 0 && waitedMs > ACKNOWLEDGE_MS) {
      const message = `the client has acknowledged no record for ${ACKNOWLEDGE_MS} ms, so it left the group; acknowledge each record, or set auto_acknowledge`;
      this.#stop({ error: new OttlaError("REQUEST_TIMED_OUT", message) });
    }
    if (this.#committing || this.#isStopped) return;
    this.#committing = true;
    const done = (): void => {
      this.#committing = false;
    };
    // After a failure the next commit covers the same records, or they are delivered again.
    this.#commit().then(done, done);
  }

  /** Default: all assigned partitions. */
  async #commit(only?: readonly TopicPartition[]): Promise<void> {
    const wanted = only && new Set(only.map(keyOf));
    const offsets = this.#consumer.assignment().flatMap((each) => {
      const key = keyOf(each);
      const offset = this.#outbox.firstUnacknowledged(each) ?? this.#consumer.position(each);
      const isDue = offset !== undefined && offset !== this.#committed.get(key);
      return isDue && wanted?.has(key) !== false ? [{ ...each, offset }] : [];
    });
    if (offsets.length === 0) return;
    await this.#consumer.commit(offsets);
    for (const each of offsets) this.#committed.set(keyOf(each), each.offset);
  }

  async #revoke(partitions: readonly TopicPartition[]): Promise<void> {
    for (const each of partitions) this.#outbox.withhold(each);
    await this.#waitWhile(() => partitions.some((each) => this.#outbox.hasSent(each)), REVOKE_MS);
    // If the commit fails, the next owner receives the records again.
    await this.#commit(partitions).catch(() => undefined);
    this.#forget(partitions);
  }

  async #waitWhile(holds: () => boolean, mostMs: number): Promise<void> {
    let isLate = false;
    const timer = this.#gateway.ports.timers.after(mostMs, () => {
      isLate = true;
      this.#change.notify();
    });
    while (!isLate && !this.#isStopped && holds()) await this.#change.next;
    timer.cancel();
  }

  #forget(partitions: readonly TopicPartition[]): void {
    for (const each of partitions) {
      this.#outbox.forget(each);
      this.#committed.delete(keyOf(each));
    }
    if (partitions.length > 0) this.#options.onRevoked(partitions);
    this.#change.notify();
  }
}
