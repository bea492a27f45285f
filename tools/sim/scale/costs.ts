/** Adds up the real CPU time of two simulated machines, and the traffic of all of them. */
import type { SentMessage } from "../../../src/simulation/world/network/network-events.ts";

export type Payer = "controller" | "broker";

export interface Spent {
  /** CPU time of the events on the active controller's machine. */
  controllerCpuMs: number;
  controllerLongestEventMs: number;
  /** The same for the last broker, which is not a voter. */
  brokerCpuMs: number;
  /** Messages of Raft and of the controller sessions, between all machines. */
  metadataBytes: number;
  metadataMessagesCount: number;
}

function nothing(): Spent {
  return {
    controllerCpuMs: 0,
    controllerLongestEventMs: 0,
    brokerCpuMs: 0,
    metadataBytes: 0,
    metadataMessagesCount: 0,
  };
}

export class Costs {
  #spent = nothing();
  #payer: Payer | undefined;
  #beganMs = 0;

  eventBegins(payer: Payer): void {
    this.#payer = payer;
    this.#beganMs = cpuMs();
  }

  eventEnded(): void {
    if (this.#payer === undefined) return;
    const usedMs = cpuMs() - this.#beganMs;
    const spent = this.#spent;
    if (this.#payer === "broker") spent.brokerCpuMs += usedMs;
    else {
      spent.controllerCpuMs += usedMs;
      spent.controllerLongestEventMs = Math.max(spent.controllerLongestEventMs, usedMs);
    }
    this.#payer = undefined;
  }

  onSend({ channel, message }: SentMessage): void {
    if (channel !== "raft" && channel !== "controller") return;
    this.#spent.metadataMessagesCount++;
    this.#spent.metadataBytes +=
      channel === "raft" ? sizeOf(message) : JSON.stringify(message).length;
  }

  /** Returns what was spent since the last call. */
  take(): Spent {
    const spent = this.#spent;
    this.#spent = nothing();
    return spent;
  }
}

function cpuMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1_000;
}

/** About the size as Protocol Buffers: bytes and strings count in full, other fields as 4 bytes. */
function sizeOf(value: unknown): number {
  if (value instanceof Uint8Array || typeof value === "string") return value.length + 2;
  if (typeof value !== "object" || value === null) return 4;
  let bytes = 2;
  for (const field of Object.values(value)) bytes += sizeOf(field);
  return bytes;
}
