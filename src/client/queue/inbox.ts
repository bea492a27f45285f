/** Decodes acquired records, and gives each message to the caller that has waited longest. */
import { OttlaError, toOttlaError } from "../../core/model/errors.ts";
import type { ClusterClient } from "../cluster/cluster-client.ts";
import type { DeserializationError, Message, RawRecord } from "../consumer/core/messages.ts";
import { type Deserializers, deserialize } from "../consumer/decoding.ts";
import { type HeldRecord, recordName } from "./core/held-record.ts";
import type { Locks } from "./core/locks.ts";
import type { Acquired } from "./core/queue-core.ts";
import { recordsOf } from "./decoding.ts";
import {
  DeliveredMessage,
  Delivery,
  doubledDelayMs,
  type QueueMessage,
  type Settler,
} from "./message.ts";

/** The first delay before a record that could not be decoded is delivered again. */
const RETRY_DELAY_MS = 1_000;
/** Above this rate, only suspects wait for their start, because the round trip would cost throughput. */
const BUSY_STARTS_PER_SECOND = 50;

export interface Taken<Key, Value> {
  readonly message: QueueMessage<Key, Value>;
  readonly delivery: Delivery;
}

export interface InboxOptions<Key, Value> extends Settler {
  readonly cluster: ClusterClient;
  readonly locks: Locks;
  readonly deserializers: Deserializers<Key, Value>;
  readonly onChange: () => void;
  readonly onBegun: (delivery: Delivery) => void;
  readonly onUndecodable: (record: HeldRecord, error: OttlaError) => void;
}

interface Taker<Key, Value> {
  readonly owner: object;
  readonly resolve: (taken: Taken<Key, Value> | undefined) => void;
}

/** A suspect stays raw until its start is confirmed, because a deserializer can kill the process too. */
type Ready<Key, Value> =
  | { readonly record: HeldRecord; readonly message: Message<Key, Value> }
  | { readonly record: HeldRecord; readonly raw: RawRecord };

interface Starting<Key, Value> {
  readonly taker: Taker<Key, Value>;
  /** Undefined once the start is confirmed. */
  ready: Ready<Key, Value> | undefined;
}

export class Inbox<Key, Value> {
  readonly #options: InboxOptions<Key, Value>;
  readonly #ready: Ready<Key, Value>[] = [];
  /** Records that wait until the broker has counted their delivery, in case they kill the process. */
  readonly #starting = new Map<HeldRecord, Starting<Key, Value>>();
  #takers: Taker<Key, Value>[] = [];
  /** A moving average, as of `#startedMs`. */
  #startsPerSecond = 0;
  #startedMs = Number.NEGATIVE_INFINITY;

  constructor(options: InboxOptions<Key, Value>) {
    this.#options = options;
  }

  get takersCount(): number {
    return this.#takers.length;
  }

  take(owner: object): Promise<Taken<Key, Value> | undefined> {
    return new Promise((resolve) => {
      this.#takers.push({ owner, resolve });
      this.#match();
    });
  }

  /** Resolves the owner's waiting calls with undefined; without an owner, all of them. */
  cancel(owner: object | undefined): void {
    const all = this.#takers;
    this.#takers = [];
    for (const taker of all) {
      if (owner === undefined || taker.owner === owner) taker.resolve(undefined);
      else this.#takers.push(taker);
    }
    for (const [record, { taker }] of this.#starting) {
      if (owner !== undefined && taker.owner !== owner) continue;
      this.#starting.delete(record);
      this.#options.postpone(record, 0);
      taker.resolve(undefined);
    }
  }

  /** Delivers the records whose start is confirmed, and frees the callers of those that are gone. */
  checkStarts(): void {
    for (const [record, starting] of this.#starting) {
      const { ready, taker } = starting;
      if (record.state !== "begun") {
        this.#starting.delete(record);
        this.#takers.unshift(taker);
        this.#match();
        this.#options.onChange();
      } else if (ready !== undefined && !record.isStarting) {
        starting.ready = undefined;
        const deliver = (message: Message<Key, Value>): void => {
          if (record.state !== "begun") return;
          this.#starting.delete(record);
          this.#deliver(record, message, taker);
        };
        if ("raw" in ready) this.#deserialize(record, ready.raw, deliver);
        else deliver(ready.message);
      }
    }
  }

