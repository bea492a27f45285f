/** Lets a large request in: it is decoded in a turn of its own, and within the broker's `WorkMemory`. */
import { OttlaError } from "../../core/model/errors.ts";
import type { Ports } from "../../ports/ports.ts";
import type { WorkOptions } from "../../ports/work-memory.ts";

/** A request that takes longer is waiting, for a quorum for example, and must not block the others. */
const LEASE_MS = 10_000;

export interface Weighed<Request> {
  readonly request: Request;
  /** Roughly the memory of the decoded request and of its response. */
  readonly weightBytes: number;
}

export interface Admitted<Request> {
  readonly request: Request;
  /** Returns the request's memory. May be called more than once. */
  readonly release: () => void;
}

/**
 * A request that must wait for memory waits undecoded, so `decode` may run twice. Rejects with what it
 * throws, and with ABORTED.
 */
export async function admitLarge<Request>(
  { memory, timers, turns }: Pick<Ports, "memory" | "timers" | "turns">,
  decode: () => Weighed<Request>,
  options: WorkOptions,
): Promise<Admitted<Request>> {
  await turns.next("large", options.owner);
  if (options.signal?.aborted) throw new OttlaError("ABORTED", "the request ended while it waited");
  let decoded: Weighed<Request> | undefined = decode();
  const { weightBytes } = decoded;
  let reservation = memory.tryReserve(weightBytes);
  if (reservation === undefined) {
    decoded = undefined;
    reservation = await memory.reserve(weightBytes, options);
    await turns.next("large", options.owner);
  }
  const lease = timers.after(LEASE_MS, reservation.release);
  const free = reservation.release;
  const release = (): void => {
    lease.cancel();
    free();
  };
  try {
    decoded ??= decode();
  } catch (thrown) {
    release();
    throw thrown;
  }
  if (turns.isSpent) await turns.next("large", options.owner);
  return { request: decoded.request, release };
}
