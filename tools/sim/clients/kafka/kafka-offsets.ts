/** Where logs begin and end, asked of their leaders in Kafka's protocol. */
import { OttlaError, toOttlaError } from "../../../../src/core/model/errors.ts";
import { codeOf, type KafkaLink, kafkaError, RETRY_MS } from "./kafka-link.ts";

export const EARLIEST = -2;
export const LATEST = -1;
const LIST_OFFSETS_VERSION = 6;

export interface OffsetQuery {
  readonly topic: string;
  readonly partition: number;
  /** Milliseconds since 1970, or `EARLIEST` or `LATEST`. */
  readonly timestamp: number;
}

export interface FoundOffset {
  /** -1: there is no such record. */
  readonly offset: number;
  readonly timestamp: number;
}

/** One answer for each query, in order. Tries for `patienceMs`, then rejects with the last error. */
export async function listOffsets(
  link: KafkaLink,
  queries: readonly OffsetQuery[],
  patienceMs: number,
): Promise<readonly FoundOffset[]> {
  const untilMs = link.nowMs + patienceMs;
  const found = new Map<OffsetQuery, FoundOffset>();
  for (let anew = false; ; anew = true) {
    let last: unknown;
    for (const query of queries) {
      if (found.has(query)) continue;
      try {
        found.set(query, await listOne(link, query, anew));
      } catch (thrown) {
        const { code, retriable } = toOttlaError(thrown);
        if (!retriable && code !== "NETWORK_EXCEPTION") throw thrown;
        last = thrown;
      }
    }
    if (last === undefined) break;
    if (link.nowMs >= untilMs || link.closed) throw last;
    await link.sleep(RETRY_MS);
  }
  return queries.map((query) => found.get(query) as FoundOffset);
}

async function listOne(link: KafkaLink, query: OffsetQuery, anew: boolean): Promise<FoundOffset> {
  const { partition: partitionIndex, timestamp, topic: name } = query;
  const leader = await link.leader(name, partitionIndex, anew);
  const { topics } = await link.ask(leader, "ListOffsets", LIST_OFFSETS_VERSION, {
    replicaId: -1,
    isolationLevel: link.options.readsCommitted === true ? 1 : 0,
    topics: [
      {
        name,
        partitions: [
          {
            partitionIndex,
            currentLeaderEpoch: link.partition(name, partitionIndex)?.leaderEpoch ?? -1,
            timestamp,
          },
        ],
      },
    ],
    timeoutMs: link.options.requestTimeoutMs,
  });
  const found = topics[0]?.partitions[0];
  if (found === undefined) throw new OttlaError("UNKNOWN_SERVER_ERROR", "no offset is answered");
  if (codeOf(found.errorCode) !== undefined) {
    throw kafkaError(found.errorCode, `ListOffsets of ${name}-${partitionIndex}`);
  }
  return found;
}
