/** The client's access to time, randomness, codecs and the network. A simulation passes its own. */
import { nativeCodecs } from "../adapters/codecs/native-codecs.ts";
import { systemClock } from "../adapters/system/system-clock.ts";
import { systemRandom } from "../adapters/system/system-random.ts";
import { systemTimers } from "../adapters/system/system-timers.ts";
import type { Clock, Timers } from "../ports/clock.ts";
import type { Codecs } from "../ports/codecs.ts";
import type { Diagnostics } from "../ports/diagnostics.ts";
import type { Random } from "../ports/random.ts";
import { GrpcTransport } from "./cluster/grpc-transport.ts";
import type { Transport } from "./cluster/transport.ts";
import type { BatchSlicer } from "./consumer/slices.ts";
import type { SecurityOptions } from "./security.ts";

export interface ClientEnvironment {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly codecs: Codecs;
  readonly transport: Transport;
  /** Where events and warnings go. Unset means Node's diagnostics channels. */
  readonly diagnostics?: Diagnostics | undefined;
  /**
   * The disk of a simulated process, for the state of `ottla/streams`. A program only passes it on: its
   * contents are private, and change between releases. Unset means the real disk.
   */
  readonly disk?: object | undefined;
  /** Only for the consumers that run inside a broker. */
  readonly slicer?: BatchSlicer | undefined;
  /** Only for the producers that run inside a broker, whose batches mix unrelated requests. */
  readonly isGateway?: boolean | undefined;
  /** Only for a sink's consumer. It is called before the messages of a batch from which compaction has removed records. */
  readonly onCompacted?: ((topic: string, partition: number, end: number) => void) | undefined;
}

/** Returns the real environment, with the given parts replaced. */
export function clientEnvironment(
  overrides: Partial<ClientEnvironment> = {},
  clientId = "",
  security: SecurityOptions = {},
  headers: Readonly<Record<string, string>> = {},
): ClientEnvironment {
  const clock = overrides.clock ?? systemClock;
  return {
    clock,
    timers: overrides.timers ?? systemTimers,
    random: overrides.random ?? systemRandom,
    codecs: overrides.codecs ?? nativeCodecs,
    transport: overrides.transport ?? new GrpcTransport(clock, clientId, security, headers),
    diagnostics: overrides.diagnostics,
    disk: overrides.disk,
    slicer: overrides.slicer,
    isGateway: overrides.isGateway,
    onCompacted: overrides.onCompacted,
  };
}
