/** The routes that operate share groups as job queues. */
import {
  describeQueue,
  type LetterRange,
  type QueueClients,
  redrive,
  setPaused,
} from "../../../../client/queue/admin/operations.ts";
import { OttlaError } from "../../../../core/model/errors.ts";
import { BatchSource } from "../../../services/gateway/read/batch-source.ts";
import { readRanges } from "../../../services/gateway/read/ranges.ts";
import { IdQuery } from "../contract.ts";
import { Queue, Redriven, RedriveRequest } from "../queues-contract.ts";
import { type Call, type Route, route } from "../route.ts";

const PATIENCE_MS = 5_000;
const PAGE = { keep: "oldest", count: 500, bytes: 512 * 1024 } as const;

export const QUEUE_ROUTES: readonly Route[] = [
  route({
    method: "GET",
    path: "/queues/{group}",
    api: "admin",
    name: "getQueue",
    summary: "Describe a queue: its waiting, active, delayed and dead jobs, and the last errors",
    query: IdQuery,
    response: Queue,
    handle: (call) =>
      withClients(call, (clients) => describeQueue(clients, call.query.id ?? call.params.group)),
  }),
  pauseRoute("pause", "Stop delivering a queue's jobs"),
  pauseRoute("resume", "Deliver a paused queue's jobs again"),
  route({
    method: "POST",
    path: "/queues/{group}/redrive",
    api: "admin",
    name: "redriveQueue",
    summary: "Send dead letters back to their topics",
    query: IdQuery,
    body: RedriveRequest,
    response: Redriven,
    handle: (call) => {
      const { body, params, query } = call;
      const letters = body.letters === "all" ? undefined : body.letters;
      return withClients(call, (clients) => redrive(clients, query.id ?? params.group, letters));
    },
  }),
];

function pauseRoute(action: "pause" | "resume", summary: string): Route {
  return route({
    method: "POST",
    path: `/queues/{group}/${action}` as const,
    api: "admin",
    name: `${action}Queue`,
    summary,
    query: IdQuery,
    handle: ({ exchange, gateway, params, query }) =>
      gateway.withAdmin(exchange.caller, (admin) =>
        setPaused(admin, query.id ?? params.group, action === "pause"),
      ),
  });
}

function withClients<Result>(
  call: Call<never>,
  work: (clients: QueueClients) => Promise<Result>,
): Promise<Result> {
  const { exchange, gateway } = call;
  return gateway.withAdmin(exchange.caller, (admin) =>
    work({
      admin,
      read: (range) => readPage(call, range),
      send: (topic, records) =>
        gateway.withProducer(exchange.caller, "all", (producer) =>
          producer.sendBatch(topic, records),
        ),
    }),
  );
}

async function readPage(
  { exchange: { caller, client, owner, signal }, gateway }: Call<never>,
  { from, partition, to, topic }: LetterRange,
): ReturnType<QueueClients["read"]> {
  const patience = { clock: gateway.ports.clock, patienceMs: PATIENCE_MS };
  const [read] = await gateway.memory.use(client, async (share) => {
    const source = new BatchSource(gateway, {
      caller,
      owner,
      share,
      signal,
      isolation: "read_uncommitted",
    });
    return await gateway
      .boundedRead(() => readRanges(source, [{ topic, partition, from, to, ...PAGE }], patience))
      .finally(() => source.close());
  });
  if (read?.done === true) return read.records;
  throw new OttlaError("REQUEST_TIMED_OUT", `the leader of ${topic}-${partition} did not answer`);
}
