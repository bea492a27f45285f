/** Builds the production implementations of a broker's ports. */

import { getHeapStatistics } from "node:v8";
import { logVerbosity, setLogVerbosity } from "@grpc/grpc-js";
import type { BrokerId } from "../core/model/ids.ts";
import type { Ports } from "../ports/ports.ts";
import { FairTurns } from "../server/concurrency/fair-turns.ts";
import { MemoryBudget } from "../server/concurrency/memory-budget.ts";
import { missingNativePackages } from "./codecs/codec-packages.ts";
import { nativeCodecs } from "./codecs/native-codecs.ts";
import { cronerCalendar } from "./cron/croner-calendar.ts";
import { nodeFiles } from "./disk/node-files.ts";
import { boundedStores } from "./leveldb/bounded-stores.ts";
import { unmappedLevelStores } from "./leveldb/level-mappings.ts";
import { PinoLogger, type PinoLoggerOptions } from "./logging/pino-logger.ts";
import { NODE_HASHES } from "./login/node-hashes.ts";
import { PrometheusMeter } from "./metrics/prometheus-meter.ts";
import { re2Patterns } from "./patterns/re2-patterns.ts";
import { GrpcPeerNetwork } from "./peers/grpc-peer-network.ts";
import { openFilesBudget } from "./system/open-files.ts";
import { withSharedTicks } from "./system/shared-ticks.ts";
import { systemClock } from "./system/system-clock.ts";
import { systemRandom } from "./system/system-random.ts";
import { systemTimers } from "./system/system-timers.ts";
import { cleanerThreads } from "./workers/cleaner-threads.ts";

export interface NodePortsOptions {
  /** Appears in every log line as `nodeId`. */
  readonly brokerId: BrokerId;
  /** Level and destination of the log. Default: "info", standard output. */
  readonly log?: Omit<PinoLoggerOptions, "fields">;
  /** See `StoreOptions.rotationBytes`. */
  readonly rotationBytes?: number | undefined;
  /** `broker.session.timeout.ms`. */
  readonly sessionTimeoutMs?: number;
  /** Called after a fatal error was logged. Default: the process exits with `FATAL_EXIT_CODE`. */
  readonly onFatal?: (reason: string, cause: unknown) => void;
}

export interface NodePorts extends Ports {
  readonly meter: PrometheusMeter;
  readonly network: GrpcPeerNetwork;
}

/**
 * EX_SOFTWARE from sysexits.h. It differs from the exit codes for a defect (1) and an invalid
 * configuration.
 */
export const FATAL_EXIT_CODE = 70;

/** The brokers of an embedded cluster share one event loop. */
const TURNS = new FairTurns({ clock: systemClock, timers: systemTimers });

export function createNodePorts(options: NodePortsOptions): NodePorts {
  // gRPC's important messages also arrive as errors, which are logged as JSON lines.
  setLogVerbosity(logVerbosity.NONE);
  const logger = PinoLogger.create({ ...options.log, fields: { nodeId: options.brokerId } });
  const meter = new PrometheusMeter();
  const onFatal = options.onFatal ?? (() => process.exit(FATAL_EXIT_CODE));
  const packages = missingNativePackages();
  if (packages.length > 0) {
    logger.warn("native packages cannot be loaded, so checksums or compression use more CPU", {
      packages,
      action: "Install Ottla on this machine, with its optional dependencies.",
    });
  }
  const stores = unmappedLevelStores((reason) =>
    logger.warn("LevelDB maps its tables, so an unreadable page ends the broker with SIGBUS", {
      reason,
      action: "Make /dev/shm or TMPDIR writable, then restart the broker.",
    }),
  );
  const { rotationBytes } = options;
  const open: typeof stores.open = (path, given) => stores.open(path, { rotationBytes, ...given });
  return {
    clock: systemClock,
    timers: withSharedTicks(systemTimers, systemClock),
    turns: TURNS,
    random: systemRandom,
    stores: boundedStores({ ...stores, open }, openFilesBudget().storesCount),
    files: nodeFiles,
    codecs: nativeCodecs,
    cleaners: cleanerThreads,
    hashes: NODE_HASHES,
    patterns: re2Patterns,
    calendar: cronerCalendar,
    memory: new MemoryBudget(),
    heapLimitBytes: getHeapStatistics().heap_size_limit,
    cpuMs: () => {
      const { user, system } = process.cpuUsage();
      return (user + system) / 1_000;
    },
    network: new GrpcPeerNetwork(logger, meter, options.sessionTimeoutMs),
    logger,
    meter,
    fatal: (reason, cause) => {
      logger.error("the broker is stopping after a fatal error", { reason, cause });
      onFatal(reason, cause);
    },
  };
}
