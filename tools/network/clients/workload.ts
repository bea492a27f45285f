/** What the clients of a scenario share, and how they report to it. */
import { setTimeout as sleep } from "node:timers/promises";
import type * as Sdk from "../../../src/client/index.ts";
import type { HistoryWriter } from "../../history/format.ts";
import { historyKey } from "../../sim/clients/client-shared.ts";
import type { Progress } from "./progress.ts";
import type { Troubles } from "./troubles.ts";

/** Each broker is the preferred leader of one partition of each topic. */
export const PARTITIONS: readonly number[] = [0, 1, 2];
export const TOPICS = {
  events: "events",
  transfers: "transfers",
  jobs: "jobs",
  http: "http",
  kafkajs: "kafkajs",
} as const;

/** Where clients connect, as `host:port`. */
export interface Access {
  readonly grpc: readonly string[];
  readonly kafka: readonly string[];
  readonly http: readonly string[];
  /** The authority to trust, if the listeners use TLS. */
  readonly ca?: string;
}

export interface Shared {
  /** The SDK of the build under test. */
  readonly sdk: typeof Sdk;
  readonly access: Access;
  readonly history: HistoryWriter;
  readonly progress: Progress;
  readonly troubles: Troubles;
  readonly pace: Pace;
}

/** Tells the clients when to work. */
export class Pace {
  isIdle = false;
  /** The group consumer pauses its partitions, so that a backlog builds up. */
  isConsumerPaused = false;
  isStopped = false;

  /** Waits before a writer's next operation. False if there is none. */
  async next(pauseMs: number): Promise<boolean> {
    do await sleep(pauseMs);
    while (this.isIdle && !this.isStopped);
    return !this.isStopped;
  }

  stop(): void {
    this.isStopped = true;
  }
}

/** A busy machine may be slow to connect for the first time. All other options keep their defaults. */
const FIRST_CONNECTION_MS = 60_000;

export function sdkOptions({ ca, grpc }: Access): Sdk.ClientOptions {
  const tls = ca === undefined ? {} : { tls: { ca } };
  return { bootstrapServers: grpc, connectTimeoutMs: FIRST_CONNECTION_MS, ...tls };
}

export type Batch = Sdk.MessageBatch<Buffer | null, Buffer | null>;

/** For `run`: a handler that throws ends its client, which fails the scenario. */
export function onError({ error }: Sdk.MessageFailure): never {
  throw error;
}

export function partitionsOf(topics: readonly string[]): Sdk.TopicPartition[] {
  return topics.flatMap((topic) => PARTITIONS.map((partition) => ({ topic, partition })));
}

export function keyOf({ partition, topic }: Sdk.TopicPartition): string {
  return historyKey(topic, partition);
}
