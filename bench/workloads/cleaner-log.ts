/** A compacted log on LevelDB without a broker, whose cleaner waits until the log is filled. */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { nativeCodecs } from "../../src/adapters/codecs/native-codecs.ts";
import { createNodePorts } from "../../src/adapters/node-ports.ts";
import type { TopicConfig } from "../../src/core/config/topic-config.ts";
import { effectiveTopicConfig } from "../../src/core/config/values.ts";
import type { Compression } from "../../src/core/model/compression.ts";
import { type Batch, placeBatch, splitBatches } from "../../src/core/record/batch.ts";
import type { BatchBuilder } from "../../src/core/record/records.ts";
import type { BatchCleaners } from "../../src/ports/batch-cleaners.ts";
import type { Logger } from "../../src/ports/logger.ts";
import { DEFAULT_LOG_CLEANER_CONFIG } from "../../src/server/storage/cleaner/log-cleaner.ts";
import type { PartitionLog } from "../../src/server/storage/log-api.ts";
import { LevelLogs } from "../../src/server/storage/manager/level-logs.ts";

const ports = createNodePorts({ brokerId: 1, log: { level: "error" } });

type Cleaning = Readonly<Record<"to" | "bytesRead" | "bytesWritten", number>>;

export interface BenchLog {
  readonly log: PartitionLog;
  /** The cleanings that have ended. */
  readonly cleanings: readonly Cleaning[];
  /** An urgent cleaner does not pause while the machine is busy. */
  readonly startCleaner: (options?: { readonly isUrgent: boolean }) => void;
}

export async function withCompactedLog<Result>(
  overrides: Partial<TopicConfig>,
  use: (log: BenchLog) => Promise<Result>,
): Promise<Result> {
  const defaults = effectiveTopicConfig({ properties: new Map() });
  const config: TopicConfig = { ...defaults, cleanupPolicy: ["compact"], ...overrides };
  const directory = await mkdtemp(join(tmpdir(), "ottla-bench-cleaner-"));
  const cleanings: Cleaning[] = [];
  const logger: Logger = {
    debug: () => undefined,
    info: (message, fields) => {
      if (message === "log cleaned") cleanings.push(fields as Cleaning);
    },
    warn: (message, fields) => ports.logger.warn(message, fields),
    error: (message, fields) => ports.logger.error(message, fields),
    child: () => ports.logger,
  };
  let enabled = false;
  let isUrgent = false;
  const cleaners: BatchCleaners = {
    open: (map, signal, isBehind) => ports.cleaners.open(map, signal, () => isUrgent || isBehind()),
  };
  const logs = await LevelLogs.open(
    { ...ports, cleaners, logger },
    {
      brokerId: 1,
      logDirs: [directory],
      cleanerConfig: () => ({ ...DEFAULT_LOG_CLEANER_CONFIG, enabled, backoffMs: 100 }),
    },
  );
  try {
    await logs.recover();
    const name = { topic: "bench", topicId: "AAAAAAAAAAAAAAAAAAAAAA", partition: 0 };
    const log = await logs.open(name, config);
    const startCleaner: BenchLog["startCleaner"] = (options) => {
      isUrgent = options?.isUrgent ?? false;
      log.saveHighWatermark(log.logEndOffset);
      enabled = true;
      log.configure(config);
    };
    return await use({ log, cleanings, startCleaner });
  } finally {
    await logs.close({ cleanShutdownEpoch: undefined });
    await rm(directory, { recursive: true, force: true });
  }
}

/** Returns the size of the batch. */
export async function append(
  log: PartitionLog,
  builder: BatchBuilder,
  codec: Compression = "none",
): Promise<number> {
  const bytes = builder.seal({
    codec,
    compressed:
      codec === "none" ? undefined : await nativeCodecs.compress(codec, builder.section()),
    producerId: -1,
    producerEpoch: -1,
    baseSequence: -1,
    crc32c: nativeCodecs.crc32c,
  });
  await appendSealed(log, bytes);
  return bytes.length;
}

export async function appendSealed(log: PartitionLog, bytes: Uint8Array): Promise<void> {
  const [batch] = splitBatches(bytes) as [Batch];
  log.append([placeBatch(batch, { baseOffset: log.logEndOffset, leaderEpoch: 0 })]);
  if (log.queuedBytes > 8 * 1024 * 1024) await log.flush();
}
