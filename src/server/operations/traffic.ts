/**
 * Counts of the hot paths, kept as plain numbers and handed to the meter when it is read: a label
 * look-up for each batch would cost more than the count is worth.
 */

import type { MetadataDelta } from "../../core/metadata/delta.ts";
import type { CounterName } from "../../core/model/metrics.ts";
import type { TrafficTotals } from "../../ports/gateway-messages.ts";
import type { Ports } from "../../ports/ports.ts";
import { TimeSlices } from "../concurrency/time-slices.ts";

export interface TopicTraffic {
  produceRequests: number;
  produceFailures: number;
  messagesIn: number;
  bytesIn: number;
  bytesRejected: number;
  fetches: number;
  fetchFailures: number;
  bytesOut: number;
  /** The part of `bytesOut` that followers sent (KIP-392). */
  bytesOutOfFollowers: number;
  /** Fetches that were redirected to a follower. */
  readsSentOn: number;
}

export interface TrafficOptions {
  /** Used to drop the series of deleted topics, which would otherwise accumulate. */
  readonly isTopic: (name: string) => boolean;
}

/**
 * The label of the broker's total. Kafka omits the `topic` label there, which Prometheus treats
 * like an empty one. Unknown topics count only here, so that clients cannot create series.
 */
const ALL_TOPICS = "";

const COUNTED = {
  produceRequests: "kafka_server_brokertopicmetrics_totalproducerequests_total",
  produceFailures: "kafka_server_brokertopicmetrics_failedproducerequests_total",
  messagesIn: "kafka_server_brokertopicmetrics_messagesin_total",
  bytesIn: "kafka_server_brokertopicmetrics_bytesin_total",
  bytesRejected: "kafka_server_brokertopicmetrics_bytesrejected_total",
  fetches: "kafka_server_brokertopicmetrics_totalfetchrequests_total",
  fetchFailures: "kafka_server_brokertopicmetrics_failedfetchrequests_total",
  bytesOut: "kafka_server_brokertopicmetrics_bytesout_total",
  bytesOutOfFollowers: "ottla_follower_bytesout_total",
  readsSentOn: "ottla_preferred_read_replica_total",
} as const satisfies Record<keyof TopicTraffic, CounterName>;

const FIELDS = Object.keys(COUNTED) as readonly (keyof TopicTraffic)[];

export class Traffic {
  readonly #ports: Ports;
  readonly #options: TrafficOptions;
  /** The counts since the last scrape. */
  #topics = new Map<string, TopicTraffic>([[ALL_TOPICS, zero()]]);
  /** Topics that the meter has series of. */
  readonly #shown = new Set<string>();
  /** The totals up to the last scrape. */
  #scraped: TrafficTotals = { recordsIn: 0, bytesIn: 0, bytesOut: 0 };

  constructor(ports: Ports, options: TrafficOptions) {
    this.#ports = ports;
    this.#options = options;
    ports.meter.onCollect(() => this.#flush());
  }

  of(topic: string): TopicTraffic {
    const known = this.#topics.get(topic);
    if (known !== undefined) return known;
    if (!this.#options.isTopic(topic)) return this.unknown;
    const fresh = zero();
    this.#topics.set(topic, fresh);
    return fresh;
  }

  get unknown(): TopicTraffic {
    return this.of(ALL_TOPICS);
  }

  /** Moves the counts of deleted topics to the sum, because a scrape may never come. */
  onMetadata({ base, deletedTopics }: Pick<MetadataDelta, "base" | "deletedTopics">): void {
    for (const topicId of deletedTopics) {
      const topic = base.topics.get(topicId)?.name;
      if (topic === undefined) continue;
      const traffic = this.#topics.get(topic) ?? zero();
      this.#topics.delete(topic);
      for (const field of FIELDS) this.unknown[field] += traffic[field];
    }
  }

  /** The totals of all topics since the broker started. */
  totals(): TrafficTotals {
    let { recordsIn, bytesIn, bytesOut } = this.#scraped;
    for (const traffic of this.#topics.values()) {
      recordsIn += traffic.messagesIn;
      bytesIn += traffic.bytesIn;
      bytesOut += traffic.bytesOut;
    }
    return { recordsIn, bytesIn, bytesOut };
  }

  failed(request: string, error: string): void {
    const labels = { request, error };
    this.#ports.meter.count("kafka_network_requestmetrics_errors_total", labels, 1);
  }

  async #flush(): Promise<void> {
    const slices = new TimeSlices(this.#ports);
    this.#scraped = this.totals();
    // Counts that arrive while this yields go to the next scrape.
    const topics = this.#topics;
    this.#topics = new Map([[ALL_TOPICS, zero()]]);
    const sum = topics.get(ALL_TOPICS) ?? zero();
    for (const [topic, traffic] of topics) {
      if (topic === ALL_TOPICS) continue;
      for (const field of FIELDS) sum[field] += traffic[field];
      if (!this.#options.isTopic(topic)) continue;
      this.#shown.add(topic);
      this.#count(topic, traffic);
      if (slices.due) await slices.pause();
    }
    this.#count(ALL_TOPICS, sum);
    for (const topic of this.#shown) {
      if (this.#options.isTopic(topic)) continue;
      this.#shown.delete(topic);
      for (const field of FIELDS) this.#ports.meter.forget(COUNTED[field], { topic });
    }
  }

  #count(topic: string, traffic: TopicTraffic): void {
    const labels = { topic };
    for (const field of FIELDS) this.#ports.meter.count(COUNTED[field], labels, traffic[field]);
  }
}

function zero(): TopicTraffic {
  return {
    produceRequests: 0,
    produceFailures: 0,
    messagesIn: 0,
    bytesIn: 0,
    bytesRejected: 0,
    fetches: 0,
    fetchFailures: 0,
    bytesOut: 0,
    bytesOutOfFollowers: 0,
    readsSentOn: 0,
  };
}
