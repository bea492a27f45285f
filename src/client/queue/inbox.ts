/** Decodes acquired records, and gives each message to the caller that has waited longest. */
import { OttlaError, toOttlaError } from "../../core/model/errors.ts";
import type { BrokerId } from "../../core/model/ids.ts";
import type { ClusterClient } from "../cluster/cluster-client.ts";
import type { DeserializationError, Message, RawRecord } from "../consumer/core/messages.ts";
import { type Deserializers, deserialize } from "../consumer/decoding.ts";
import { isRegistryFault } from "../errors.ts";
import { type HeldRecord, recordName } from "./core/held-record.ts";
import type { Locks } from "./core/locks.ts";
import type { Acquired } from "./core/queue-core.ts";
import { recordsOf } from "./decoding.ts";
import { DeliveredMessage, Delivery, type QueueMessage, type Settler } from "./message.ts";

/** How long a record is postponed while a service that its deserializer needs is down. */
const OUTAGE_DELAY_MS = 5_000;
/** An outage counts as over after this long without a failure, even if no record was decoded. */
const OUTAGE_MS = 60_000;
/** An unconfirmed start holds up the next one for this long, and its handler for `START_LIMIT_MS`. */
const START_TURN_MS = 500;
const START_LIMIT_MS = 5_000;
/** Above this rate, only suspects wait for their start, because the round trip would cost throughput. */
const BUSY_RECORDS_PER_SECOND = 10;

export interface Taken<Key, Value> {
  readonly message: QueueMessage<Key, Value>;
  readonly delivery: Delivery;
}

export interface Outage {
  readonly error: OttlaError;
  readonly untilMs: number;
}

export interface InboxOptions<Key, Value> extends Settler {
  readonly cluster: ClusterClient;
  readonly locks: Locks;
  /** Topics, the most urgent first. */
  readonly priorities?: readonly string[] | undefined;
  readonly deserializers: Deserializers<Key, Value>;
  readonly retry: (record: HeldRecord, error: OttlaError) => void;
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
  /** Since when nothing has kept the broker from confirming it. */
  owedSinceMs: number;
}

export class Inbox<Key, Value> {
  /** Set while deserializers cannot reach their schema registry. */
  outage: Outage | undefined;
  readonly #options: InboxOptions<Key, Value>;
  readonly #ready: Ready<Key, Value>[] = [];
  /** Records that wait until the broker has counted their delivery, in case they kill the process. */
  readonly #starting = new Map<HeldRecord, Starting<Key, Value>>();
  #takers: Taker<Key, Value>[] = [];
  /** A moving average, as of `#addedMs`. */
  #recordsPerSecond = 0;
  #addedMs = Number.NEGATIVE_INFINITY;

  constructor(options: InboxOptions<Key, Value>) {
    this.#options = options;
  }

  get takersCount(): number {
    return this.#takers.length;
  }

  take(owner: object, resolve: Taker<Key, Value>["resolve"]): void {
    this.#takers.push({ owner, resolve });
    this.#match();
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
    const { cluster, locks } = this.#options;
    for (const { record } of this.#ready.slice(this.#takers.length)) {
      if (!record.isAhead) locks.keepAhead(record, cluster.nowMs());
    }
  }

  /** Delivers the records whose start is confirmed, and frees the callers of those that are gone. */
  checkStarts(): void {
    const { cluster, onChange, postpone } = this.#options;
    for (const [record, starting] of this.#starting) {
      const { ready, taker } = starting;
      if (record.isStarting && cluster.nowMs() - starting.owedSinceMs > START_LIMIT_MS)
        postpone(record, 0);
      if (record.state !== "begun") {
        this.#starting.delete(record);
        this.#takers.unshift(taker);
        onChange();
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
    const readyCount = this.#ready.length;
    this.#match();
    if (this.#ready.length < readyCount) onChange();
  }

  /** The broker's confirmations wait behind a response that is still arriving. */
  onReceiving(brokerId: BrokerId, nowMs: number): void {
    for (const [record, starting] of this.#starting) {
      if (!record.isStarting || record.place.leader !== brokerId) continue;
      starting.owedSinceMs = nowMs;
      this.#options.locks.onStartDelayed(record, nowMs);
    }
  }

  /** Never rejects. */
  async add({ batches, records }: Acquired): Promise<void> {
    const { environment, observer } = this.#options.cluster;
    const { place } = records[0] as HeldRecord;
    observer.metrics?.onFetched(place.topic, records.length);
    const nowMs = environment.clock.monotonicMs();
    this.#recordsPerSecond *= Math.exp((this.#addedMs - nowMs) / 1_000);
    this.#recordsPerSecond += records.length;
    this.#addedMs = nowMs;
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
    const { cluster, locks, priorities } = this.#options;
    if (priorities === undefined) this.#ready.push(ready);
    else {
      const rankOf = ({ record }: Ready<Key, Value>) => priorities.indexOf(record.place.topic);
      const before = this.#ready.findLastIndex((each) => rankOf(each) <= rankOf(ready));
      this.#ready.splice(before + 1, 0, ready);
    }
    this.#match();
    if (this.#ready.length > this.#takers.length) locks.keepAhead(ready.record, cluster.nowMs());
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
    const { cluster, deserializers, locks, onUndecodable, postpone, retry, settle } = this.#options;
    // A deserializer fails when `close` aborts its signal, which is no fault of the record.
    if (deserializers.signal?.aborted === true) postpone(record, 0);
    if (record.state !== "begun" && !locks.begin(record, cluster.nowMs())) return;
    onUndecodable(record, error);
    const { cause } = error;
    const isOutage = isRegistryFault(cause);
    if (isOutage) this.outage = { error: cause, untilMs: cluster.nowMs() + OUTAGE_MS };
    if (outcome === "reject") settle(record, outcome, error.message);
    else if (isOutage) postpone(record, OUTAGE_DELAY_MS);
    else retry(record, error);
  }

  /** Starts take turns, so that a job that kills the process costs those behind it no attempt. */
  #isStartPending(nowMs: number): boolean {
    return [...this.#starting].some(
      ([{ sinceMs }, { ready }]) => ready !== undefined && nowMs - sinceMs < START_TURN_MS,
    );
  }

  #match(): void {
    const { cluster, locks } = this.#options;
    while (this.#takers.length > 0) {
      const next = this.#ready[0];
      if (next === undefined) return;
      const { record } = next;
      const nowMs = cluster.nowMs();
      const isQuiet = this.#recordsPerSecond < BUSY_RECORDS_PER_SECOND;
      const waits = record.isSuspect || isQuiet;
      if (waits && (this.#isStartPending(nowMs) || locks.mustWait(record, nowMs))) return;
      this.#ready.shift();
      if (!locks.begin(record, nowMs)) continue;
      const taker = this.#takers.shift() as Taker<Key, Value>;
      if (waits || "raw" in next)
        this.#starting.set(record, { taker, ready: next, owedSinceMs: nowMs });
      else this.#deliver(record, next.message, taker);
    }
  }

  #deliver(record: HeldRecord, decoded: Message<Key, Value>, taker: Taker<Key, Value>): void {
    this.outage = undefined;
    const delivery = new Delivery(record, this.#options);
    this.#options.onBegun(delivery);
    taker.resolve({ message: new DeliveredMessage(decoded, delivery), delivery });
  }
}
