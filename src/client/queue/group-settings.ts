/** Stores the settings of a share group that a queue consumer's options give. */
import { toOttlaError } from "../../core/model/errors.ts";
import type { ClusterClient } from "../cluster/cluster-client.ts";
import type { DescribeConfigsResponse } from "../cluster/messages.ts";
import { throwIf } from "../errors.ts";
import { DEAD_LETTER_KEY, type ResolvedQueueOptions } from "./options.ts";

const GROUP_RESOURCE = 32;
const SET_OPERATION = 0;
/** How long to wait for a broker that does not show the settings, or does not answer. */
const SPREAD_MS = 3_000;
const POLL_MS = 20;

/** Changes only what differs. Safe to repeat. */
export async function storeGroupSettings(
  cluster: ClusterClient,
  { groupConfigs, groupId }: ResolvedQueueOptions,
  signal: AbortSignal,
): Promise<void> {
  if (groupConfigs.size === 0) return;
  const options = { timeoutMs: cluster.options.requestTimeoutMs, signal, hedge: true };
  const resource = { type: GROUP_RESOURCE, name: groupId };
  const describe = { resources: [resource] };
  const changesOf = ({ resources: [described] }: DescribeConfigsResponse): [string, string][] => {
    throwIf(described?.error ?? null, `the settings of group ${groupId}: `);
    const stored = new Map(described?.entries.map(({ key, value }) => [key, value]));
    return [...groupConfigs].filter(([key, value]) => stored.get(key) !== value);
  };

  const changes = changesOf(await cluster.find("DescribeConfigs", describe, options));
  const deadLetterTopic = groupConfigs.get(DEAD_LETTER_KEY);
  if (deadLetterTopic !== undefined) {
    // A worker needs no rights on a topic that the group already names.
    await createIfMissing(cluster, deadLetterTopic, signal).catch((thrown: unknown) => {
      if (changes.some(([key]) => key === DEAD_LETTER_KEY)) throw thrown;
    });
  }
  if (changes.length > 0) {
    const operations = changes.map(([key, value]) => ({ key, value, operation: SET_OPERATION }));
    const request = { resources: [{ resource, operations }], validateOnly: false, confirm: true };
    const { resources } = await cluster.find("IncrementalAlterConfigs", request, options);
    throwIf(resources[0]?.error ?? null, `the settings of group ${groupId}: `);
  }

  // A leader that has not learned the settings would fix the group's start by the old ones.
  const untilMs = cluster.nowMs() + SPREAD_MS;
  const isSeenBy = async (brokerId: number): Promise<boolean> => {
    const timeoutMs = Math.max(1, untilMs - cluster.nowMs());
    const call = cluster
      .connection(brokerId)
      ?.call("DescribeConfigs", describe, { timeoutMs, signal });
    return call === undefined || changesOf(await call).length === 0;
  };
  await Promise.allSettled(
    cluster.cache.brokers().map(async ({ id }) => {
      while (cluster.nowMs() < untilMs && !(await isSeenBy(id))) {
        await cluster.environment.timers.sleep(POLL_MS, signal);
      }
    }),
  );
}

async function createIfMissing(
  cluster: ClusterClient,
  name: string,
  signal: AbortSignal,
): Promise<void> {
  const options = { timeoutMs: cluster.options.requestTimeoutMs, signal };
  await cluster.refresh([name], { ...options, allowAutoTopicCreation: false });
  if (cluster.cache.topic(name) !== undefined) return;
  const topic = { name, partitions: -1, replicationFactor: -1, assignment: [], configs: {} };
  const request = { topics: [topic], validateOnly: false };
  try {
    const { topics } = await cluster.find("CreateTopics", request, { ...options, hedge: false });
    throwIf(topics[0]?.error ?? null, `the dead-letter topic ${name}: `);
  } catch (thrown) {
    if (toOttlaError(thrown).code !== "TOPIC_ALREADY_EXISTS") throw thrown;
  }
}
