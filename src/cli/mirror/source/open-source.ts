/** Turns `--source` into a client of the source. */
import { connect } from "node:net";
import { SocketStream } from "../../../adapters/network/node-byte-streams.ts";
import { systemClock } from "../../../adapters/system/system-clock.ts";
import { systemTimers } from "../../../adapters/system/system-timers.ts";
import { parseAddress } from "../../../core/config/listeners.ts";
import { OttlaError } from "../../../core/model/errors.ts";
import { kafkaSource } from "../../../mirror/source/kafka-source.ts";
import type { MirrorSource } from "../../../mirror/source/source.ts";

export async function openSource(options: {
  readonly servers: readonly string[];
  readonly configFile?: string | undefined;
  readonly timeoutMs: number;
}): Promise<{ source: MirrorSource; warnings: string[] }> {
  if (options.configFile !== undefined) {
    throw new OttlaError("INVALID_ARGUMENT", "--source-config is not supported");
  }
  const source = kafkaSource({
    ports: { clock: systemClock, timers: systemTimers },
    servers: options.servers.map((server) => parseAddress("--source", server, 9092)),
    timeoutMs: options.timeoutMs,
    connect: (address) => new SocketStream(connect({ ...address, noDelay: true })),
  });
  return { source, warnings: [] };
}
