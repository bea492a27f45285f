/** The admin client and the restore consumer of an instance, or of a standalone global table. */

import { Admin } from "../../client/admin/admin.ts";
import type { TopicDescription } from "../../client/admin/types.ts";
import { innerClientOptions } from "../../client/consumer/dead-letters.ts";
import { PartitionFeed } from "../../client/consumer/partition-feed.ts";
import type { ClientEnvironment } from "../../client/environment.ts";
import type { ClientOptions } from "../../client/options.ts";
import { OttlaError, toOttlaError } from "../../core/model/errors.ts";
import { CheckedClock } from "./checked-clock.ts";
import type { LogEnd } from "./core/checkpoint.ts";
import type { Committed } from "./core/continuity.ts";
import { type TimedCommit, withoutStarts } from "./core/starts.ts";
import type { TopicSettings } from "./core/topic-settings.ts";

export const RETRY_MS = 250;
/** How often topics are checked for new partitions. */
export const CHECK_INTERVAL_MS = 10_000;
/** A topic that was created a moment ago may be unknown to the broker that answers. */
const LOOKUP_ATTEMPTS = 8;
const MIRRORS_TIMEOUT_MS = 30_000;

interface OffsetsCall {
  readonly requireStable: boolean;
  readonly signal: AbortSignal;
}

export class Clients {
  readonly options: ClientOptions;
  readonly admin: Admin;
  readonly feed: PartitionFeed;
  readonly environment: ClientEnvironment;
  readonly checkedClock: CheckedClock;
  /** For each changelog and global table, how long its local copies may keep an old value, in ms. */
  readonly erasureLimitsMs = new Map<string, number>();
  restoredRecords = 0;
  readonly #alerted = new Set<string>();
  #wasReached = false;

  /** Throws INVALID_ARGUMENT. */
  constructor(options: ClientOptions) {
    this.options = innerClientOptions(options);
    this.admin = new Admin(this.options);
    this.feed = new PartitionFeed(this.options);
    this.environment = this.feed.cluster.environment;
    this.checkedClock = new CheckedClock(this.environment.clock, this.admin);
  }

  nowMs(): number {
    return this.environment.clock.monotonicMs();
  }

  wallMs(): number {
    return this.environment.clock.wallMs();
  }

  warn(fields: object, message: string): void {
    try {
      this.options.logger?.warn(fields, message);
    } catch {
      // The SDK's clients report a logger that throws.
    }
  }

  /** Warns of something that affects results. Without a logger, it becomes a process warning. */
  alert(code: string, fields: object, message: string): void {
    if (this.options.logger !== undefined) this.warn(fields, message);
    else process.emitWarning(message, { type: "OttlaWarning", code });
  }

  /** As `alert`, once for the same code and fields. */
  alertOnce(code: string, fields: object, message: string): void {
    const subject = JSON.stringify([code, fields]);
    if (!this.#alerted.has(subject)) this.alert(code, fields, message);
    this.#alerted.add(subject);
  }

  /** Repeats the call through an outage of any length, once a broker has answered. */
  async retrying<Result>(signal: AbortSignal, call: () => Promise<Result>): Promise<Result> {
    for (;;) {
      try {
        return await call();
      } catch (err) {
        if (signal.aborted || !this.#wasReached) throw err;
        if (err instanceof OttlaError && err.code === "CLOCK_OUT_OF_STEP")
          this.alertOnce("OTTLA_STREAMS_CLOCK", {}, `waiting for the cluster time: ${err.message}`);
        else if (!isOutage(err)) throw err;
        this.warn({ err }, "retrying after an error");
        await this.environment.timers.sleep(RETRY_MS, signal);
      }
    }
  }

  /** For each former mirror, whether it failed over. */
  async failovers(signal: AbortSignal): Promise<Map<string, boolean>> {
    const { mirrors } = await this.feed.cluster.find(
      "DescribeMirrors",
      { statesOnly: true },
      { signal, timeoutMs: MIRRORS_TIMEOUT_MS, hedge: true },
    );
    const writable = mirrors.filter(({ state }) => state === "promoted");
    return new Map(writable.map(({ hasFailedOver, name }) => [name, hasFailedOver]));
  }

  /** Undefined if the topic does not exist. */
  async find(topic: string, signal: AbortSignal): Promise<TopicDescription | undefined> {
    const [found] = await this.admin.describeTopics([topic], { signal }).catch((thrown) => {
      const { code } = toOttlaError(thrown);
      if (code === "UNKNOWN_TOPIC_OR_PARTITION") return [];
      // A broker that is starting answers this way.
      if (code === "LEADER_NOT_AVAILABLE") this.#wasReached = true;
      throw thrown;
    });
    this.#wasReached = true;
    return found;
  }

  async describe(
    topic: string,
    signal: AbortSignal,
    advice = "create it first",
  ): Promise<TopicDescription> {
    const found = await this.findExpected(topic, signal);
    if (found === undefined) throw new MissingTopic(topic, advice);
    return found;
  }

  /** As `find`, but it asks several times. */
  async findExpected(topic: string, signal: AbortSignal): Promise<TopicDescription | undefined> {
    for (let attempt = 0; attempt < LOOKUP_ATTEMPTS; attempt++) {
      const found = await this.find(topic, signal);
      if (found !== undefined) return found;
      await this.environment.timers.sleep(RETRY_MS, signal);
    }
    return undefined;
  }

  async settingsOf(name: string, signal: AbortSignal): Promise<TopicSettings> {
    const [config] = await this.admin.describeConfigs([{ type: "topic", name }], { signal });
    return new Map(config?.entries.map(({ key, value }) => [key, value]));
  }

  /** Committed records can lie beyond the last stable offset, after an open transaction (KAFKA-10167). */
  highWatermarks(
    topic: string,
    partitions: readonly number[],
    signal: AbortSignal,
  ): Promise<readonly LogEnd[]> {
    const queries = partitions.map((partition) => ({ topic, partition, offset: "end" as const }));
    return this.admin.listOffsets(queries, { isolationLevel: "read_uncommitted", signal });
  }

  async logStart(topic: string, partition: number, signal: AbortSignal): Promise<number> {
    const [start] = await this.admin.listOffsets([{ topic, partition, offset: "beginning" }], {
      signal,
    });
    return start?.offset ?? 0;
  }

  async groupOffsets(groupId: string, options: OffsetsCall): Promise<readonly Committed[]> {
    return withoutStarts(await this.offsetsAndStarts(groupId, options));
  }

  offsetsAndStarts(groupId: string, options: OffsetsCall): Promise<readonly TimedCommit[]> {
    return this.admin.listGroupOffsets(groupId, options).catch(unlessNoGroup);
  }

  async close(): Promise<void> {
    this.feed.close();
    await this.admin.close();
  }
}

export function unlessNoGroup(thrown: unknown): never[] {
  if (toOttlaError(thrown).code === "GROUP_ID_NOT_FOUND") return [];
  throw thrown;
}

export function unlessDenied(thrown: unknown): undefined {
  if (toOttlaError(thrown).code !== "TOPIC_AUTHORIZATION_FAILED") throw thrown;
}

/** Its code is retriable, but the lookup has been retried already. */
class MissingTopic extends OttlaError {
  constructor(topic: string, advice: string) {
    super("UNKNOWN_TOPIC_OR_PARTITION", `topic ${topic} does not exist; ${advice}`);
  }
}

function isOutage(thrown: unknown): boolean {
  return thrown instanceof OttlaError && thrown.retriable && !(thrown instanceof MissingTopic);
}
