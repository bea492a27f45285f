/** Reports keys that a producer has placed with another partitioner than joins and queries assume. */
import { partitionOfKey } from "../../core/base/murmur2.ts";
import type { InputRecord } from "../plan.ts";
import type { Clients } from "./clients.ts";

const WARNING_INTERVAL_MS = 60_000;

/** It only warns, because aggregates are right with any partitioner that all producers share. */
export class KeyPlacement {
  readonly #clients: Clients;
  readonly #quietUntilMs = new Map<string, number>();

  constructor(clients: Clients) {
    this.#clients = clients;
  }

  /** The records are of one topic, which has `count` partitions. */
  check(records: readonly InputRecord[], count: number): void {
    if (count <= 1) return;
    const stray = records.find(
      ({ key, partition }) => key !== null && partitionOfKey(key, count) !== partition,
    );
    if (stray === undefined) return;
    const { key, offset, partition, topic } = stray;
    const nowMs = this.#clients.nowMs();
    if (nowMs < (this.#quietUntilMs.get(topic) ?? nowMs)) return;
    this.#quietUntilMs.set(topic, nowMs + WARNING_INTERVAL_MS);
    const message = `the key at offset ${offset} of ${topic}-${partition} belongs in partition ${partitionOfKey(key as Buffer, count)} by the default partitioner (murmur2), so queries and joins can miss it; write the topic with that partitioner (in librdkafka, partitioner=murmur2_random), or read it as a stream and repartition it with keyBy; then start over with "ottla streams reset"`;
    this.#clients.alert("OTTLA_STREAMS_PARTITIONER", { topic, partition, offset }, message);
  }
}
