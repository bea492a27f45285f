/** Writes a copy's progress to its status topic. The connector never waits for it. */
import { randomUUID } from "node:crypto";
import { hostname } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import { type NewTopic, Producer } from "../client/index.ts";
import { connectorTopic } from "../core/model/connectors.ts";
import { toOttlaError } from "../core/model/errors.ts";
import type { Connector, Context } from "./connector.ts";
import { REPORT_INTERVAL_MS, SILENT_MS } from "./status/core/status.ts";
import { encodeReport } from "./status/report.ts";
import { ensureTopics } from "./topics.ts";

const POLL_MS = 100;
const LAST_REPORT_MS = 3_000;

function statusTopic(name: string): NewTopic {
  // All reports have one key, so the last always stays. The lag keeps those of the other running copies.
  const configs = {
    "cleanup.policy": "compact",
    "segment.bytes": 2 ** 20,
    "min.compaction.lag.ms": 3 * SILENT_MS,
    "message.timestamp.type": "LogAppendTime",
  };
  return { name: connectorTopic(name, "status"), partitions: 1, configs };
}

export class StatusReporter implements AsyncDisposable {
  readonly #connector: Connector;
  readonly #context: Context;
  readonly #identity = { instanceId: randomUUID(), host: hostname() };
  readonly #running: Promise<void>;
  #isEnding = false;
  #isFailing = false;

  constructor(connector: Connector, context: Context) {
    this.#connector = connector;
    this.#context = context;
    this.#running = this.#run();
  }

  /** Writes the last report, unless that takes too long. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#isEnding = true;
    await Promise.race([this.#running, sleep(LAST_REPORT_MS)]);
  }

  async #run(): Promise<void> {
    for (;;) {
      try {
        return await this.#report();
      } catch (thrown) {
        if (!this.#isFailing)
          this.#context.log(`cannot report its status: ${toOttlaError(thrown).message}`);
        this.#isFailing = true;
        if (this.#isEnding) return;
        await this.#pause();
      }
    }
  }

  /** Resolves after the last report. */
  async #report(): Promise<void> {
    const { client, progress } = this.#context;
    const { name, type } = this.#connector;
    const topic = statusTopic(name);
    await ensureTopics(this.#context, [topic]);
    // A report counts from its arrival, so an old one is given up.
    await using producer = new Producer({
      ...client,
      enableIdempotence: false,
      allowAutoTopicCreation: false,
      maxBlockMs: REPORT_INTERVAL_MS,
      deliveryTimeoutMs: 2 * REPORT_INTERVAL_MS,
    });
    for (;;) {
      const isLast = this.#isEnding;
      const report = { type, ...this.#identity, ...progress };
      await producer.send({
        topic: topic.name,
        partition: 0,
        key: "status",
        value: encodeReport(report),
      });
      this.#isFailing = false;
      if (isLast) return;
      await this.#pause(report);
    }
  }

  /** Until the next report is due, or the state differs from the given one. */
  async #pause({ error, state } = this.#context.progress): Promise<void> {
    const { progress } = this.#context;
    const dueMs = performance.now() + REPORT_INTERVAL_MS;
    const isSame = (): boolean => progress.state === state && progress.error === error;
    while (!this.#isEnding && isSame() && performance.now() < dueMs) await sleep(POLL_MS);
  }
}
