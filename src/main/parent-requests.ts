/** The broker's side of the requests that `BrokerProcess` sends. */
import { existsSync } from "node:fs";
import { isAlive } from "../adapters/system/is-alive.ts";
import type { ParentMessage } from "./broker-process.ts";

const THAW_POLL_MS = 10;

let stopRequested: Promise<void> | undefined;

/**
 * Resolves when the parent asks the broker to stop. Node queues messages only until the first
 * listener is added, so call this before adding another one.
 */
export function followParentRequests(): Promise<void> {
  stopRequested ??= new Promise((resolve) => {
    process.on("message", (message: ParentMessage) => {
      if (message.type === "stop") resolve();
      else if (message.type === "freeze") blockWhileExists(message.whileExists);
    });
  });
  return stopRequested;
}

/** A blocked event loop receives no message, so a file tells it when to continue. */
function blockWhileExists(file: string): void {
  const cell = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));
  const parent = process.ppid;
  while (existsSync(file) && isAlive(parent)) Atomics.wait(cell, 0, 0, THAW_POLL_MS);
}
