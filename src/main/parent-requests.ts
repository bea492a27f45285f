/** The broker's side of the requests that `BrokerProcess` sends. */
import { existsSync } from "node:fs";
import { isAlive } from "../adapters/system/is-alive.ts";
import type { ParentMessage } from "./broker-process.ts";

const THAW_POLL_MS = 10;

/** Node queues the messages that arrive before this call. */
export function onParentRequests(onStop: () => void): void {
  process.on("message", (message: ParentMessage) => {
    if (message.type === "stop") onStop();
    else if (message.type === "freeze") blockWhileExists(message.whileExists);
  });
}

/** A blocked event loop receives no message, so a file tells it when to continue. */
function blockWhileExists(file: string): void {
  const cell = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));
  const parent = process.ppid;
  while (existsSync(file) && isAlive(parent)) Atomics.wait(cell, 0, 0, THAW_POLL_MS);
}
