/** The messages of the Admin's topic calls, and descriptions that wait for a new topic. */

import { OttlaError } from "../../core/model/errors.ts";
import type { RecordPart } from "../../core/model/schema-frames.ts";
import { type ClusterClient, RETRY_LIMITS } from "../cluster/cluster-client.ts";
import { retryDelayMs } from "../cluster/core/retry-delay.ts";
import type { TopicMessage, UnaryCalls } from "../cluster/messages.ts";
import type { CallOptions as Call } from "../cluster/transport.ts";
import { throwFirst } from "./item-errors.ts";
import { retryThrottled } from "./throttled-calls.ts";
import type { CreatedTopic, NewTopic, TopicDescription } from "./types.ts";

/** How long a topic that this Admin created may take to reach the broker that answers. */
const PROPAGATION_MS = 5_000;

/** Describes topics. A topic that this Admin has just created is awaited instead of reported missing. */
export class TopicLookup {
  readonly #cluster: ClusterClient;
  /** When this instance created each recent topic. */
  readonly #createdMs = new Map<string, number>();

  constructor(cluster: ClusterClient) {
    this.#cluster = cluster;
  }

  onCreated(topics: readonly { readonly name: string }[]): void {
    const nowMs = this.#cluster.nowMs();
    for (const [name, createdMs] of this.#createdMs) {
      if (nowMs - createdMs > PROPAGATION_MS) this.#createdMs.delete(name);
    }
    for (const { name } of topics) this.#createdMs.set(name, nowMs);
  }

  async describe(names: readonly string[], call: Call): Promise<readonly TopicDescription[]> {
    const { timers } = this.#cluster.environment;
    const startMs = this.#cluster.nowMs();
    for (;;) {
      const request = { topics: names, noTopics: false, allowAutoTopicCreation: false };
      const { topics } = await this.#cluster.find("Metadata", request, { ...call, hedge: true });
      const refused = topics.find(({ error }) => error !== null);
      if (refused === undefined) {
        const byName = new Map(topics.map((each) => [each.name, each]));
        return names.flatMap((name) => byName.get(name) ?? []).map(describedTopic);
      }
      const nowMs = this.#cluster.nowMs();
      const fresh = nowMs - (this.#createdMs.get(refused.name) ?? -Infinity) < PROPAGATION_MS;
      if (!fresh || refused.error?.code !== "UNKNOWN_TOPIC_OR_PARTITION") throwFirst(topics);
      await timers.sleep(retryDelayMs(nowMs - startMs, RETRY_LIMITS), call.signal);
    }
  }
}

export function newTopicMessage({
  assignment = [],
  configs = {},
  name,
  ...counts
}: NewTopic): UnaryCalls["CreateTopics"]["request"]["topics"][number] {
  return {
    name,
    partitions: counts.partitions ?? -1,
    replicationFactor: counts.replicationFactor ?? -1,
    assignment: assignment.map((replicas) => ({ replicas })),
    configs: Object.fromEntries(
      Object.entries(configs).map(([key, value]) => [key, String(value)]),
    ),
  };
}

export function createdTopics({ topics }: UnaryCalls["CreateTopics"]["response"]): CreatedTopic[] {
  return topics
    .filter(({ error }) => error === null)
    .map(({ id, name, partitions, replicationFactor, warnings }) => ({
      name,
      id,
      partitions,
      replicationFactor,
      ...(warnings.length > 0 && { warnings }),
    }));
}

export async function deleteTopics(
  cluster: ClusterClient,
  topics: readonly (string | { readonly id: string })[],
  { ifExists, internal }: { readonly ifExists: boolean; readonly internal: boolean },
  call: Call,
): Promise<void> {
  const namesIn = (some: typeof topics) => some.filter((each) => typeof each === "string");
  const idsIn = (some: typeof topics) => some.filter((each) => typeof each !== "string");
  // The broker answers in this order.
  const items = [...namesIn(topics), ...idsIn(topics)];
  const results = await retryThrottled(cluster, items, call, (some, attempt) => {
    const request = { topics: namesIn(some), topicIds: idsIn(some).map(({ id }) => id), internal };
    return cluster.find("DeleteTopics", request, attempt);
  });
  const missing = ifExists ? ["UNKNOWN_TOPIC_OR_PARTITION", "UNKNOWN_TOPIC_ID"] : [];
  throwFirst(results.filter(({ error }) => !missing.includes(error?.code ?? "")));
  if (results.length < items.length) {
    const message = "the broker cannot delete a topic by its id; upgrade it, or name the topic";
    throw new OttlaError("UNSUPPORTED_VERSION", message);
  }
}

export function describedTopic({
  demandsSchema,
  id,
  name,
  partitions,
  rewindEpoch,
}: TopicMessage): TopicDescription {
  return {
    name,
    id,
    ...(rewindEpoch > 0 && { rewindEpoch }),
    ...(demandsSchema.length > 0 && { demandsSchema: demandsSchema as readonly RecordPart[] }),
    partitions: partitions
      .map((each) => ({
        partition: each.partition,
        leader: each.leader,
        leaderEpoch: each.leaderEpoch,
        replicas: each.replicas,
        isr: each.isr,
        elr: each.elr,
        lastKnownElr: each.lastKnownElr,
        ...(each.lossEpoch > 0 && { lossEpoch: each.lossEpoch }),
        offlineReplicas: each.offlineReplicas,
      }))
      .sort((left, right) => left.partition - right.partition),
  };
}
