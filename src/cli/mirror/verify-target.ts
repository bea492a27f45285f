/** Reads a mirror for `verify` and for a rewind, over the fetch stream that consumers use. */
import { listOffsets } from "../../client/admin/log-admin.ts";
import type { ClusterClient } from "../../client/cluster/cluster-client.ts";
import { callLeaders } from "../../client/cluster/leader-calls.ts";
import type { FetchRequest, FetchResponse } from "../../client/cluster/messages.ts";
import type { CallOptions, Connection } from "../../client/cluster/transport.ts";
import { OttlaError } from "../../core/model/errors.ts";
import { NONE, type Offset } from "../../core/model/ids.ts";
import { type Batch, isTransactional, lastOffset, splitBatches } from "../../core/record/batch.ts";
import type { TargetTopic } from "../../mirror/target.ts";
import { PAGE_BYTES, type Page, type Side } from "../../mirror/verify/side.ts";

type Fetched = FetchResponse["partitions"][number];

const WHOLE_CALL = { timeoutMs: 60_000 } as const;
const ATTEMPT_MS = 15_000;
/** The most that a broker sends of one partition at a time. More credit would buy a second response. */
const CREDIT_BYTES = PAGE_BYTES / 4;
const FETCH_START = { handle: 1, currentLeaderEpoch: NONE, maxBytes: CREDIT_BYTES } as const;

export function targetSide(cluster: ClusterClient, { name: topic, topicId }: TargetTopic): Side {
  return {
    name: "mirror",
    async bounds(partitions) {
      const list = async (
        offset: "beginning" | "end",
        readCommitted = false,
      ): Promise<Offset[]> => {
        const queries = partitions.map((partition) => ({ topic, partition, offset }));
        return (await listOffsets(cluster, queries, { readCommitted }, WHOLE_CALL)).map(
          (each) => each.offset,
        );
      };
      // In the other order, growth between the calls would look like an open transaction.
      const [starts, ends, stables] = [
        await list("beginning"),
        await list("end"),
        await list("end", true),
      ];
      return starts.map((start, at) => ({
        start,
        stable: Math.min(stables[at] as Offset, ends[at] as Offset),
        end: ends[at] as Offset,
      }));
    },
    async read(partition, offset) {
      const start = [{ ...FETCH_START, topic, topicId, partition, offset }];
      const send = async (connection: Connection, _: unknown, call: CallOptions) => {
        const fetch = (readCommitted: boolean): Promise<Fetched> =>
          fetchOnce(
            cluster,
            connection,
            { start, stop: [], limits: [], creditBytes: CREDIT_BYTES, readCommitted },
            call,
          );
        const first = await fetch(true);
        const committed = splitBatches(first.batches);
        // An aborted batch arrives empty, so its records take a second read of the same replica.
        const { batches, error, leader } = committed.some(({ header }) => header.recordsCount === 0)
          ? await fetch(false)
          : first;
        return [{ topic, partition, error, leader, ...pageOf(splitBatches(batches), committed) }];
      };
      const [page] = await callLeaders(
        cluster,
        { items: [{ topic, partition }], attemptMs: ATTEMPT_MS, send },
        WHOLE_CALL,
      );
      return page as Page;
    },
  };
}

/** At least one batch, as it is stored. */
export async function readUncommitted(
  cluster: ClusterClient,
  { name: topic, topicId }: TargetTopic,
  partition: number,
  offset: Offset,
): Promise<Batch[]> {
  const start = [{ ...FETCH_START, topic, topicId, partition, offset }];
  const request = {
    start,
    stop: [],
    limits: [],
    creditBytes: CREDIT_BYTES,
    readCommitted: false,
  };
  const send = async (connection: Connection, _: unknown, call: CallOptions) => {
    const { batches, error, leader } = await fetchOnce(cluster, connection, request, call);
    return [{ topic, partition, error, leader, batches }];
  };
  const items = [{ topic, partition }];
  const [fetched] = await callLeaders(cluster, { items, attemptMs: ATTEMPT_MS, send }, WHOLE_CALL);
  return splitBatches(fetched!.batches);
}

function pageOf(all: readonly Batch[], committed: readonly Batch[]): Page {
  const endOf = (last: Batch | undefined): Offset => (last ? lastOffset(last.header) + 1 : 0);
  const next = Math.min(endOf(all.at(-1)), endOf(committed.at(-1)));
  const hidden = new Set(
    committed.flatMap(({ header }) => (header.recordsCount === 0 ? [header.baseOffset] : [])),
  );
  const batches = all
    .filter(({ header }) => header.baseOffset < next)
    .map(({ bytes, header }) => ({
      bytes,
      header,
      isAborted: isTransactional(header) && hidden.has(header.baseOffset),
    }));
  return { batches, next };
}

/** Resolves with the first response that has records or an error. */
function fetchOnce(
  { environment }: ClusterClient,
  connection: Connection,
  request: FetchRequest,
  { timeoutMs }: CallOptions,
): Promise<Fetched> {
  return new Promise((resolve, reject) => {
    const end = (result: Fetched | OttlaError): void => {
      timer.cancel();
      stream.close();
      if (result instanceof OttlaError) reject(result);
      else resolve(result);
    };
    const stream = connection.openFetch({
      onMessage: ({ partitions }) => {
        const found = partitions.find(({ batches, error }) => error !== null || batches.length > 0);
        if (found !== undefined) end(found);
      },
      onEnd: end,
    });
    const timer = environment.timers.after(timeoutMs, () =>
      end(
        new OttlaError(
          "REQUEST_TIMED_OUT",
          `the mirror's leader sent no records within ${Math.round(timeoutMs)} ms`,
        ),
      ),
    );
    stream.send(request);
  });
}
