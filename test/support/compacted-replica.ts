/** A replica of a compacted log on a simulated machine of its own, with its log cleaner running. */
import { expect } from "vitest";
import type { TopicConfig } from "../../src/core/config/topic-config.ts";
import type { Offset } from "../../src/core/model/ids.ts";
import { DEFAULT_LOG_CLEANER_CONFIG } from "../../src/server/storage/cleaner/log-cleaner.ts";
import type { PartitionLog, ReplicaName } from "../../src/server/storage/log-api.ts";
import { LevelLogs } from "../../src/server/storage/manager/level-logs.ts";
import { compareReplicas, type ReplicaComparison } from "../../src/server/storage/verify/verify.ts";
import type { MemoryPorts } from "../../tools/support/memory-ports.ts";
import { TOPIC_CONFIG } from "./storage.ts";

const REPLICA: ReplicaName = { topic: "events", topicId: "AAAAAAAAAAAAAAAAAAAAAA", partition: 0 };
export const BACKOFF_MS = 1_000;

export class CompactedReplica {
  readonly memory: MemoryPorts;
  readonly #config: TopicConfig;
  logs!: LevelLogs;
  log!: PartitionLog;
  highWatermark: Offset = 0;

  constructor(memory: MemoryPorts, config: Partial<TopicConfig>) {
    this.memory = memory;
    this.#config = {
      ...TOPIC_CONFIG,
      cleanupPolicy: ["compact"],
      minCleanableDirtyRatio: 0,
      ...config,
    };
  }

  async start(): Promise<void> {
    this.logs = await LevelLogs.open(this.memory.ports, {
      brokerId: 1,
      logDirs: ["/data"],
      cleanerConfig: () => ({ ...DEFAULT_LOG_CLEANER_CONFIG, backoffMs: BACKOFF_MS }),
    });
    const report = await this.logs.recover();
    expect(report.damaged).toEqual([]);
    expect(this.logs.lostReplicas).toEqual([]);
    this.log = await this.logs.open(REPLICA, this.#config);
  }

  commit(highWatermark: Offset): void {
    this.highWatermark = Math.max(this.highWatermark, highWatermark);
    this.log.saveHighWatermark(this.highWatermark);
  }

  async restart(how: "clean" | "crash" | "power loss"): Promise<void> {
    if (how === "clean") await this.logs.close({ cleanShutdownEpoch: 1 });
    const durable = this.log.durableEndOffset;
    this.memory.restart(how === "clean" ? "crash" : how);
    await this.start();
    expect(this.log.logEndOffset).toBeGreaterThanOrEqual(durable);
    this.log.saveHighWatermark(this.highWatermark);
  }
}

/** Compares the data directories of two stopped replicas, as an operator would. */
export async function differenceOf(
  leader: CompactedReplica,
  follower: CompactedReplica,
): Promise<ReplicaComparison["difference"]> {
  const { ports } = leader.memory;
  const other = follower.memory.ports;
  const isOther = (path: string): boolean => path.startsWith("/other");
  const own = (path: string): string => path.replace("/other", "/data");
  const both = {
    ...ports,
    stores: {
      open: ((path, options) =>
        isOther(path)
          ? other.stores.open(own(path), options)
          : ports.stores.open(path, options)) as typeof ports.stores.open,
    },
    files: {
      ...ports.files,
      read: (path: string) =>
        isOther(path) ? other.files.read(own(path)) : ports.files.read(path),
      list: (path: string) =>
        isOther(path) ? other.files.list(own(path)) : ports.files.list(path),
      lock: (path: string) =>
        isOther(path) ? other.files.lock(own(path)) : ports.files.lock(path),
    },
  };
  const { compared } = await compareReplicas(both, "/data", "/other");
  expect(compared).toHaveLength(1);
  return compared[0]?.difference;
}
