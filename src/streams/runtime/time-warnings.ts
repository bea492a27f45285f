/** Warns of kept records and of tasks that keep waiting, at a limited rate. */

import type { OrderWarning } from "../core/batch.ts";
import type { AwaitedInput, Drop } from "../plan.ts";
import type { Clients } from "./clients.ts";
import type { Backlog } from "./core/writer-progress.ts";

const INTERVAL_MS = 60_000;
/** Longer than an instance takes to be replaced. */
const WAIT_MS = 30_000;
const WRITER_REMEDY =
  "check that it is running, and whether its log shows a repeated error; delete its group only if it is retired";

export class TimeWarnings {
  readonly #clients: Clients;
  readonly #kinds = new Map<string, { nextMs: number; count: number }>();

  constructor(clients: Clients) {
    this.#clients = clients;
  }

  onKept({ message, reason }: Drop, applicationId: string): void {
    const count = this.#admit(`kept ${reason}`);
    if (count === 0) return;
    const what = count > 1 ? `${count} records were` : "a record was";
    const text = `${what} kept as "${reason}": ${message}; to see them, run "ottla streams kept ${applicationId}"`;
    this.#clients.alert("OTTLA_STREAMS_KEPT_RECORDS", { reason, count }, text);
  }

  onOutOfOrder({ explain, reason, step }: OrderWarning): void {
    if (this.#admit(`${reason} ${step}`) === 0) return;
    this.#clients.alert("OTTLA_STREAMS_OUT_OF_ORDER", { step, reason }, explain());
  }

  onWaiting(task: string, { topic, upstreamTask }: AwaitedInput, waitedMs: number): void {
    if (waitedMs < WAIT_MS || this.#admit(`waiting ${topic}`) === 0) return;
    const cause =
      upstreamTask === null
        ? `${topic}, which is unreachable, has an open transaction, keeps getting older timestamps, or comes from an application that is behind`
        : `upstream task ${upstreamTask} of ${topic}, which is stopped, restoring or behind`;
    const message = `a record of ${task} has waited ${Math.round(waitedMs / 1_000)} s for ${cause}`;
    this.#clients.alert("OTTLA_STREAMS_WAITING", { task, topic, upstreamTask }, message);
  }

  onWriterBehind(
    input: string,
    { applicationId, partition, topic }: Backlog,
    waitedMs: number,
  ): void {
    if (waitedMs < WAIT_MS || this.#admit(`writer ${input}`) === 0) return;
    const message = `${input} is not idle, because the application ${applicationId} leads to it and has been behind on ${topic}-${partition} for ${Math.round(waitedMs / 1_000)} s; ${WRITER_REMEDY}`;
    this.#clients.alert("OTTLA_STREAMS_WAITING", { topic: input, applicationId }, message);
  }

  onWriterStopped(input: string, { applicationId, offset, partition, topic }: Backlog): void {
    const message = `no longer waiting for the application ${applicationId}, which leads to ${input} and has made no progress on ${topic}-${partition} for stoppedWriterTimeoutMs, so its results can be late; ${WRITER_REMEDY}`;
    const fields = { topic: input, applicationId, offset };
    this.#clients.alertOnce("OTTLA_STREAMS_WRITER_STOPPED", fields, message);
  }

  /** Returns the number of occurrences to report now, or 0. */
  #admit(name: string): number {
    const kind = this.#kinds.get(name) ?? { nextMs: -Infinity, count: 0 };
    const nowMs = this.#clients.nowMs();
    kind.count++;
    if (nowMs < kind.nextMs) return 0;
    this.#kinds.set(name, { nextMs: nowMs + INTERVAL_MS, count: 0 });
    return kind.count;
  }
}
