/** Reads a Kafka or Ottla cluster through Kafka's protocol. */
import { exponentialBackoffMs } from "../../core/base/backoff.ts";
import { compareText } from "../../core/base/text.ts";
import { ERRORS, type ErrorCode, toOttlaError } from "../../core/model/errors.ts";
import { type BrokerId, NONE } from "../../core/model/ids.ts";
import { SourceBrokers, type SourceOptions } from "./brokers.ts";
import {
  clusterOf,
  fetchedOf,
  nameOf,
  omitted,
  settingsOf,
  sizesOf,
  sourceError,
  topicRuns,
} from "./core/responses.ts";
import { metadataRequest } from "./session.ts";
import type { Failed, MirrorSource, SourcePartition } from "./source.ts";

const BACKOFF = { firstMs: 50, maxMs: 1_000 };
const TIMESTAMPS = { start: -2, stable: -1, end: -1 } as const;
const FETCH_WITH_TOPIC_IDS = 13;
const TOPIC_RESOURCE = 2;
/** Keeps a response far below the decoder's limit of list elements. */
const SETTINGS_TOPICS_COUNT = 500;

type Led<Item> = Item & { readonly currentLeaderEpoch: number };
type Results<Result> = Map<string, Result | Failed>;

/** Connects at the first call. Nothing is retried until one call has reached a broker. */
export function kafkaSource(options: SourceOptions): MirrorSource {
  const brokers = new SourceBrokers(options);
  const { ports, timeoutMs } = options;

  /** Returns a function that waits before a retry, or returns false if there is to be none. */
  function backoff(): () => Promise<boolean> {
    const deadlineMs = ports.clock.monotonicMs() + timeoutMs;
    let retriesCount = 0;
    return async () => {
      const delayMs = exponentialBackoffMs(BACKOFF, retriesCount);
      if (!brokers.hasConnected || ports.clock.monotonicMs() + delayMs >= deadlineMs) return false;
      await brokers.sleep(delayMs);
      retriesCount++;
      return true;
    };
  }

  /** Repeats `attempt` for the items that have no result, or a retriable error. */
  async function retried<Item, Result extends object>(
    items: readonly Item[],
    keyOf: (item: Item) => string,
    attempt: (left: readonly Item[], results: Results<Result>) => Promise<void>,
  ): Promise<(Result | Failed)[]> {
    const results: Results<Result> = new Map();
    const resultOf = (item: Item): Result | Failed =>
      results.get(keyOf(item)) ?? omitted(keyOf(item));
    const mayRetry = backoff();
    for (let left = items; left.length > 0;) {
      await attempt(left, results).catch((thrown) => {
        for (const item of left) results.set(keyOf(item), failed(thrown));
      });
      left = left.filter((item) => {
        const result = resultOf(item);
        return "error" in result && ERRORS[(result as Failed).error.code].retriable;
      });
      if (left.length > 0 && !(await mayRetry())) break;
    }
    return items.map(resultOf);
  }

  /** `ask` gets one leader's items, grouped by topic. Kafka refuses a partition that is repeated. */
  async function askLeaders<Item extends SourcePartition, Result extends object>(
    items: readonly Item[],
    ask: (
      leader: BrokerId,
      topics: [Led<Item>, ...Led<Item>[]][],
      results: Results<Result>,
    ) => Promise<void>,
  ): Promise<(Result | Failed)[]> {
    const seen = new Set<string>();
    const repeatAt = items.findIndex((item) => seen.size === seen.add(nameOf(item)).size);
    if (repeatAt >= 0) {
      const head = await askLeaders(items.slice(0, repeatAt), ask);
      return [...head, ...(await askLeaders(items.slice(repeatAt), ask))];
    }
    return retried<Item, Result>(items, nameOf, async (left, results) => {
      const cluster = clusterOf(
        await brokers.metadata([...new Set(left.map(({ topic }) => topic))]),
      );
      const partitions = new Map(cluster.topics.map((topic) => [topic.name, topic.partitions]));
      const byLeader = new Map<BrokerId, Led<Item>[]>();
      for (const item of left.toSorted((one, other) => compareText(one.topic, other.topic))) {
        const state = partitions.get(item.topic)?.[item.partition];
        if (state === undefined || state.leader === NONE) {
          const { error } = unserved(
            item,
            state ? "LEADER_NOT_AVAILABLE" : "UNKNOWN_TOPIC_OR_PARTITION",
          );
          results.set(nameOf(item), { error: cluster.errors.get(item.topic) ?? error });
          continue;
        }
        if (!byLeader.has(state.leader)) byLeader.set(state.leader, []);
        byLeader.get(state.leader)?.push({ ...item, currentLeaderEpoch: state.leaderEpoch });
      }
      await Promise.all(
        [...byLeader].map(([leader, led]) =>
          ask(leader, topicRuns(led), results).catch((thrown) => {
            for (const item of led) results.set(nameOf(item), failed(thrown));
          }),
        ),
      );
    });
  }

  const describe: MirrorSource["describe"] = async (topics) => {
    for (const mayRetry = backoff(); ;) {
      try {
        return clusterOf(await brokers.metadata(topics));
      } catch (thrown) {
        if (!toOttlaError(thrown).retriable || !(await mayRetry())) throw thrown;
      }
    }
  };

  const fetch: MirrorSource["fetch"] = async (leader, positions, limits) => {
    const { maxBytes, maxWaitMs } = limits;
    const isolationLevel = limits.readCommitted ? 1 : 0;
    const topics = topicRuns(positions).map((run) => ({
      topic: run[0].topic,
      topicId: run[0].topicId,
      partitions: run.map((position) => ({
        partition: position.partition,
        currentLeaderEpoch: position.leaderEpoch,
        fetchOffset: position.offset,
        lastFetchedEpoch: position.lastFetchedEpoch,
        partitionMaxBytes: position.maxBytes,
      })),
    }));
    let isByName = false;
    const response = await brokers.ask(
      leader,
      "Fetch",
      (version) => {
        isByName = version < FETCH_WITH_TOPIC_IDS;
        return {
          maxWaitMs,
          minBytes: 1,
          maxBytes,
          isolationLevel,
          topics,
          forgottenTopicsData: [],
          includeAppendTimes: true,
        };
      },
      maxWaitMs,
    );
    const partitions = fetchedOf(response, positions);
    if (isByName && partitions.length > 0) {
      // Before 3.1, Kafka fetches by name, so the records may be those of a re-created topic.
      const names = [...new Set(topics.map(({ topic }) => topic))];
      const metadata = await brokers.ask(leader, "Metadata", () => metadataRequest(names));
      const ids = new Set(metadata.topics.map(({ topicId }) => topicId));
      for (const [at, position] of positions.entries()) {
        if (!ids.has(position.topicId)) partitions[at] = unserved(position, "UNKNOWN_TOPIC_ID");
      }
    }
    return { partitions, isThrottled: response.throttleTimeMs > 0 };
  };

  const listOffsets: MirrorSource["listOffsets"] = (items, which) =>
    askLeaders(items, async (leader, runs, results: Results<{ offset: number }>) => {
      const { topics } = await brokers.ask(leader, "ListOffsets", () => ({
        replicaId: NONE,
        isolationLevel: which === "stable" ? 1 : 0,
        timeoutMs,
        topics: runs.map((run) => ({
          name: run[0].topic,
          partitions: run.map(({ currentLeaderEpoch, partition }) => ({
            partitionIndex: partition,
            currentLeaderEpoch,
            timestamp: TIMESTAMPS[which],
          })),
        })),
      }));
      for (const { name: topic, partitions } of topics) {
        for (const { errorCode, offset, partitionIndex: partition } of partitions) {
          const name = nameOf({ topic, partition });
          results.set(name, errorCode === 0 ? { offset } : noOffsets(name, errorCode));
        }
      }
    });

  const epochEnds: MirrorSource["epochEnds"] = (items) =>
    askLeaders(
      items,
      async (leader, runs, results: Results<{ epoch: number; endOffset: number }>) => {
        const { topics } = await brokers.ask(leader, "OffsetForLeaderEpoch", () => ({
          replicaId: NONE,
          topics: runs.map((run) => ({
            topic: run[0].topic,
            partitions: run.map((item) => ({ ...item, leaderEpoch: item.epoch })),
          })),
        }));
        for (const { partitions, topic } of topics) {
          for (const { endOffset, errorCode, leaderEpoch: epoch, partition } of partitions) {
            const name = nameOf({ topic, partition });
            results.set(name, errorCode === 0 ? { epoch, endOffset } : noOffsets(name, errorCode));
          }
        }
      },
    );

  const describeSettings: MirrorSource["describeSettings"] = (topics) =>
    retried<string, ReturnType<typeof settingsOf>>(topics, String, async (left, results) => {
      for (let at = 0; at < left.length; at += SETTINGS_TOPICS_COUNT) {
        const resources = left.slice(at, at + SETTINGS_TOPICS_COUNT).map((resourceName) => ({
          resourceType: TOPIC_RESOURCE,
          resourceName,
          configurationKeys: null,
        }));
        const response = await brokers.ask("any", "DescribeConfigs", () => ({ resources }));
        for (const result of response.results) results.set(result.resourceName, settingsOf(result));
      }
    });

  const sizes: MirrorSource["sizes"] = async (wanted) => {
    const topics = wanted.map(({ name, partitions }) => ({
      topic: name,
      partitions: [...partitions.keys()],
    }));
    const leaders = new Set(
      wanted.flatMap(({ partitions }) => partitions.map(({ leader }) => leader)),
    );
    leaders.delete(NONE);
    const responses = await Promise.all(
      [...leaders].map((leader) => brokers.ask(leader, "DescribeLogDirs", () => ({ topics }))),
    ).catch(failed);
    // A broker that refuses the request lists no directory.
    const isKnown = !("error" in responses) && responses.every(({ results }) => results.length > 0);
    return isKnown ? sizesOf(responses) : undefined;
  };

  return {
    describe,
    fetch,
    listOffsets,
    epochEnds,
    describeSettings,
    sizes,
    ask: (broker, api, body) => brokers.ask(broker, api, body),
    confirmBrokers: () => brokers.confirm(),
    close: () => brokers.close(),
  };
}

/** Rethrows CLOSED, which ends the whole call. */
function failed(thrown: unknown): Failed {
  const { code, message } = toOttlaError(thrown);
  if (code === "CLOSED") throw thrown;
  return { error: { code, message } };
}

function unserved(partition: SourcePartition, code: ErrorCode): Failed {
  return { error: sourceError(ERRORS[code].kafka, `serve ${nameOf(partition)}`) };
}

function noOffsets(name: string, kafkaCode: number): Failed {
  return { error: sourceError(kafkaCode, `list the offsets of ${name}`, "Describe on the topic") };
}
