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

export interface Taken<Key, Value> {
  readonly message: QueueMessage<Key, Value>;
  readonly record: HeldRecord;
}

export interface InboxOptions<Key, Value> extends Settler {
  readonly cluster: ClusterClient;
  readonly locks: Locks;
  readonly deserializers: Deserializers<Key, Value>;
  readonly onBegun: (delivery: Delivery) => void;
  readonly onUndecodable: (record: HeldRecord, error: OttlaError) => void;
}

interface Taker<Key, Value> {
  readonly owner: object;
  readonly resolve: (taken: Taken<Key, Value> | undefined) => void;
}

export class Inbox<Key, Value> {
  readonly #options: InboxOptions<Key, Value>;
  readonly #ready: (readonly [HeldRecord, Message<Key, Value>])[] = [];
  #takers: Taker<Key, Value>[] = [];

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
          this.#deserialize(wanted.get(raw.offset) as HeldRecord, raw);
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

  #deserialize(record: HeldRecord, raw: RawRecord): void {
    const onMessage = (message: Message<Key, Value>): void => {
      this.#ready.push([record, message]);
      this.#match();
    };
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
    if (!locks.begin(record, cluster.nowMs())) return;
    onUndecodable(record, error);
    if (outcome === "reject") settle(record, outcome, error.message);
    else releaseAfter(record, error.message, doubledDelayMs(record, RETRY_DELAY_MS));
  }

  #match(): void {
    const { cluster, locks, onBegun } = this.#options;
    while (this.#takers.length > 0) {
      const next = this.#ready.shift();
      if (next === undefined) return;
      const [record, decoded] = next;
      if (!locks.begin(record, cluster.nowMs())) continue;
      const delivery = new Delivery(record, this.#options);
      onBegun(delivery);
      this.#takers.shift()?.resolve({ message: new DeliveredMessage(decoded, delivery), record });
    }
  }
}