  /** Never rejects. */
  async add({ batches, records }: Acquired): Promise<void> {
    const { environment, observer } = this.#options.cluster;
    const { place } = records[0] as HeldRecord;
    observer.metrics?.onFetched(place.topic, records.length);
    const wanted = new Map(records.map((record) => [record.offset, record]));
    let failure: OttlaError | undefined;
    for (const bytes of batches) {
      try {
        for (const raw of await recordsOf(bytes, place, wanted, environment.codecs)) {
          const record = wanted.get(raw.offset) as HeldRecord;
          if (record.isSuspect) this.#offer({ record, raw });
          else this.#deserialize(record, raw, (message) => this.#offer({ record, message }));
          wanted.delete(raw.offset);
        }
      } catch (thrown) {
        failure = toOttlaError(thrown);
      }
    }
    // Another delivery may read the batch intact. The delivery limit ends the attempts.
    for (const record of wanted.values()) {
      const message = `${recordName(record)}: ${failure?.message ?? "no batch holds the record"}`;
      this.#refuse(record, "release", new OttlaError(failure?.code ?? "CORRUPT_MESSAGE", message));
    }
  }

  #offer(ready: Ready<Key, Value>): void {
    this.#ready.push(ready);
    this.#match();
    const { cluster, locks } = this.#options;
    if (this.#ready.length > 0) locks.keepAhead(ready.record, cluster.nowMs());
    this.#options.onChange();
  }

  #deserialize(
    record: HeldRecord,
    raw: RawRecord,
    onMessage: (message: Message<Key, Value>) => void,
  ): void {
    // An async deserializer may have failed to reach a schema registry, which another delivery cures.
    const onFailure = (thrown: unknown): void => {
      const error = thrown as DeserializationError;
      this.#refuse(record, error.isAsync ? "release" : "reject", error);
    };
    try {
      const message = deserialize(raw, this.#options.deserializers);
      if (message instanceof Promise) message.then(onMessage, onFailure);
      else onMessage(message);
    } catch (thrown) {
      onFailure(thrown);
    }
  }

  #refuse(record: HeldRecord, outcome: "release" | "reject", error: OttlaError): void {
    const { cluster, locks, onUndecodable, releaseAfter, settle } = this.#options;
    if (record.state !== "begun" && !locks.begin(record, cluster.nowMs())) return;
    onUndecodable(record, error);
    if (outcome === "reject") settle(record, outcome, error.message);
    else releaseAfter(record, error.message, doubledDelayMs(record, RETRY_DELAY_MS));
  }

  #match(): void {
    const { cluster, locks } = this.#options;
    while (this.#takers.length > 0) {
      const next = this.#ready.shift();
      if (next === undefined) return;
      const { record } = next;
      const nowMs = cluster.nowMs();
      if (!locks.begin(record, nowMs)) continue;
      this.#startsPerSecond =
        this.#startsPerSecond * Math.exp((this.#startedMs - nowMs) / 1_000) + 1;
      this.#startedMs = nowMs;
      const waits = record.isStarting && this.#startsPerSecond < BUSY_STARTS_PER_SECOND;
      const taker = this.#takers.shift() as Taker<Key, Value>;
      if (waits || "raw" in next) this.#starting.set(record, { taker, ready: next });
      else this.#deliver(record, next.message, taker);
    }
  }

  #deliver(record: HeldRecord, decoded: Message<Key, Value>, taker: Taker<Key, Value>): void {
    const delivery = new Delivery(record, this.#options);
    this.#options.onBegun(delivery);
    taker.resolve({ message: new DeliveredMessage(decoded, delivery), delivery });
  }
}
