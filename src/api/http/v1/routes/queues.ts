/** The routes that operate share groups as job queues. */
import type { GroupListing } from "../../../../client/index.ts";
import { jobOf, letterOf, type QueueClients } from "../../../../client/queue/admin/letters.ts";
import {
  countDead,
  countJobs,
  describeQueue,
  listDeadLetters,
  setPaused,
} from "../../../../client/queue/admin/operations.ts";
import { OwnLetters } from "../../../../client/queue/admin/own-letters.ts";
import { discard, redrive } from "../../../../client/queue/admin/redrive.ts";
import { OttlaError } from "../../../../core/model/errors.ts";
import type { Gateway } from "../../../services/gateway/gateway.ts";
import { shownJob } from "../../../services/inspect/dead-job.ts";
import { IdQuery } from "../contract.ts";
import { pageOf } from "../paging.ts";
import {
  DeadLetterPage,
  DeadLettersQuery,
  Discarded,
  Paused,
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

/** The console asks every few seconds, so each broker remembers whose letters it has read. */
const ownLetters = new WeakMap<Gateway, OwnLetters>();

function ownLettersOf({ gateway }: Call<never>): OwnLetters {
  const own = ownLetters.get(gateway) ?? new OwnLetters();
  ownLetters.set(gateway, own);
  return own;
}

export const QUEUE_ROUTES: readonly Route[] = [
  route({
    method: "GET",
    path: "/queues",
    api: "admin",
    name: "listQueues",
    summary: "List queues by id, with their unfinished jobs, dead letters and problems",
    query: QueuesQuery,
    response: QueuePage,
    handle: (call) =>
      withClients(call, async (clients) => {
        const { exchange, query } = call;
        const { groups, missing, omittedCount } = await clients.admin.searchGroups({
          type: "share",
          text: query.search,
          limit: query.offset + query.limit,
          patienceMs: 1_500,
        });
        const [shown, page] = pageOf(groups, query, omittedCount);
        const queues = [];
        for (let at = 0; at < shown.length; at += SUMMARIES_COUNT) {
          exchange.signal.throwIfAborted();
          const some = shown.slice(at, at + SUMMARIES_COUNT);
          queues.push(
            ...(await Promise.all(
              some.map((group) => summaryOf(clients, group, ownLettersOf(call))),
            )),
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
      withClients(call, (clients) =>
        describeQueue(clients, call.query.id ?? call.params.group, ownLettersOf(call)),
      ),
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
      return withClients(call, (clients) => redrive(clients, query.id ?? params.group, body));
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
      return withClients(call, (clients) =>
        discard(clients, query.id ?? params.group, body, ownLettersOf(call)),
      );
    },
  }),
];

/** An outage or a missing right makes a figure unknown, and does not hide the list. */
async function summaryOf(
  clients: QueueClients,
  { groupId, membersCount }: GroupListing,
  own: OwnLetters,
) {
  const call = { timeoutMs: PATIENCE_MS };
  const unknown = (thrown: unknown): null => {
    if (thrown instanceof OttlaError) return null;
    throw thrown;
  };
  const [diagnosis, letters] = await Promise.all([
    clients.admin.diagnoseShareGroup(groupId, call).catch(unknown),
    countDead(clients, groupId, own, call).catch(unknown),
  ]);
  const counts = diagnosis && countJobs(diagnosis);
  const { active = null, delayed = null, waiting = null } = counts?.jobs ?? {};
  const isUnknown =
    !counts?.partitions.length || waiting === null || active === null || delayed === null;
  return {
    groupId,
    workers: diagnosis && (diagnosis.workers ?? membersCount),
    topics: [...new Set(diagnosis?.partitions.map(({ topic }) => topic))],
    lag: isUnknown ? null : waiting + active + delayed,
    dead: letters?.count ?? null,
    deadComplete: letters?.complete ?? false,
    problems: diagnosis?.problems ?? null,
  };
}

function pauseRoute(action: "pause" | "resume", summary: string): Route {
  return route({
    method: "POST",
    path: `/queues/{group}/${action}` as const,
    api: "admin",
    name: `${action}Queue`,
    summary,
    query: IdQuery,
    response: Paused,
    handle: (call) =>
      withClients(call, (clients) =>
        setPaused(clients, call.query.id ?? call.params.group, action === "pause"),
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
      timers: gateway.ports.timers,
      random: gateway.ports.random,
      signal: exchange.signal,
      allows: (...right) => exchange.broker.allows(...right),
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
