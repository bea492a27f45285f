/**
 * Writes one record. A browser repeats a request by itself when its connection breaks, so the request
 * must be safe to repeat: it has a cursor, or else a schedule id and a fixed time.
 */
import { path, request, send } from "../../lib/api.ts";
import type { CheckedImportPart, ProduceResponse } from "../../lib/contract.ts";
import { type Query, queryString } from "../../lib/router.ts";
import { type Timing, timingOptions } from "./timing.tsx";

export type Write = (record: object, query: Query) => Promise<ProduceResponse>;

/** The header `Date` leaves out the milliseconds. */
const DATE_STEP_MS = 1000;

/** Writes nothing. Resolves with the function that does. */
export async function prepareWrite(topic: string, timing: Timing): Promise<Write> {
  const once = timing.kind === "now" ? await cursorOf(topic) : await scheduleOf(timing);
  return (record, query) =>
    send("POST", path`/topics/${topic}/records` + queryString({ ...query, ...once }), record);
}

async function cursorOf(topic: string): Promise<Query> {
  const response = await request(path`/topics/${topic}/import/check`, {
    method: "POST",
    headers: { "content-type": "application/x-ndjson" },
  });
  return { cursor: ((await response.json()) as CheckedImportPart).cursor };
}

async function scheduleOf(timing: Timing): Promise<Query> {
  const { delayMs, ...query } = timingOptions(timing).query;
  const scheduleId = timing.id || `console-${crypto.getRandomValues(new BigUint64Array(1))}`;
  if (delayMs === undefined) return { ...query, scheduleId };
  // The browser's own clock may be wrong.
  const nowMs = Date.parse((await request("", {})).headers.get("date") ?? "") + DATE_STEP_MS;
  return { scheduleId, deliverAt: Math.ceil(nowMs + Number(delayMs)) };
}
