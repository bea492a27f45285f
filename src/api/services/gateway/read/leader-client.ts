/**
 * Asks partition leaders for offsets and batches, for one caller. Unlike a consumer, it fetches only
 * what a read asks for, and nothing ahead.
 */
import { onAbort } from "../../../../adapters/system/on-abort.ts";
import { listOffsets } from "../../../../client/admin/log-admin.ts";
import { ClusterClient } from "../../../../client/cluster/cluster-client.ts";
import { callLeaders } from "../../../../client/cluster/leader-calls.ts";
import type { FetchedPartitionMessage } from "../../../../client/cluster/messages.ts";
import type { CallOptions, Connection } from "../../../../client/cluster/transport.ts";
import { abortedError } from "../../../../client/errors.ts";
import type {
  ClientOptions,
  IsolationLevel,
  OffsetQuery,
  TopicPartition,
} from "../../../../client/index.ts";
import { OttlaError } from "../../../../core/model/errors.ts";
import { NONE } from "../../../../core/model/ids.ts";
import { type Batch, lastOffset, splitBatches } from "../../../../core/record/batch.ts";
import { GATEWAY_LIMITS } from "../limits.ts";

export interface LeaderCall {
  readonly isolation: IsolationLevel;
  readonly signal: AbortSignal;
}

export interface BatchRequest extends TopicPartition {
  readonly topicId: string;
  readonly from: number;
  /** Exclusive. The fetch ends with the batch that reaches it. */
  readonly to: number;
  /** How many more bytes to ask for, or 0 to end. The leader sends the fewest batches that have so many. */
  readonly moreBytes: (soFar: Fetched) => number;
}

export interface Fetched {
  /** Oldest first. The first may begin before `from`. */
  readonly batches: readonly Batch[];
  readonly bytes: number;
  /** The offset after the last batch. */
  readonly to: number;
}

/** The offsets of a read no longer name its records. */
export class Overtaken extends OttlaError {}

const OVERTAKEN_CODES: readonly string[] = ["OFFSET_OUT_OF_RANGE", "UNKNOWN_TOPIC_ID"];

type Answer = TopicPartition & Pick<FetchedPartitionMessage, "error" | "leader"> & Fetched;

export class LeaderClient {
  readonly #cluster: ClusterClient;

  constructor(options: ClientOptions) {
    this.#cluster = new ClusterClient(options);
  }

  /** An offset is -1 if no record is at or after the time. */
  async offsets(
    queries: readonly OffsetQuery[],
    { isolation, signal }: LeaderCall,
  ): Promise<readonly number[]> {
    const readCommitted = isolation === "read_committed";
    const call = { signal, timeoutMs: GATEWAY_LIMITS.leaderWaitMs };
    const results = await listOffsets(this.#cluster, queries, { readCommitted }, call);
    return results.map(({ offset }) => offset);
  }

  /** Rejects with `Overtaken` if the records at `from`, or the topic, are gone. */
  async batches(request: BatchRequest, { isolation, signal }: LeaderCall): Promise<Fetched> {
    const { leaderWaitMs } = GATEWAY_LIMITS;
    const [fetched] = await callLeaders(
      this.#cluster,
      {
        items: [request],
        attemptMs: leaderWaitMs / 2,
        send: async (connection, _items, call) => {
          const answer = await this.#fetch(connection, request, isolation, call);
          if (!OVERTAKEN_CODES.includes(answer.error?.code ?? "")) return [answer];
          throw new Overtaken("OFFSET_OUT_OF_RANGE", String(answer.error?.message));
        },
      },
      { signal, timeoutMs: leaderWaitMs },
    );
    return fetched as Answer;
  }

  async close(): Promise<void> {
    this.#cluster.close();
  }

  /** The partitions of a stream share its credit, so each fetch has a stream of its own. */
  async #fetch(
    connection: Connection,
    request: BatchRequest,
    isolation: IsolationLevel,
    { signal, timeoutMs }: CallOptions,
  ): Promise<Answer> {
    const { from, moreBytes, partition, to, topic, topicId } = request;
    const { promise, reject, resolve } = Promise.withResolvers<Answer>();
    const fetched = { batches: [] as Batch[], bytes: 0, to: from };
    const readCommitted = isolation === "read_committed";
    let grantedBytes = moreBytes(fetched);
    const take = ({ batches, error, leader }: FetchedPartitionMessage): void => {
      for (const batch of splitBatches(batches)) {
        fetched.batches.push(batch);
        fetched.to = lastOffset(batch.header) + 1;
      }
      fetched.bytes += batches.length;
      const hasEnded = error !== null || fetched.to >= to;
      if (!hasEnded && fetched.bytes < grantedBytes) return;
      const bytes = hasEnded ? 0 : moreBytes(fetched);
      // The last batch may have overdrawn the credit.
      const creditBytes = fetched.bytes + bytes - grantedBytes;
      grantedBytes += creditBytes;
      if (bytes > 0) stream.send({ start: [], stop: [], limits: [], creditBytes, readCommitted });
      else resolve({ topic, partition, error, leader, ...fetched });
    };
    const stream = connection.openFetch({
      onMessage: ({ partitions }) => {
        try {
          partitions.forEach(take);
        } catch (thrown) {
          reject(thrown);
        }
      },
      onEnd: reject,
    });
    const late = this.#cluster.environment.timers.after(timeoutMs, () => {
      const message = `the leader of ${topic}-${partition} did not deliver its records in time`;
      reject(new OttlaError("REQUEST_TIMED_OUT", message));
    });
    const forget = signal && onAbort(signal, () => reject(abortedError(signal)));
    try {
      if (signal?.aborted === true) throw abortedError(signal);
      const start = { handle: 1, topic, topicId, partition, offset: from };
      stream.send({
        start: [{ ...start, currentLeaderEpoch: NONE, maxBytes: 0 }],
        stop: [],
        limits: [],
        creditBytes: grantedBytes,
        readCommitted,
      });
      return await promise;
    } finally {
      late.cancel();
      forget?.();
      stream.close();
    }
  }
}
