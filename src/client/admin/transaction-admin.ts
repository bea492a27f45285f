/** Transaction administration (KIP-664): the requests that `Admin` sends to coordinators and leaders. */
import { OttlaError, toOttlaError } from "../../core/model/errors.ts";
import { type BrokerId, NONE, type Offset } from "../../core/model/ids.ts";
import { TRANSACTION_STATE_TOPIC } from "../../core/model/internal-topics.ts";
import { LIMITS } from "../../core/model/limits.ts";
import { type ClusterClient, RETRY_LIMITS } from "../cluster/cluster-client.ts";
import { CoordinatorLink } from "../cluster/coordinator-link.ts";
import { retryDelayMs } from "../cluster/core/retry-delay.ts";
import { callLeaders, QUICK_ATTEMPT_MS } from "../cluster/leader-calls.ts";
import type { DescribedTransactionMessage, ListTransactionsRequest } from "../cluster/messages.ts";
import { attemptOf, type CallOptions as Call } from "../cluster/transport.ts";
import type { TopicPartition } from "../consumer/types.ts";
import { errorFrom, throwIf } from "../errors.ts";
import { isTransient } from "../producer/core/transaction-core.ts";
import type { CallOptions } from "./types.ts";

/** Kafka's names. Only `Ongoing`, `PrepareCommit` and `PrepareAbort` hold consumers back. */
export type TransactionState =
  | "Empty"
  | "Ongoing"
  | "PrepareCommit"
  | "PrepareAbort"
  | "CompleteCommit"
  | "CompleteAbort"
  | "PrepareEpochFence"
  | "Dead";

export interface ListTransactionsOptions extends CallOptions {
  /** Default: all states. */
  readonly states?: readonly TransactionState[] | undefined;
  /** Default: all producers. */
  readonly producerIds?: readonly number[] | undefined;
}

export interface AbortTransactionOptions extends CallOptions {
  /**
   * Aborts only the transaction with this `startTimestampMs`. The call rejects with PREVIEW_OUTDATED if
   * that one has committed, or if its outcome is no longer known. Default: the one that is open.
   */
  readonly startTimestampMs?: number | undefined;
}

export interface TransactionListing {
  readonly transactionalId: string;
  readonly state: TransactionState;
  readonly producerId: number;
  readonly producerEpoch: number;
  readonly timeoutMs: number;
  /** When the open transaction began, in ms since the Unix epoch; null if none is open. */
  readonly startTimestampMs: number | null;
  /** The broker that coordinates the transactional id. */
  readonly coordinator: BrokerId;
}

export interface TransactionDescription extends TransactionListing {
  /** The partitions of the open transaction that have no marker yet. */
  readonly partitions: readonly TopicPartition[];
  /** Set if partitions are left out, because the caller may not describe their topics. */
  readonly hasHiddenTopics?: boolean;
}

export interface ProducerDescription {
  readonly producerId: number;
  readonly producerEpoch: number;
  /** -1 if the producer has written no batch in this epoch. */
  readonly lastSequence: number;
  /** The timestamp of the producer's last record or marker, in ms since the Unix epoch. */
  readonly lastTimestampMs: number;
  /** The coordinator epoch of the producer's last marker; -1 if there is none. */
  readonly coordinatorEpoch: number;
  /** The first offset of the producer's open transaction; null if none is open. */
  readonly transactionStartOffset: Offset | null;
}

export interface PartitionProducers extends TopicPartition {
  readonly producers: readonly ProducerDescription[];
}

/** A producer's transaction in one partition, with the values of `describeProducers`. */
export interface PartitionTransaction extends TopicPartition {
  readonly producerId: number;
  readonly producerEpoch: number;
  readonly coordinatorEpoch: number;
}

const OPEN_STATES: ReadonlySet<string> = new Set(["Ongoing", "PrepareCommit", "PrepareAbort"]);
/** Timeout of one attempt that waits for the in-sync replicas. */
const WRITE_ATTEMPT_MS = 10_000;
const AT_ONCE_COUNT = 20;

/** Lists the transactional ids of all coordinators, and waits for one that is moving or loading. */
export async function listTransactions(
  cluster: ClusterClient,
  request: ListTransactionsRequest,
  options: Call,
): Promise<readonly TransactionListing[]> {
  const startMs = cluster.nowMs();
  const leftMs = (): number => Math.max(1, options.timeoutMs - (cluster.nowMs() - startMs));
  for (;;) {
    try {
      return await listOnce(cluster, request, { ...options, timeoutMs: leftMs() });
    } catch (thrown) {
      const waitMs = retryDelayMs(cluster.nowMs() - startMs, RETRY_LIMITS);
      const error = toOttlaError(thrown);
      if (!error.retriable || error.code === "NO_BROKER_REACHABLE" || leftMs() <= waitMs)
        throw error;
      cluster.rotateBroker();
      await cluster.environment.timers.sleep(waitMs, options.signal);
    }
  }
}

