/** One broker's Fetch stream. The client sends positions and credit, and receives batches. */
import { isErrorCode, type OttlaError } from "../../core/model/errors.ts";
import type { FetchedPartitionMessage, FetchRequest } from "../cluster/messages.ts";
import type { ClientStream, Connection } from "../cluster/transport.ts";
import type { FetchedData, FetchRequestEffect } from "./core/fetch-effects.ts";

export interface FetchStreamEvents {
  onFetched(fetched: readonly FetchedData[]): void;
  /** Called before `onFetched` for an error that names the leader. */
  onHint(handle: number, leader: NonNullable<FetchedPartitionMessage["leader"]>): void;
  onEnd(error: OttlaError): void;
}

export class FetchStream {
  readonly #stream: ClientStream<FetchRequest>;

  constructor(connection: Connection, events: FetchStreamEvents) {
    this.#stream = connection.openFetch({
      onMessage: ({ partitions }) => {
        for (const { handle, leader } of partitions) {
          if (leader !== null) events.onHint(handle, leader);
        }
        events.onFetched(partitions.map(fetchedData));
      },
      onEnd: (error) => events.onEnd(error),
    });
  }

  send(request: FetchRequestEffect, maxBytes: number, readCommitted: boolean): void {
    const { creditBytes, limits, start, stop } = request;
    this.#stream.send({
      start: start.map((each) => ({
        handle: each.handle,
        topic: each.topic,
        partition: each.partition,
        offset: each.offset,
        currentLeaderEpoch: each.leaderEpoch,
        maxBytes,
        lastFetchedEpoch: each.lastFetchedEpoch,
        ...(each.clientRack === undefined ? {} : { clientRack: each.clientRack }),
        ...(each.topicId === "" ? {} : { topicId: each.topicId }),
      })),
      stop,
      creditBytes,
      limits,
      readCommitted,
    });
  }

  close(): void {
    this.#stream.close();
  }
}

function fetchedData(fetched: FetchedPartitionMessage): FetchedData {
  const { batches, error, handle, highWatermark, logStartOffset } = fetched;
  const lastStableOffset = fetched.lastStableOffset < 0 ? undefined : fetched.lastStableOffset;
  const common = { handle, highWatermark, lastStableOffset, logStartOffset, batches };
  if (error === null) {
    return {
      error: undefined,
      preferredReadReplica: fetched.preferredReadReplica ?? undefined,
      epochBefore: fetched.epochBefore ?? undefined,
      ...common,
    };
  }
  const code = isErrorCode(error.code) ? error.code : "UNKNOWN_SERVER_ERROR";
  const failure = { code, message: error.message };
  const divergedAt = fetched.divergedAt ?? undefined;
  return { error: failure, divergedAt, ...common };
}
