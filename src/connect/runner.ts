/** Runs a connector again and again, until it is told to stop or an error needs a person. */
import { setTimeout as sleep } from "node:timers/promises";
import { exponentialBackoffMs } from "../core/base/backoff.ts";
import type { ConnectorProgress } from "../core/model/connectors.ts";
import { OttlaError, toOttlaError } from "../core/model/errors.ts";
import { type Connector, type Context, describeFinding, stopAtProblems } from "./connector.ts";
import { isRefusal } from "./postgres/connection.ts";

const BACKOFF = { firstMs: 250, maxMs: 5_000 };
/** The backoff starts again after an attempt that lasted this long, and an error is logged again. */
const SETTLED_MS = 30_000;
const NEEDS_A_PERSON =
  /_AUTH(?:ENTIC|ORIZ)ATION_FAILED$|^INVALID_(?:ARGUMENT|CONFIG|RECORD|TOPIC)|^(?:CONNECTOR_STOPPED|MESSAGE_TOO_LARGE|POLICY_VIOLATION)$/;

export function newProgress(): ConnectorProgress {
  return {
    state: "starting",
    error: null,
    warnings: [],
    recordsCount: 0,
    refusedCount: 0,
    errorsCount: 0,
    lagMs: null,
    lagRecords: null,
    slotBytes: null,
    snapshot: null,
  };
}

/** Resolves once `context.signal` has aborted. Rejects with an error that waiting does not cure. */
export async function runConnector(connector: Connector, context: Context): Promise<void> {
  const { log, progress, signal } = context;
  const loggedMs = new Map<string, number>();
  const advised = new Set<string>();
  for (let retriesCount = 0; !signal.aborted; retriesCount++) {
    const startMs = performance.now();
    try {
      await inAttempt(context, async (attempt) => {
        const findings = await connector.check(attempt);
        stopAtProblems(findings);
        for (const text of findings.map(describeFinding)) {
          if (advised.size < advised.add(text).size) log(`advice: ${text}`);
        }
        await connector.run(attempt);
      });
    } catch (thrown) {
      if (signal.aborted) break;
      const cause = causeOf(thrown);
      const error = toOttlaError(cause);
      Object.assign(progress, { lagMs: null, lagRecords: null, slotBytes: null, snapshot: null });
      progress.errorsCount++;
      progress.error = error.message;
      if (isRefusal(cause) || NEEDS_A_PERSON.test(error.code)) {
        progress.state = "stopped";
        const code = isRefusal(cause) ? "CONNECTOR_STOPPED" : error.code;
        throw new OttlaError(code, `${connector.name}: ${error.message}`, { cause });
      }
      progress.state = "retrying";
      const nowMs = performance.now();
      for (const [text, atMs] of loggedMs) if (nowMs - atMs >= SETTLED_MS) loggedMs.delete(text);
      if (!loggedMs.has(error.message)) log(`${error.message}; trying again`);
      loggedMs.set(error.message, loggedMs.get(error.message) ?? nowMs);
      if (nowMs - startMs >= SETTLED_MS) retriesCount = 0;
    }
    await sleep(exponentialBackoffMs(BACKOFF, retriesCount), undefined, { signal }).catch(() => {});
  }
  Object.assign(progress, { state: "stopped", error: null });
}

/** Aborts the signal when `work` has ended, which closes the connections that it left open. */
export async function inAttempt<Result>(
  context: Context,
  work: (attempt: Context) => Promise<Result>,
): Promise<Result> {
  const ended = new AbortController();
  try {
    return await work({ ...context, signal: AbortSignal.any([context.signal, ended.signal]) });
  } finally {
    ended.abort();
  }
}

/** The first failure, without what a cleanup or an aborted transaction has wrapped around it. */
export function causeOf(thrown: unknown): unknown {
  if (thrown instanceof SuppressedError) return causeOf(thrown.suppressed);
  const isAborted = thrown instanceof OttlaError && thrown.code === "TRANSACTION_ABORTED";
  return isAborted && thrown.cause !== undefined ? causeOf(thrown.cause) : thrown;
}
