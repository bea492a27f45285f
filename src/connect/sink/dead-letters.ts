/** Sends refused records to the connector's dead-letter topic. */
import { deadLetterOf } from "../../client/consumer/dead-letters.ts";
import { Producer } from "../../client/index.ts";
import { connectorId, connectorTopic } from "../../core/model/connectors.ts";
import { type Context, stopped } from "../connector.ts";
import { BATCH_BYTES_MAX, ensureTopics } from "../topics.ts";
import type { SinkSettings } from "./format.ts";
import type { Chunk, Entry } from "./target.ts";

/** A record that is refused again within this time, after a crash, gets no second dead letter. */
const DEDUPLICATION_MS = 7 * 86_400_000;

export class DeadLetters implements AsyncDisposable {
  readonly #context: Context;
  readonly #settings: SinkSettings;
  /** By topic, how many of its latest records were refused. */
  readonly #streaks = new Map<string, number>();
  #producer: Producer | undefined;

  constructor(context: Context, settings: SinkSettings) {
    this.#context = context;
    this.#settings = settings;
  }

  /** Returns their number. Sends none if so many follow each other that the records are hardly at fault. */
  async send(chunk: Chunk): Promise<number> {
    const { maxConsecutiveRefusals: most, name } = this.#settings;
    const refused: { readonly entry: Entry; readonly id: string }[] = [];
    for (const [{ origin, partition, topic }, { entries }] of chunk) {
      let streak = this.#streaks.get(topic) ?? 0;
      for (const entry of entries) {
        // Even a table that refuses every row takes a deletion.
        if (entry.refusal === undefined) streak = entry.value === null ? streak : 0;
        else if (++streak <= most)
          refused.push({ entry, id: `${origin} ${partition} ${entry.raw.offset}` });
        else
          throw stopped(
            `more than ${most} consecutive records of ${topic} were refused, the last in partition ${partition} at offset ${entry.raw.offset}: ${entry.refusal.message}. Remove the cause, or raise maxConsecutiveRefusals to make them dead letters`,
          );
      }
      this.#streaks.set(topic, streak);
    }
    if (refused.length === 0) return 0;
    const topic = connectorTopic(name, "dead-letters");
    if (this.#producer === undefined) {
      const configs = { "max.message.bytes": BATCH_BYTES_MAX, "retention.ms": -1 };
      await ensureTopics(this.#context, [{ name: topic, partitions: 1, configs }]);
      this.#producer = new Producer({ ...this.#context.client, maxRequestSize: BATCH_BYTES_MAX });
    }
    const sends = refused.map(({ entry: { raw, refusal: error }, id }) =>
      this.#producer!.send({
        ...deadLetterOf(topic, raw, { attempts: 1, error, group: connectorId(name) }),
        deduplication: { id, ttlMs: DEDUPLICATION_MS },
      }),
    );
    await Promise.all(sends);
    const { raw, refusal } = refused[0]!.entry;
    const others = refused.length > 1 ? ` and ${refused.length - 1} more` : "";
    this.#context.log(
      `sent ${raw.topic}-${raw.partition} at offset ${raw.offset}${others} to ${topic}: ${JSON.stringify(refusal!.message.slice(0, 300))}`,
    );
    return refused.length;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#producer?.close({ timeoutMs: 0 }).catch(() => undefined);
  }
}