async function listOnce(
  cluster: ClusterClient,
  request: ListTransactionsRequest,
  options: Call,
): Promise<readonly TransactionListing[]> {
  const { brokers, topics } = await cluster.refresh([TRANSACTION_STATE_TOPIC], {
    ...options,
    allowAutoTopicCreation: false,
  });
  const [topic] = topics;
  // The topic does not exist until the first transactional producer starts.
  if (topic === undefined || topic.error?.code === "UNKNOWN_TOPIC_OR_PARTITION") return [];
  // A user who may not see the topic asks every live broker, as Kafka's clients do.
  const isHidden = topic.error?.code === "TOPIC_AUTHORIZATION_FAILED";
  if (!isHidden) throwIf(topic.error);
  const asked = isHidden
    ? brokers.map(({ id }) => id)
    : topic.partitions.map(({ leader }) => leader);
  const call = attemptOf(options, QUICK_ATTEMPT_MS);
  const lists = await Promise.all(
    [...new Set(asked)].map(async (leader) => {
      const connection = leader === NONE ? undefined : cluster.connection(leader);
      const answer = await connection?.call("ListTransactions", request, call);
      if (answer === undefined || answer.lacksCoordinator) {
        const message = `a partition of ${TRANSACTION_STATE_TOPIC} has no leader: its transactions cannot be listed`;
        throw new OttlaError("COORDINATOR_NOT_AVAILABLE", message);
      }
      return answer.transactions.map((each) => listing(each, leader));
    }),
  );
  // Two brokers may list the same id if its coordinator moves between their responses.
  const byId = new Map(lists.flat().map((each) => [each.transactionalId, each]));
  return [...byId.values()].sort((a, b) => (a.transactionalId < b.transactionalId ? -1 : 1));
}

export async function describeTransactions(
  cluster: ClusterClient,
  transactionalIds: readonly string[],
  options: Call,
): Promise<readonly TransactionDescription[]> {
  const described: TransactionDescription[] = [];
  for (let at = 0; at < transactionalIds.length; at += AT_ONCE_COUNT) {
    const some = transactionalIds.slice(at, at + AT_ONCE_COUNT);
    described.push(...(await Promise.all(some.map((id) => describeOne(cluster, id, options)))));
  }
  return described;
}

function describeOne(
  cluster: ClusterClient,
  id: string,
  options: Call,
): Promise<TransactionDescription> {
  return new CoordinatorLink(cluster, { type: "transaction", id }).call(
    {
      send: async (connection, call, coordinator) => {
        const request = { transactionalIds: [id] };
        const [found] = (await connection.call("DescribeTransactions", request, call)).transactions;
        if (found === undefined) {
          throw new OttlaError("UNKNOWN_SERVER_ERROR", `the coordinator did not describe ${id}`);
        }
        if (found.error !== null) throw errorFrom(found.error);
        const partitions = found.partitions.map(({ partition, topic }) => ({ topic, partition }));
        const hidden = found.hasHiddenTopics && { hasHiddenTopics: true };
        return { ...listing(found, coordinator), partitions, ...hidden };
      },
      shouldRetry: isTransient,
    },
    options,
  );
}

export function abortTransaction(
  cluster: ClusterClient,
  transactionalId: string,
  startTimestampMs: number | undefined,
  options: Call,
): Promise<{ readonly aborted: boolean }> {
  return new CoordinatorLink(cluster, { type: "transaction", id: transactionalId }).call(
    {
      send: async (connection, call) => {
        const { aborted } = await (startTimestampMs === undefined
          ? connection.call("AbortTransaction", { transactionalId }, call)
          : connection.call(
              "AbortStartedTransaction",
              { transactionalId, startTimestampMs },
              call,
            ));
        return { aborted };
      },
      shouldRetry: isTransient,
    },
    options,
  );
}

export async function describeProducers(
  cluster: ClusterClient,
  partitions: readonly TopicPartition[],
  options: Call,
): Promise<readonly PartitionProducers[]> {
  const described: PartitionProducers[] = [];
  for (let at = 0; at < partitions.length; at += LIMITS.topicsPerRequestCount) {
    const results = await callLeaders(
      cluster,
      {
        items: partitions.slice(at, at + LIMITS.topicsPerRequestCount),
        attemptMs: QUICK_ATTEMPT_MS,
        send: async (connection, some, call) =>
          (await connection.call("DescribeProducers", { partitions: some }, call)).partitions,
      },
      options,
    );
    for (const { partition, producers, topic } of results) {
      described.push({
        topic,
        partition,
        producers: producers.map((each) => ({
          producerId: each.producerId,
          producerEpoch: each.producerEpoch,
          lastSequence: each.lastSequence,
          lastTimestampMs: each.lastTimestampMs,
          coordinatorEpoch: each.coordinatorEpoch,
          transactionStartOffset:
            each.transactionStartOffset < 0 ? null : each.transactionStartOffset,
        })),
      });
    }
  }
  return described;
}

export async function abortPartitionTransaction(
  cluster: ClusterClient,
  transaction: PartitionTransaction,
  options: Call,
): Promise<void> {
  const { partition, topic } = transaction;
  await callLeaders(
    cluster,
    {
      items: [transaction],
      attemptMs: WRITE_ATTEMPT_MS,
      send: async (connection, _, call) => {
        await connection.call("AbortPartitionTransaction", transaction, call);
        return [{ topic, partition, error: null, leader: null }];
      },
    },
    options,
  );
}

function listing(message: DescribedTransactionMessage, coordinator: BrokerId): TransactionListing {
  const { producerEpoch, producerId, startTimestampMs, state, timeoutMs, transactionalId } =
    message;
  return {
    transactionalId,
    state: state as TransactionState,
    producerId,
    producerEpoch,
    timeoutMs,
    startTimestampMs: OPEN_STATES.has(state) && startTimestampMs >= 0 ? startTimestampMs : null,
    coordinator,
  };
}
