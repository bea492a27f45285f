import type { BatchCleaners } from "./batch-cleaners.ts";
import type { Calendar } from "./calendar.ts";
import type { Clock, Timers } from "./clock.ts";
import type { Codecs } from "./codecs.ts";
import type { Files } from "./files.ts";
import type { KeyValueStores } from "./key-value-store.ts";
import type { Logger } from "./logger.ts";
import type { Hashes } from "./login-crypto.ts";
import type { Meter } from "./meter.ts";
import type { ObjectStore } from "./object-store.ts";
import type { Patterns } from "./patterns.ts";
import type { PeerNetwork } from "./peer-network.ts";
import type { Random } from "./random.ts";
import type { Turns } from "./turns.ts";
import type { WorkMemory } from "./work-memory.ts";

/**
 * All the I/O that is available to one incarnation of a broker. A crash ends the ports for good: in
 * the simulator, a dead incarnation's promises never settle and its timers never fire.
 */
export interface Ports {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly turns: Turns;
  readonly random: Random;
  readonly stores: KeyValueStores;
  readonly files: Files;
  /** The store of `remote.log.storage.url`. Undefined without one. */
  readonly objects?: ObjectStore | undefined;
  readonly codecs: Codecs;
  readonly memory: WorkMemory;
  /** The size at which the JavaScript heap ends the process. Undefined in the simulator. */
  readonly heapLimitBytes?: number | undefined;
  /** The CPU time that the process has used. Undefined in the simulator. */
  readonly cpuMs?: (() => number) | undefined;
  /** Gets memory that may be reused from now on. The simulator overwrites it, to expose late readers. */
  readonly poison?: ((bytes: Uint8Array) => void) | undefined;
  readonly cleaners: BatchCleaners;
  readonly hashes: Hashes;
  readonly patterns: Patterns;
  readonly calendar: Calendar;
  readonly network: PeerNetwork;
  readonly logger: Logger;
  /** Takes the audit lines. Default: `logger`. */
  readonly auditLogger?: Pick<Logger, "info"> | undefined;
  readonly meter: Meter;
  /**
   * Reports an unrecoverable condition, such as an unwritable metadata log or a newer registration
   * of this broker. The process logs it and exits. In the simulator, the incarnation ends.
   */
  readonly fatal: (reason: string, cause?: unknown) => void;
}
