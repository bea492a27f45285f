/** The routes that inspect streams applications and handle their kept records. */
import { listPage } from "../../../../streams/runtime/admin/application-list.ts";
import { describe } from "../../../../streams/runtime/admin/describe.ts";
import { change, listKept } from "../../../../streams/runtime/admin/kept.ts";
import type { Operator } from "../../../../streams/runtime/admin/operator.ts";
import { checkApplicationId } from "../../../../streams/runtime/options.ts";
import { shownJob } from "../../../services/inspect/dead-job.ts";
import { type Call, type Route, route } from "../route.ts";
import {
  Application,
  ApplicationPage,
  ApplicationsQuery,
  KeptChange,
  KeptDiscard,
  KeptPage,
  KeptQuery,
  KeptRedrive,
} from "../streams-contract.ts";
import { withOperator } from "./operator.ts";

const SHOWN_BYTES = 16 * 1024;

export const STREAMS_ROUTES: readonly Route[] = [
  route({
    method: "GET",
    path: "/streams",
    api: "admin",
    name: "listApplications",
    summary: "List streams applications by id",
    query: ApplicationsQuery,
    response: ApplicationPage,
    handle: async (call) => {
      const { limit, offset } = call.query;
      const page = await withOperator(call, (operator) => listPage(operator, call.query));
      return { ...page, offset, limit };
    },
  }),
  route({
    method: "GET",
    path: "/streams/{application}",
    api: "admin",
    name: "getApplication",
    summary: "Describe a streams application: its instances, its tasks and its kept records",
    response: Application,
    handle: (call) => withApplication(call, describe),
  }),
  route({
    method: "GET",
    path: "/streams/{application}/kept",
    api: "admin",
    name: "listKeptRecords",
    summary: "Page through an application's kept records, oldest first",
    query: KeptQuery,
    response: KeptPage,
    handle: (call) =>
      withApplication(call, (operator, id) =>
        listKept(operator, id, {
          ...call.query,
          limit: call.query.limit ?? 20,
          show: (record) => shownJob(record, SHOWN_BYTES),
        }),
      ),
  }),
  route({
    method: "POST",
    path: "/streams/{application}/redrive",
    api: "admin",
    name: "redriveKeptRecords",
    summary: "Send kept records back to their topics",
    body: KeptRedrive,
    response: KeptChange,
    handle: (call) =>
      withApplication(call, (operator, id) =>
        change(operator, id, { ...call.body, action: "redrive" }),
      ),
  }),
  route({
    method: "POST",
    path: "/streams/{application}/discard",
    api: "admin",
    name: "discardKeptRecords",
    summary: "Give kept records up, and delete them",
    body: KeptDiscard,
    response: KeptChange,
    handle: (call) =>
      withApplication(call, (operator, id) =>
        change(operator, id, { ...call.body, action: "discard" }),
      ),
  }),
];

async function withApplication<Result>(
  call: Call<"application">,
  work: (operator: Operator, applicationId: string) => Promise<Result>,
): Promise<Result> {
  const { application } = call.params;
  checkApplicationId(application);
  return await withOperator(call, (operator) => work(operator, application));
}
