/** What the gateway needs to know of a client, in order to be fair to the others. */
import type { JobOwner } from "../../../adapters/workers/job-queue.ts";
import type { OttlaError } from "../../../core/model/errors.ts";
import type { Caller } from "../../../server/operations/caller.ts";
import { ClientSpeed } from "./client-speed.ts";
import type { Gateway } from "./gateway.ts";

export type { JobOwner };

export function ownerOf(caller: Caller, signal: AbortSignal, connection: unknown): JobOwner {
  return { caller: `${caller.principal} ${caller.host}`, connection, signal };
}

/** For a gRPC stream, whose address names its connection. The share ends when `signal` aborts. */
export function readerOf(
  { memory, ports }: Gateway,
  caller: Caller,
  signal: AbortSignal,
  cutOff: (reason: OttlaError) => void,
) {
  const client = new ClientSpeed(ports.clock, cutOff);
  const share = memory.open(client);
  signal.addEventListener("abort", () => share.end(), { once: true });
  return { client, share, owner: ownerOf(caller, signal, caller.clientAddress) };
}
