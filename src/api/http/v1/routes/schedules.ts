/** The routes that list and cancel scheduled records. The route for producing creates them. */
import { type Route, route } from "../route.ts";
import { CancelQuery, CancelResult, SchedulePage, SchedulesQuery } from "../schedules-contract.ts";

export const SCHEDULE_ROUTES: readonly Route[] = [
  route({
    method: "GET",
    path: "/schedules",
    api: "admin",
    name: "listSchedules",
    summary: "List scheduled records that have not been delivered",
    query: SchedulesQuery,
    response: SchedulePage,
    handle: ({ exchange, gateway, query }) =>
      gateway.withAdmin(exchange.caller, (admin) => admin.listSchedules(query)),
  }),
  route({
    method: "DELETE",
    path: "/topics/{topic}/schedules",
    api: "records",
    name: "cancelSchedule",
    summary: "Cancel a scheduled record, or end a recurring one",
    query: CancelQuery,
    response: CancelResult,
    handle: ({ exchange, gateway, params: { topic }, query: { revision, scheduleId } }) =>
      gateway.withAdmin(exchange.caller, (admin) =>
        admin.cancelSchedule({ topic, scheduleId }, { revision }),
      ),
  }),
];
