/** Builds the production implementations of a broker's ports. */
import { logVerbosity, setLogVerbosity } from "@grpc/grpc-js";
import type { BrokerId } from "../model/ids.ts";
import type { Ports } from "../ports/ports.ts";
import { FairTurns } from "../scheduling/fair-turns.ts";
import { MemoryBudget } from "../scheduling/memory-budget.ts";
import { cleanerThreads } from "./cleaner-threads.ts";
import { GrpcPeerNetwork } from "./grpc-peer-network.ts";
import { unmappedLevelStores } from "./level-mappings.ts";
import { createNativeCodecs } from "./native-codecs.ts";
import { nodeFiles } from "./node-files.ts";
import { NODE_HASHES } from "./node-hashes.ts";
import { PinoLogger, type PinoLoggerOptions } from "./pino-logger.ts";
import { PrometheusMeter } from "./prometheus-meter.ts";
import { re2Patterns } from "./re2-patterns.ts";
import { systemClock } from "./system-clock.ts";
import { systemRandom } from "./system-random.ts";
import { systemTimers } from "./system-timers.ts";
import { ThreadedZstd } from "./threaded-zstd.ts";

export interface NodePortsOptions {
  /** Appears in every log line as `nodeId`. */
  readonly brokerId: BrokerId;
  /** Level and destination of the log. Default: "info", standard output. */
  readonly log?: Omit<PinoLoggerOptions, "fields">;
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
  return {
    clock: systemClock,
    timers: systemTimers,
    turns: TURNS,
    random: systemRandom,
    stores: unmappedLevelStores((reason) =>
      logger.warn("LevelDB maps its tables, so an unreadable page ends the broker with SIGBUS", {
        reason,
        action: "Make /dev/shm or TMPDIR writable, then restart the broker.",
      }),
    ),
    files: nodeFiles,
    codecs: createNativeCodecs(new ThreadedZstd()),
    cleaners: cleanerThreads,
    hashes: NODE_HASHES,
    patterns: re2Patterns,
    memory: new MemoryBudget(),
    network: new GrpcPeerNetwork(logger, meter),
    logger,
    meter,
    fatal: (reason, cause) => {
      logger.error("the broker is stopping after a fatal error", { reason, cause });
      onFatal(reason, cause);
    },
  };
}
