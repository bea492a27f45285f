/** The routes that operate share groups as job queues. */
import type { Admin, GroupListing } from "../../../../client/index.ts";
import { jobOf, letterOf, type QueueClients } from "../../../../client/queue/admin/letters.ts";
import {
  countDead,
  describeQueue,
  listDeadLetters,
  setPaused,
} from "../../../../client/queue/admin/operations.ts";
import { discard, redrive } from "../../../../client/queue/admin/redrive.ts";
import { OttlaError } from "../../../../core/model/errors.ts";
import type { CallerApi } from "../../../../server/access/caller-api.ts";
import { shownJob } from "../../../services/inspect/dead-job.ts";
import { IdQuery } from "../contract.ts";
import { matches, pageOf } from "../paging.ts";
import {
  DeadLetterPage,
  DeadLettersQuery,
  Discarded,
  Queue,
  QueuePage,
  QueuesQuery,
  Redriven,
  RedriveRequest,
} from "../queues-contract.ts";
import { readPage } from "../records/read-page.ts";
import { type Call, type Route, route } from "../route.ts";

const PATIENCE_MS = 5_000;
const SHOWN_BYTES = 16 * 1024;
const SUMMARIES_COUNT = 25;

export const QUEUE_ROUTES: readonly Route[] = [
  route({
    method: "GET",
    path: "/queues",
    api: "admin",
    name: "listQueues",
    summary: "List queues by id, with their unfinished jobs, dead letters and problems",
    query: QueuesQuery,
    response: QueuePage,
    handle: ({ exchange, gateway, query }) =>
      gateway.withAdmin(exchange.caller, async (admin) => {
        const { groups, missing } = await admin.listReachableGroups({ patienceMs: 1_500 });
        const found = groups.filter(
          ({ groupId, type }) => type === "share" && matches(groupId, query.search),
        );
        const [shown, page] = pageOf(found, query);
        const queues = [];
        for (let at = 0; at < shown.length; at += SUMMARIES_COUNT) {
          exchange.signal.throwIfAborted();
          const some = shown.slice(at, at + SUMMARIES_COUNT);
          queues.push(
            ...(await Promise.all(some.map((group) => summaryOf(admin, group, exchange.broker)))),
          );
        }
        return { queues, complete: missing.length === 0, ...page };
      }),
  }),
  route({
    method: "GET",
    path: "/queues/{group}",
    api: "admin",
    name: "getQueue",
    summary: "Describe a queue: its jobs by state, its problems, and the last errors",
    query: IdQuery,
    response: Queue,
    handle: (call) =>
      withClients(call, (clients) => describeQueue(clients, call.query.id ?? call.params.group)),
  }),
  route({
    method: "GET",
    path: "/queues/{group}/dead-letters",
    api: "admin",
    name: "listDeadLetters",
    summary: "Page through a queue's dead letters, newest first, with their keys and values",
    query: DeadLettersQuery,
    response: DeadLetterPage,
    handle: (call) =>
      withClients(call, (clients) =>
        listDeadLetters(clients, call.query.id ?? call.params.group, {
          limit: call.query.limit ?? 20,
          cursor: call.query.cursor,
          show: (letter) => shownJob({ ...letterOf(letter), ...jobOf(letter) }, SHOWN_BYTES),
        }),
      ),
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
  route({
    method: "POST",
    path: "/queues/{group}/discard",
    api: "admin",
    name: "discardDeadLetters",
    summary: "Give dead letters up without running them",
    query: IdQuery,
    body: RedriveRequest,
    response: Discarded,
    handle: (call) => {
      const { body, params, query } = call;
      const letters = body.letters === "all" ? undefined : body.letters;
      return withClients(call, (clients) => discard(clients, query.id ?? params.group, letters));
    },
  }),
];

/** An outage or a missing right makes a figure unknown, and does not hide the list. */
async function summaryOf(admin: Admin, { groupId, membersCount }: GroupListing, broker: CallerApi) {
  const call = { timeoutMs: PATIENCE_MS };
  const unknown = (thrown: unknown): null => {
    if (thrown instanceof OttlaError) return null;
    throw thrown;
  };
  const [diagnosis, dead] = await Promise.all([
    admin.diagnoseShareGroup(groupId, call).catch(unknown),
    broker.allows("describe-configs", "group", groupId)
      ? countDead(admin, groupId, call).catch(unknown)
      : null,
  ]);
  const { partitions = [], problems = null } = diagnosis ?? {};
  const lags = partitions.filter(({ startOffset }) => startOffset >= 0).map((one) => one.lag);
  const lag = lags.length === 0 || lags.includes(-1) ? null : lags.reduce((sum, one) => sum + one);
  const topics = [...new Set(partitions.map(({ topic }) => topic))];
  return { groupId, workers: diagnosis?.workers ?? membersCount, topics, lag, dead, problems };
}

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
      read: (range) => readPage(call, range, "read_uncommitted"),
      send: (topic, job, compression) =>
        gateway.withProducer(
          exchange.caller,
          "all",
          (producer) => producer.send({ topic, ...job }),
          compression,
        ),
    }),
  );
}
